export {
  type OrphanScanParts as SurveyParts,
  makeOrphanScan as makeSurvey,
  orphanScanEveryMs as surveyEveryMs,
} from "../../src/fleet/orphan-scan.ts";
