/** What happens to the machines of nodes. `attempt` counts those that were ever wanted for a node of this name; it only grows. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { Address, between, hex, ProviderName, diagnostic, text } from "../../kernel/fields.ts";

export const attemptMax = 1_000_000;
const attempt = between(1, attemptMax);
const place = { zone: text(64), size: text(64) } as const;
/** The machine's id at the cloud. */
const instance = text(512);
const why = diagnostic(512);

/** What an agent's user data is made from, so that a later leader sends the same: the members' addresses, and the hash of its token. */
export const AgentJoin = Schema.Struct({ join: Schema.Array(Address).check(Schema.isMaxLength(64)), hash: hex(64, 64) });
export type AgentJoin = typeof AgentJoin.Type;

/** The program that a machine fetches from the members: its digest, their addresses for agents, and the hash of the machine's token. */
export const ProgramOffer = Schema.Struct({
  sha256: hex(64, 64),
  from: Schema.Array(Address).check(Schema.isMaxLength(64)),
  tokenHash: hex(64, 64),
});
export type ProgramOffer = typeof ProgramOffer.Type;

export const wanted = {
  attempt,
  /** "" where the region has only one place. */
  ...place,
  /** Digest of all that is asked for, so that a later leader notices when it would ask for something else. */
  spec: text(128),
  why,
  /** Only of an agent's machine. */
  agent: Schema.optionalKey(AgentJoin),
  /** Only without a `bundle_url`. */
  program: Schema.optionalKey(ProgramOffer),
} as const;
/** Intent: from this entry on, the machine may exist at the cloud. */
export const InstanceWanted = defineEvent({
  type: "InstanceWanted",
  fields: { ...wanted, provider: ProviderName },
});

export const adopted = { attempt, ...place, instance, address: Address } as const;
/** Bootstrap made it before there was a log to say so; its daemon is a member. */
export const InstanceAdopted = defineEvent({
  type: "InstanceAdopted",
  fields: { ...adopted, provider: ProviderName },
});

export const InstanceAccepted = defineEvent({ type: "InstanceAccepted", fields: { attempt, instance } });
/** `address`: where its daemon is to answer. */
export const InstanceRunning = defineEvent({ type: "InstanceRunning", fields: { attempt, address: Address } });
/** It has been given its certificate and goes on by itself. */
export const InstanceEnrolled = defineEvent({ type: "InstanceEnrolled", fields: { attempt } });

export const described = { zone: place.zone, spot: Schema.Boolean } as const;
/** What the vendor shows of the machine. Its zone may be more exact than the one that was asked for. */
export const InstanceDescribed = defineEvent({
  type: "InstanceDescribed",
  level: levelFor("machineLabels"),
  fields: { attempt, ...described },
});

export const refused = {
  attempt,
  /** The CloudError's tag: Capacity, Quota, Auth, … */
  tag: diagnostic(32),
  /** The cloud's own error code, and its id of the request; "" where there is none. */
  code: diagnostic(256),
  requestId: diagnostic(256),
  /** Redacted before it came here. */
  message: diagnostic(1_024),
  /** A limit that may be of this zone or size alone: another place is tried next. */
  elsewhere: Schema.optionalKey(Schema.Literal(true)),
} as const;
/** The cloud has refused, and has certainly created no machine. */
export const InstanceRefused = defineEvent({ type: "InstanceRefused", fields: refused });
/** An operator wants it tried again now. `by` is "role:name". */
export const InstanceRetried = defineEvent({ type: "InstanceRetried", fields: { by: text(256) } });

/** These two are only read, from old logs. A machine that they have left behind is deleted. */
export const InstanceStopWanted = defineEvent({ type: "InstanceStopWanted", fields: { attempt, why } });
export const InstanceStopped = defineEvent({ type: "InstanceStopped", fields: { attempt } });

/** Intent: the machine is to be deleted, and will not serve again. */
export const InstanceRemovalWanted = defineEvent({
  type: "InstanceRemovalWanted",
  fields: { attempt, instance, why },
});

/**
 * The vendor has it no more, or never had it. `fruitless`: attempts in a row, this one included, after which the node has still never
 * joined.
 */
export const InstanceGone = defineEvent({
  type: "InstanceGone",
  fields: { attempt, how: diagnostic(512), fruitless: between(0, attemptMax) },
});

/** An operator wants the node on a new machine. The order holds until a new one is enrolled. */
export const InstanceReplacementOrdered = defineEvent({
  type: "InstanceReplacementOrdered",
  fields: { attempt },
});

export const cloudInstanceEvents = [
  InstanceWanted,
  InstanceAdopted,
  InstanceAccepted,
  InstanceRunning,
  InstanceEnrolled,
  InstanceDescribed,
  InstanceRefused,
  InstanceRetried,
  InstanceStopWanted,
  InstanceStopped,
  InstanceRemovalWanted,
  InstanceGone,
  InstanceReplacementOrdered,
];
export type CloudInstanceEvent = EventOf<(typeof cloudInstanceEvents)[number]>;
