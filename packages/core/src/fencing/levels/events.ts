import * as Schema from "effect/Schema";
import { Sha256 } from "../../cluster/agent-token/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { FenceLevel, fenceLevelsMax } from "../../cluster/fence-levels/levels.ts";

export const Because = text(500).check(Schema.isPattern(/\S/, { expected: "a reason" }));
/** Null: the default levels. Empty: only an operator's confirmation can prove the node off. */
export const FenceLevels = Schema.NullOr(listOf(FenceLevel, fenceLevelsMax));

/** See `deviceName` in state.ts. */
export const DeviceName = text(4_096);

export const Fencing = Schema.Struct({
  levels: FenceLevels,
  /** The key of the agent for which the levels were declared, which ties them to one host. Null for a member without an agent. */
  key: Schema.NullOr(Sha256),
  lock: Schema.NullOr(Schema.Struct({ by: Schema.String, because: Because })),
});
export type Fencing = typeof Fencing.Type;

export const FencingSet = defineEvent({ type: "FencingSet", fields: { fencing: Fencing } });
export const FencingRemoved = defineEvent({ type: "FencingRemoved", fields: {} });

/** A reset through `device` has rebooted the host whose agent has this key. The id is of the node or machine that declares the device. */
export const FenceDeviceVerified = defineEvent({
  type: "FenceDeviceVerified",
  fields: { key: Sha256, device: DeviceName },
});

/** What a Redfish BMC names as its system's UUID, compared with the one that the node's agent reports. */
export const UuidMatch = Schema.Literals(["same", "other", "missing"]);
export type UuidMatch = typeof UuidMatch.Type;

/** Written when a BMC is found not to name the UUID of the host whose agent has this key, and when it names it again. The id is as above. */
export const FenceDeviceCompared = defineEvent({
  type: "FenceDeviceCompared",
  fields: { key: Sha256, device: DeviceName, uuid: UuidMatch },
});

export const fencingEvents = [FencingSet, FencingRemoved, FenceDeviceVerified, FenceDeviceCompared];
export type FencingEvent = EventOf<(typeof fencingEvents)[number]>;
