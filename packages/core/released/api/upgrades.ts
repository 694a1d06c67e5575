export { bundles, upgrades } from "../adapters.ts";
export { FinalizeAnswer, TrialRequest, UpgradeAnswer } from "../../src/upgrade/routes.ts";
