/** What a machine is given. Each object has one owner, and names the others only by digest (docs/internals/metal.md). */
import * as Schema from "effect/Schema";
import { Sha256 } from "../../cluster/agent-token/events.ts";
import { GroupName, Labels } from "../../kernel/labels.ts";
import type { NetworkPlan } from "../objects/addresses.ts";
import { diskPolicy, systemKey } from "../objects/objects.ts";
import { between, ClusterId, Index, NodeName, text } from "../../kernel/fields.ts";

/** "wwn:…", "serial:…" or "path:…". */
export const DiskId = text(300);
const Texts = Schema.Array(Schema.String);

/** Which node a machine is to be. `rule` names the enrollment rule or the fixed node. */
export const NodeAssignment = Schema.Struct({
  node: NodeName,
  class: GroupName,
  pool: GroupName,
  labels: Labels,
  failureDomain: Schema.NullOr(Schema.String),
  /** Null: DHCP. */
  address: Schema.NullOr(Schema.String),
  source: Schema.Literals(["rule", "fixed-node", "operator", "adopted"]),
  rule: Schema.NullOr(Schema.String),
});
export type NodeAssignment = typeof NodeAssignment.Type;

const Network = Schema.Struct({
  cards: Texts,
  bondMode: Schema.NullOr(Schema.String),
  vlan: Schema.NullOr(Index),
  mtu: Schema.NullOr(Index),
  static: Schema.NullOr(
    Schema.Struct({ address: Schema.String, prefix: between(0, 128), gateway: Schema.NullOr(Schema.String) }),
  ),
  dns: Texts,
  search: Texts,
}) as Schema.Codec<NetworkPlan>;

const planFields = {
  /** The digest of all other fields of the plan. */
  digest: Sha256,
  cluster: ClusterId,
  machine: NodeName,
  /** Drawn for this plan, so that no two plans have one digest. */
  nonce: Schema.String,
  /** `inventoryDigest` of the hardware that it was made for. */
  inventory: Sha256,
  /** Every disk that is written, the system's first. All others are kept. */
  wipes: Schema.Array(Schema.Struct({ id: DiskId, wipe: Schema.Literals(["metadata", "erase"]) })),
};

export const InstallPlan = Schema.Struct({
  action: Schema.Literal("install"),
  ...planFields,
  /** SHA-256 of the assignment's canonical JSON. */
  assignment: Sha256,
  profile: Schema.String,
  system: systemKey.schema,
  /** The size of the system's artifact; null for a system that is no artifact. */
  systemBytes: Schema.NullOr(Index),
  /** What `resolveRootDisk(diskPolicy, disks)` must give again on the machine. */
  root: DiskId,
  diskPolicy: diskPolicy.schema,
  network: Network,
  sshKeys: Texts,
});
export type InstallPlan = typeof InstallPlan.Type;

/** For a machine that is released or retired. */
export const WipePlan = Schema.Struct({ action: Schema.Literal("wipe"), ...planFields });
export type WipePlan = typeof WipePlan.Type;

export const Plan = Schema.Union([InstallPlan, WipePlan]);
export type Plan = typeof Plan.Type;

/** What an installed machine should run. `digest` is `systemDigest` of the plan's system, and `plan` the plan that wrote it. */
export const DesiredSystem = Schema.Struct({ profile: Schema.String, digest: Schema.String, plan: Sha256 });
export type DesiredSystem = typeof DesiredSystem.Type;
