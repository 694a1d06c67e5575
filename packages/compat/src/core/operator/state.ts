import * as current from "@aether/core/internal/identity/operator/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/identity/operator/state";
export {
  type PersonRole,
  addLine,
  dayMs,
  daysMax,
  isPersonRole,
  personDays,
  personRoles,
} from "@aether/core/internal/kernel/person";
export const evolveOperator = withAnyEvent(current.evolveOperator);
