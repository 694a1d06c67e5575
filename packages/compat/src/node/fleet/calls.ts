/** Calls with the field names of 0.2.0. */
import type { Call } from "../../core/fleet/plan.ts";
import { withOwnWorld } from "../../core/parameters.ts";
import * as current from "@aether/node/internal/maintenance/provisioning/calls";
import { fromBirth, toBirth, type Births, type Enrol } from "../adapters.ts";
import { toOlder, type Outcome } from "./outcome.ts";

export * from "@aether/node/internal/maintenance/provisioning/calls";
export {
  type ConditionText as TroubleText,
  toCondition as troubleOf,
} from "@aether/node/internal/maintenance/provisioning/calls";
export type { Outcome } from "./outcome.ts";

export interface CallParts extends Omit<current.CallParts, "joins" | "enrol"> {
  readonly births: Births;
  readonly enrol: (wish: Enrol) => Promise<"enrolled" | "already">;
}

const partsOf = (p: CallParts): current.CallParts => ({
  ...p,
  joins: { ...p.births, joinFileOf: (who) => fromBirth(p.births.birthOf(who)) },
  enrol: ({ joinFile, ...rest }) => p.enrol({ ...rest, birth: toBirth(joinFile) }),
});

export function makeCall(p: CallParts, call: Call, signal: AbortSignal): Promise<Outcome>;
export function makeCall(p: current.CallParts, call: Call, signal: AbortSignal): Promise<current.Outcome>;
export function makeCall(p: CallParts | current.CallParts, call: Call, signal: AbortSignal): Promise<Outcome | current.Outcome> {
  return "births" in p ? current.makeCall(partsOf(p), call, signal).then(toOlder) : current.makeCall(p, call, signal);
}

export const nothing = toOlder(current.nothing);
export const said = (...receipts: Outcome["receipts"]) => toOlder(current.withReceipts(...receipts));
export const later = (trouble: current.ConditionText | null) => toOlder(current.later(trouble));
export const placesBeside = withOwnWorld(current.placesBeside);
