/** The orphan scan as a chore. */
import { withOwnWorld } from "../../core/parameters.ts";
import { makeOrphanScan, type OrphanScanParts } from "@aether/node/internal/maintenance/provisioning/orphan-scan";
import { choreOf } from "./outcome.ts";

export {
  type OrphanScanParts as SurveyParts,
  orphanScanEveryMs as surveyEveryMs,
} from "@aether/node/internal/maintenance/provisioning/orphan-scan";
export const makeSurvey = withOwnWorld((p: OrphanScanParts) => choreOf(makeOrphanScan(p)));
