/**
 * Decides whether a standalone volume is created (docs/internals/storage.md). The volume counts for its tenant's quota at once,
 * but has no node yet: place.ts gives it one, and has the data of its snapshot copied.
 *
 * The command is first completed with its defaults. Then the first of these steps that has an answer decides:
 *
 * 1. The request itself: the tenant, the driver and the location.
 * 2. The caller's rights, and whether the name is free for this tenant.
 * 3. A repetition: if the volume exists, the command changes nothing or is refused. The later checks do not apply to it, so that a repetition
 *    still succeeds when the quota is used up, or the node or the snapshot is gone.
 * 4. What a new volume needs: its node, its snapshot, and room within the limits.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import { plus } from "../../workloads/bid/protocol.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { isShared, type Storage, declaredKey, anyCloudDisk, asDeclared } from "../../workloads/spec/storage.ts";
import { locationFaults } from "../../workloads/spec/volume-rules.ts";
import { storageRefusal } from "../../workloads/tenant/policy.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { allCopyHolders } from "../../migration/volume/state.ts";
import { CreateVolume } from "./commands.ts";
import { VolumeCreated, VolumeLocated, VolumeOriginSet } from "./events.ts";
import { findSnapshot } from "./origin.ts";
import { unbound, volumes, type Volume } from "./state.ts";
import { beginEvents, defaultsToCloudDisks } from "../claim/new-volume.ts";
import { isMirrored, isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { hasVendorMachine } from "../cloud-disk/holders.ts";
import { noCloudRefusal } from "../../workloads/workload/volume-refusals.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

/**
 * The command with its defaults. `Storage` is the driver, the location and the options; `declaredKey` joins the three for comparing. `from`
 * names the snapshot that the volume begins as. `tenant` is null for a volume of no tenant.
 */
type VolumeRequest = Omit<typeof CreateVolume.Type, "driver" | "tenant"> & Storage & { readonly tenant: string | null };

/** The snapshot that `from` names, and the row of its volume as `source`. A blank snapshot was taken before that volume had any data. */
type OriginSnapshot = NonNullable<ReturnType<typeof findSnapshot>>;

const standaloneMax = { inCluster: 100_000, ofTenant: 1_000 };

export const createRule = CreateVolume.decidedBy((world, command, context) => {
  const tenant = command.tenant ?? tenantOf(context.actor) ?? null;
  // `findSnapshot` finds only snapshots of this tenant's volumes, so another tenant's snapshot counts as missing.
  const snapshot = command.from === undefined ? undefined : findSnapshot(world, command.from, tenant);
  const request = withDefaults(world, command, tenant, snapshot);

  const refusal = requestRefusal(context.actor, request) ?? callerRefusal(world, context, request) ?? nameRefusal(world, request);
  if (refusal !== null) return refusal;

  const existing = world.get(volumes, request.id);
  if (existing !== undefined) return decideRepetition(existing, request);

  const newVolumeRefusal = nodeRefusal(world, request) ?? originRefusal(world, request, snapshot) ?? limitRefusal(world, request);
  return newVolumeRefusal ?? { events: creationEvents(world, request, snapshot) };
});

/** The command's own fields win. A volume from a snapshot has the storage and the node of that snapshot. */
function withDefaults(
  world: World,
  command: typeof CreateVolume.Type,
  tenant: string | null,
  snapshot: OriginSnapshot | undefined,
): VolumeRequest {
  if (command.from === undefined) return { driver: chooseDefaultDriver(world, command), ...command, tenant };
  // A repetition may come after the snapshot is removed, so the volume's own row comes first as the model of its storage.
  const model = world.get(volumes, command.id)?.row ?? snapshot?.source;
  const inheritedStorage = model !== undefined && model.tenant === tenant ? asDeclared(model) : {};
  const inheritedNode = snapshot !== undefined && isTiedToNode(snapshot) ? { node: snapshot.source.node } : {};
  return { driver: "folder", ...inheritedStorage, ...inheritedNode, ...command, tenant };
}

/** A repetition must agree with the volume, also if the cluster's default has changed since. */
function chooseDefaultDriver(world: World, { id, node, location }: typeof CreateVolume.Type): Storage["driver"] {
  const present = world.get(volumes, id)?.row;
  const isDefault = defaultsToCloudDisks(world) && (node === undefined || hasVendorMachine(world, node));
  const isOnDisk = location === undefined && (present === undefined ? isDefault : isOnCloudDisk(present.driver));
  return isOnDisk ? anyCloudDisk.driver : "folder";
}

/** A snapshot is copied on the node that has it. A blank snapshot has nothing to copy, and every node reaches a shared one. */
const isTiedToNode = ({ isBlank, source }: OriginSnapshot): boolean => !isBlank && !isShared(source.driver);

// Step 1.

function requestRefusal(actor: Identity, request: VolumeRequest): Rejection | null {
  // The site's operators may act for any tenant, and a tenant's people only for their own.
  if (!sees(actor, request.tenant))
    return reject("forbidden", `${actor.name} may not act for tenant ${request.tenant}`, "leave the tenant out");
  if (isMirrored(request.driver))
    return reject("invalid", "a standalone volume cannot be on DRBD", "declare it in its workload's [[volumes]]");

  // The location and the options must suit the driver. For example, an NFS volume needs an export, and only an NFS volume has options.
  const [locationFault] = locationFaults(request);
  if (locationFault === undefined) return null;
  const [, message, hint] = locationFault;
  return reject("invalid", message, hint);
}

// Step 2.

/** An operator who is revoked is refused. A tenant's people may name no location, and no node outside the pools that their policy allows. */
function callerRefusal(world: World, context: DecideContext, request: VolumeRequest): Rejection | null {
  const host = request.node === undefined ? undefined : findCandidate(world, request.node);
  const pool = host?.pool;
  return actorRefusal(world, context) ?? storageRefusal(world, context.actor, request, pool);
}

