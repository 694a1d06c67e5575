export { awayIn, awaitMembers as survey } from "../../src/upgrade/await-members.ts";
