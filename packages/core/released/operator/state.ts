export * from "../../src/operator/state.ts";
export { type PersonRole, addLine, dayMs, daysMax, isPersonRole, personDays, personRoles } from "../../src/operator/person.ts";
