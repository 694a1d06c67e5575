export * from "../../src/recover/old-members.ts";
export { type Observations as Sighted, observeOldMembers as sightOldMembers } from "../../src/recover/old-members.ts";
