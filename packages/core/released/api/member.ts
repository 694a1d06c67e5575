export { member } from "../adapters.ts";
export { BackupTokenAnswer, BackupTokenRequest } from "../../src/api/member-routes.ts";
export { RestartAnswer } from "../../src/kernel/route-shapes.ts";
