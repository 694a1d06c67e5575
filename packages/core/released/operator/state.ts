import * as current from "../../src/operator/state.ts";
import { withAnyEvent } from "../parameters.ts";

export * from "../../src/operator/state.ts";
export { type PersonRole, addLine, dayMs, daysMax, isPersonRole, personDays, personRoles } from "../../src/operator/person.ts";
export const evolveOperator = withAnyEvent(current.evolveOperator);
