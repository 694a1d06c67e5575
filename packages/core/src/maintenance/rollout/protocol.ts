/** What members and agents tell each other about a host's system (docs/internals/maintenance.md). Agents import only its types. */
import * as Schema from "effect/Schema";
import { offerFields } from "../../bundles/catalogue/events.ts";
import { between, hex, Index, listOf, text } from "../../kernel/fields.ts";
import { privateField } from "../../kernel/private-fields.ts";

export const SystemDriver = Schema.Literals(["image", "nixos", "packages", "bundle"]);
export type SystemDriver = typeof SystemDriver.Type;

/**
 * Names a system. An image's id is its artifact's digest, "sha256:…", and a role bundle's that of its index.
 * The id of any other is opaque, and a node remembers the one that it
 * confirmed. A system that no rollout brought has the id "installed", unless its driver can identify it.
 */
export const SystemId = text(128);

/** A rollback names only `driver` and `id`, as the node reported its previous system: the node keeps that one, and fetches nothing. */
export const System = Schema.Union([
  Schema.Struct({
    driver: Schema.Literal("image"),
    id: SystemId,
    artifact: Schema.optionalKey(Schema.Struct({ name: text(200), version: text(128), sha256: hex(64, 64), size: Index })),
  }),
  Schema.Struct({
    driver: Schema.Literal("nixos"),
    id: SystemId,
    /** The node builds `flake#nixosConfigurations.ATTRIBUTE`, or it copies `storePath`. */
    flake: Schema.optionalKey(text(512)),
    attribute: Schema.optionalKey(text(128)),
    storePath: Schema.optionalKey(text(256)),
    /** A binary cache's address, and the public keys, NAME:BASE64, of which one must have signed what comes from there. */
    cache: Schema.optionalKey(text(512)),
    cacheKeys: Schema.optionalKey(listOf(text(200), 8)),
  }),
  Schema.Struct({
    driver: Schema.Literal("packages"),
    id: SystemId,
    packages: Schema.Record(text(128), text(128)),
  }),
  Schema.Struct({ driver: Schema.Literal("bundle"), id: SystemId, bundle: Schema.optionalKey(Schema.Struct(offerFields)) }),
]);
export type System = typeof System.Type;

/** A health check of the new system. The node repeats it until it passes: an answer 200 to 399, a connection to HOST:PORT, or the exit code 0. */
export const Probe = Schema.Union([
  Schema.Struct({ http: text(512) }),
  Schema.Struct({ tcp: text(300) }),
  Schema.Struct({ command: privateField("command", listOf(text(1_024), 32)) }),
]);
export type Probe = typeof Probe.Type;

/** What a node is told to do. It is the same in every step from the trial on. */
export const RolloutOrder = Schema.Struct({
  system: System,
  activation: Schema.Literals(["reboot", "switch"]),
  /** From the start of the trial. Unconfirmed by then, the node goes back by itself. */
  confirmWithinMs: between(1_000, 86_400_000),
  /** With false the node arms no way back. */
  rollback: Schema.Boolean,
  probes: listOf(Probe, 16),
  /** A person has allowed a system that is older than the running one. */
  allowOlder: Schema.Boolean,
  /** The node is not drained for its trial, and its instances run on. It then reboots only in the step `reboot`. */
  inPlace: Schema.optionalKey(Schema.Boolean),
});
export type RolloutOrder = typeof RolloutOrder.Type;

/**
 * The steps that give the agent an order, in the operation kind "rollout", and what makes each "done":
 * - check: the node can take the system. Nothing was changed.
 * - stage: the system is on the node and verified.
 * - trial: the new system runs, unconfirmed. So after a reboot it is the new boot that says so.
 *   A trial in place that turns out to need a reboot is done without it, and says `needsReboot`.
 * - reboot: the rest of such a trial, once the node is drained.
 * - gate: the agent's session with the members began after the trial, no more units have failed than before it, and the probes pass.
 * - confirm: the next boot is the new system, and the way back is disarmed.
 * - revert: the old system runs, and no trial is armed.
 * A node that finds itself on the old system after its trial began reports trial, gate or confirm as "failed", with evidence.
 */
export type RolloutStep = "check" | "stage" | "trial" | "reboot" | "gate" | "confirm" | "revert";

/** A local change that the next system will not have, or a pinned package at another version. One line each. */
const Drift = listOf(text(200), 20);

/** The `facts` of any step's receipt. Members keep the newest value of each key. */
export const RolloutFacts = Schema.Struct({
  /** In every receipt: "old" also before the trial, "new" once confirmed or if the node had the system already. */
  runs: Schema.optionalKey(Schema.Literals(["old", "trial", "new"])),
  /** From check and stage, and from a trial in place if only that can tell. */
  needsReboot: Schema.optionalKey(Schema.Boolean),
  /** From the step that has booted the new system: it has passed the gate at the first try, so that step may be left out. */
  isHealthy: Schema.optionalKey(Schema.Boolean),
  drift: Schema.optionalKey(Drift),
  /** The system's size, and what must travel (check) or has travelled (stage). */
  totalBytes: Schema.optionalKey(Index),
  fetchBytes: Schema.optionalKey(Index),
});
export type RolloutFacts = typeof RolloutFacts.Type;

/** The view of the noun `node-system`. It asks for a {@link SystemReport} now, after each step that changes it, and when drift is found. */
export interface NodeSystemView {
  /** What the node should run. It is no order: the driver observes, and measures drift against it. */
  readonly desired: System;
}

/** `label` is for people: "debian:12.4", a store path. */
const SystemName = Schema.Struct({ id: SystemId, label: text(256) });
export type SystemName = typeof SystemName.Type;

/** The `state` of the receipt `ReportNodeSystem`. */
export const SystemReport = Schema.Struct({
  driver: SystemDriver,
  /** The confirmed system, also during a trial. Null: see `refusal`. */
  running: Schema.NullOr(SystemName),
  /** The one that the node keeps for a rollback. */
  previous: Schema.NullOr(SystemName),
  drift: Drift,
  /** All drift, of which `drift` has the first lines. */
  driftCount: Index,
  /** Why this driver cannot manage this node. */
  refusal: Schema.NullOr(text(500)),
});
export type SystemReport = typeof SystemReport.Type;