function nameRefusal(world: World, { id, tenant }: VolumeRequest): Rejection | null {
  // A workload of this name, and all volumes whose id is NAME or NAME.SLOT.VOLUME, must have the same tenant as the new volume.
  const namesakeTenants = world.by(volumes, "name", id).map(({ row }) => row.tenant);
  const workload = world.get(workloads, id);
  if (workload !== undefined) namesakeTenants.push(workload.row.spec.tenant ?? null);
  const isOfOtherTenant = namesakeTenants.some((namesakeTenant) => namesakeTenant !== tenant);

  // A node may still hold a migration's copy of an earlier volume of this name. That node would delete the new volume along with the copy.
  const isHeldByMigration = world.get(volumes, id) === undefined && allCopyHolders(world, id).length > 0;

  return isOfOtherTenant || isHeldByMigration ? reject("conflict", `the name ${id} is taken`, "choose another") : null;
}

// Step 3.

function decideRepetition({ id, row }: Volume, request: VolumeRequest): Decision {
  if (row.wanted === "deleted") return reject("conflict", `volume ${id} is being deleted`, "wait, or choose another name");

  const node = row.node === unbound ? row.requestedNode : row.node;
  // A request without a node agrees with any node.
  const isSameNode = request.node === undefined || request.node === node;
  const isSameStorage = declaredKey(row) === declaredKey(request);
  const isSameOrigin = row.origin?.volume === request.from?.volume && row.origin?.snapshot === request.from?.snapshot;
  if (row.sizeBytes === request.sizeBytes && isSameStorage && isSameNode && isSameOrigin) return nothing;

  const facts = [bytesText(row.sizeBytes), declaredKey(row), node == null ? "no node" : `on ${node}`];
  if (!isSameOrigin) facts.push(row.origin ? `from ${row.origin.volume}@${row.origin.snapshot}` : "from no snapshot");
  return reject("conflict", `volume ${id} exists, and differs: ${facts.join(", ")}`, "choose another name");
}

// Step 4.

/** The node must only be an agent of the cluster. Whether it answers and has the room is asked later, in place.ts. */
function nodeRefusal(world: World, { node, driver }: VolumeRequest): Rejection | null {
  const diskRefusal = isOnCloudDisk(driver) ? noCloudRefusal(world) : null;
  if (diskRefusal !== null) return diskRefusal;
  if (node === undefined || findCandidate(world, node) !== undefined) return null;
  return reject("not_found", `there is no node ${node} with an agent`, "see: aether node list");
}

/** A volume from a snapshot is at least as large as the snapshot, and begins on the same storage. */
function originRefusal(world: World, request: VolumeRequest, snapshot: OriginSnapshot | undefined): Rejection | null {
  const { from } = request;
  if (from === undefined) return null;
  if (snapshot === undefined)
    return reject(
      "not_found",
      `${nameOfVolume(world, from.volume)} has no snapshot ${from.snapshot}`,
      `see: aether volume backup list ${nameOfVolume(world, from.volume)}`,
    );
  if (request.sizeBytes < snapshot.sizeBytes)
    return reject("invalid", `the snapshot has ${bytesText(snapshot.sizeBytes)}`, "give at least that size");

  const { source } = snapshot;
  const hint = "make the volume there, and migrate it afterwards";
  if (declaredKey(request) !== declaredKey(source)) return reject("invalid", `the snapshot is on ${declaredKey(source)}`, hint);
  if (isTiedToNode(snapshot) && request.node !== source.node) return reject("invalid", `the snapshot is on ${source.node}`, hint);
  return null;
}

/** A volume of no tenant is held only to the number of all standalone volumes. A tenant's volume is held only to that tenant's number and quota. */
function limitRefusal(world: World, { tenant, sizeBytes }: VolumeRequest): Rejection | null {
  if (tenant === null) return countRefusal(world, "standalone", standaloneMax.inCluster);
  return countRefusal(world, `standalone/${tenant}`, standaloneMax.ofTenant) ?? quotaRefusal(world, tenant, sizeBytes);
}

function countRefusal(world: World, indexKey: string, countMax: number): Rejection | null {
  if (world.countBy(volumes, "is", indexKey) < countMax) return null;
  return reject("too_large", `there are ${countMax} standalone volumes`, "remove some; see: aether volume list");
}

function quotaRefusal(world: World, tenant: string, diskBytes: number): Rejection | null {
  const { reserved, instances } = sumAccount(world, "tenant", tenant);
  const excess = quotaExcess(world, tenant, { reserved: plus(reserved, { diskBytes }), instances });
  if (excess === null) return null;
  return reject("too_large", `with this volume, ${excess.detail}`, `see: aether tenant show ${tenant}`);
}

function creationEvents(world: World, request: VolumeRequest, snapshot: OriginSnapshot | undefined): readonly DomainEvent[] {
  const { id, driver, sizeBytes, tenant, location, options, from } = request;
  // The copy begins when the volume gets its node, so a snapshot with data gives a default node even on shared storage. A volume without
  // a requested node goes to the node of its first user.
  const nodeOfSnapshot = snapshot !== undefined && !snapshot.isBlank ? snapshot.source.node : null;
  const requestedNode = request.node ?? nodeOfSnapshot;

  const events: DomainEvent[] = [VolumeCreated.of(id, { driver, sizeBytes, tenant, requestedNode }), ...beginEvents(world, id)];
  if (location !== undefined) events.push(VolumeLocated.of(id, { location, ...(options !== undefined && { options }) }));
  if (from !== undefined) events.push(VolumeOriginSet.of(id, { ...from, blank: snapshot?.isBlank === true }));
  return events;
}
