/** What happens to the machines of a cluster as a whole: what stands in the leader's way, and who is behind the load balancer. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, NodeName, diagnostic, text } from "../../kernel/fields.ts";
import { sizeMax } from "../../kernel/grammar.ts";

export const areas = ["credentials", "instances", "load_balancer"] as const;
export type Area = (typeof areas)[number];
export const ConditionArea = Schema.Literals(areas).annotate({ expected: `one of ${areas.join(", ")}` });

export const conditionFields = {
  area: ConditionArea,
  /** Of the CloudError; "Credentials" where there is none to ask with. */
  tag: diagnostic(32),
  code: diagnostic(256),
  requestId: diagnostic(256),
  /** Redacted before it came here. */
  message: diagnostic(1_024),
} as const;
/** Recorded once for each new reason; what can be tried again is. */
export const InstanceConditionRaised = defineEvent({
  type: "InstanceConditionRaised",
  formerly: { type: "FleetTroubled", until: 3 },
  v: 1,
  level: 1,
  fields: conditionFields,
});
export const InstanceConditionResolved = defineEvent({
  type: "InstanceConditionResolved",
  formerly: { type: "FleetMended", until: 3 },
  v: 1,
  level: 1,
  fields: { area: ConditionArea },
});

const target = Schema.Struct({ node: NodeName, instance: text(512) });
const targets = Schema.Array(target).check(Schema.isMaxLength(sizeMax * 2, { expected: `at most ${sizeMax * 2} targets` }));
export const targetsWanted = { balancer: text(256), targets } as const;
/** Intent: the balancer's members that are ours are to be exactly these. */
export const TargetsWanted = defineEvent({ type: "TargetsWanted", v: 1, level: 1, fields: targetsWanted });
/** The receipt of the newest intent, recorded at `request`. */
export const reconciled = { request: Index, added: Index, removed: Index } as const;
export const TargetsReconciled = defineEvent({ type: "TargetsReconciled", v: 1, level: 1, fields: reconciled });

export const conditionEvents = [InstanceConditionRaised, InstanceConditionResolved, TargetsWanted, TargetsReconciled];
export type ConditionEvent = EventOf<(typeof conditionEvents)[number]>;
