export { type JoinOutcome as Born, awaitJoin as beBorn } from "../../src/enrolment/await-join.ts";
