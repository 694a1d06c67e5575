/** The rule that makes a standalone volume (docs/internals/storage/attachments.md). It counts for its tenant at once. */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { nothing, reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import { plus } from "../../workloads/bid/protocol.ts";
import { poolOf } from "../../workloads/pool/state.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { sumAccount } from "../../workloads/scheduler/ledger.ts";
import { quotaExcess } from "../../workloads/scheduler/tenant-quota.ts";
import { isShared, storageKey, storageOf, type Storage } from "../../workloads/spec/storage.ts";
import { locationFaults } from "../../workloads/spec/volume-rules.ts";
import { storageRefusal } from "../../workloads/tenant/policy.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { allCopyHolders } from "../migration/state.ts";
import { CreateVolume } from "./commands.ts";
import { VolumeCreated, VolumeLocated, VolumeOriginSet } from "./events.ts";
import { findSnapshot } from "./origin.ts";
import { volumes, type Volume } from "./state.ts";

const standaloneMax = { inCluster: 100_000, ofTenant: 1_000 };

type Asked = Omit<typeof CreateVolume.Type, "driver"> & Storage;

export const createRule = CreateVolume.decidedBy((world, command, context) => {
  const { actor } = context;
  const { from, tenant = tenantOf(actor) ?? null } = command;
  const snapshot = from && findSnapshot(world, from, tenant);
  // A repetition may come after the snapshot is removed.
  const model = from && (world.get(volumes, command.id)?.row ?? snapshot?.source);
  const home = snapshot?.isBlank === false && !isShared(snapshot.source.driver) ? { node: snapshot.source.node } : {};
  const asked: Asked = { driver: "folder", ...(model?.tenant === tenant && storageOf(model)), ...home, ...command };
  const { id, driver, sizeBytes, location, options, node } = asked;
  if (featureLevelOf(world) < VolumeCreated.level)
    return reject("feature_level", "standalone volumes need feature level 6", "see: aether cluster upgrade --help");
  if (!sees(actor, tenant)) return reject("forbidden", `${actor.name} may not act for tenant ${tenant}`, "leave the tenant out");
  if (driver === "drbd")
    return reject("invalid", "a standalone volume cannot be on DRBD", "declare it in its workload's [[volumes]]");
  for (const [, message, hint] of locationFaults(asked)) return reject("invalid", message, hint);
  const known = world.get(volumes, id);
  const host = node === undefined ? undefined : findCandidate(world, node);
  const refusal =
    actorRefusal(world, context) ??
    storageRefusal(world, actor, asked, host && poolOf(world, host.profile)) ??
    nameRefusal(world, id, tenant);
  if (refusal !== null) return refusal;
  if (known !== undefined) return decideRepetition(known, asked);
  if (node !== undefined && host === undefined)
    return reject("not_found", `there is no node ${node} with an agent`, "see: aether node list");
  const located = location === undefined ? [] : [VolumeLocated.of(id, { location, ...(options !== undefined && { options }) })];
  const requestedNode = node ?? (snapshot?.isBlank === false ? snapshot.source.node : null);
  const created = VolumeCreated.of(id, { driver, sizeBytes, tenant, requestedNode });
  const origin = from === undefined ? [] : [VolumeOriginSet.of(id, { ...from, blank: snapshot?.isBlank === true })];
  return originRefusal(asked, snapshot) ?? limitRefusal(world, tenant, sizeBytes) ?? { events: [created, ...located, ...origin] };
});

function originRefusal(asked: Asked, snapshot: ReturnType<typeof findSnapshot>): Rejection | null {
  const { from } = asked;
  if (from === undefined) return null;
  if (snapshot === undefined)
    return reject(
      "not_found",
      `${from.volume} has no snapshot ${from.snapshot}`,
      `see: aether volume backup list ${from.volume}`,
    );
  const { source, sizeBytes, isBlank } = snapshot;
  if (asked.sizeBytes < sizeBytes)
    return reject("invalid", `the snapshot has ${bytesText(sizeBytes)}`, "give at least that size");
  const hint = "make the volume there, and migrate it afterwards";
  if (storageKey(asked) !== storageKey(source)) return reject("invalid", `the snapshot is on ${storageKey(source)}`, hint);
  const isApart = !isBlank && !isShared(source.driver) && asked.node !== source.node;
  return isApart ? reject("invalid", `the snapshot is on ${source.node}`, hint) : null;
}

/** Workloads and volumes of one name have one tenant. A migration's source would delete the new volume with its copy of the old. */
function nameRefusal(world: World, id: string, tenant: string | null): Rejection | null {
  const owners = [...world.by(volumes, "name", id).map(({ row }) => row), ...[world.get(workloads, id)?.row.spec ?? []].flat()];
  const isHeld = world.get(volumes, id) === undefined && allCopyHolders(world, id).length > 0;
  return isHeld || owners.some((each) => (each.tenant ?? null) !== tenant)
    ? reject("conflict", `the name ${id} is taken`, "choose another")
    : null;
}

function decideRepetition({ id, row }: Volume, asked: Asked): Decision {
  if (row.wanted === "deleted") return reject("conflict", `volume ${id} is being deleted`, "wait, or choose another name");
  const node = row.node || row.requestedNode;
  const isSameOrigin = row.origin?.volume === asked.from?.volume && row.origin?.snapshot === asked.from?.snapshot;
  const isSamePlace = storageKey(row) === storageKey(asked) && (asked.node ?? node) === node;
  if (row.sizeBytes === asked.sizeBytes && isSamePlace && isSameOrigin) return nothing;
  const facts = [bytesText(row.sizeBytes), storageKey(row), node == null ? "no node" : `on ${node}`];
  if (!isSameOrigin) facts.push(row.origin ? `from ${row.origin.volume}@${row.origin.snapshot}` : "from no snapshot");
  return reject("conflict", `volume ${id} exists, and differs: ${facts.join(", ")}`, "choose another name");
}

function limitRefusal(world: World, tenant: string | null, diskBytes: number): Rejection | null {
  const [key, most] =
    tenant === null ? ["standalone", standaloneMax.inCluster] : [`standalone/${tenant}`, standaloneMax.ofTenant];
  if (world.countBy(volumes, "is", key) >= most)
    return reject("too_large", `there are ${most} standalone volumes`, "remove some; see: aether volume list");
  if (tenant === null) return null;
  const { reserved, instances } = sumAccount(world, "tenant", tenant);
  const excess = quotaExcess(world, tenant, { reserved: plus(reserved, { diskBytes }), instances });
  return excess && reject("too_large", `with this volume, ${excess.detail}`, `see: aether tenant show ${tenant}`);
}
