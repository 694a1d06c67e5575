/** The orphan scan as a chore. */
import { withOwnWorld } from "@aether/core/released/parameters";
import { makeOrphanScan, type OrphanScanParts } from "../../src/fleet/orphan-scan.ts";
import { choreOf } from "./outcome.ts";

export { type OrphanScanParts as SurveyParts, orphanScanEveryMs as surveyEveryMs } from "../../src/fleet/orphan-scan.ts";
export const makeSurvey = withOwnWorld((p: OrphanScanParts) => choreOf(makeOrphanScan(p)));
