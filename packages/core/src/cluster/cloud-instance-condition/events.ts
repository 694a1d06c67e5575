/**
 * The events about a cluster's cloud machines as a whole: conditions (errors that keep the leader from its work), and the load balancer's
 * targets.
 */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, NodeName, diagnostic, text } from "../../kernel/fields.ts";
import { sizeMax } from "../../kernel/grammar.ts";

export const areas = ["credentials", "instances", "load_balancer"] as const;
export type Area = (typeof areas)[number];
export const ConditionArea = Schema.Literals(areas).annotate({ expected: `one of ${areas.join(", ")}` });

export const conditionFields = {
  area: ConditionArea,
  /** The CloudError's tag; "Credentials" when the leader has none to call the cloud with. */
  tag: diagnostic(32),
  code: diagnostic(256),
  requestId: diagnostic(256),
  /** Redacted before it came here. */
  message: diagnostic(1_024),
} as const;
/** Recorded once for each new reason; the leader keeps retrying what can be retried. */
export const InstanceConditionRaised = defineEvent({
  type: "InstanceConditionRaised",
  formerly: "FleetTroubled",
  fields: conditionFields,
});
export const InstanceConditionResolved = defineEvent({
  type: "InstanceConditionResolved",
  formerly: "FleetMended",
  fields: { area: ConditionArea },
});

const target = Schema.Struct({ node: NodeName, instance: text(512) });
const targets = Schema.Array(target).check(Schema.isMaxLength(sizeMax * 2, { expected: `at most ${sizeMax * 2} targets` }));
export const targetsWanted = { balancer: text(256), targets } as const;
/** Intent: of this cluster's machines, exactly these are to be behind the balancer. */
export const TargetsWanted = defineEvent({ type: "TargetsWanted", fields: targetsWanted });
/** The receipt of the newest intent, recorded at `request`. */
export const reconciled = { request: Index, added: Index, removed: Index } as const;
export const TargetsReconciled = defineEvent({ type: "TargetsReconciled", fields: reconciled });

export const conditionEvents = [InstanceConditionRaised, InstanceConditionResolved, TargetsWanted, TargetsReconciled];
export type ConditionEvent = EventOf<(typeof conditionEvents)[number]>;
