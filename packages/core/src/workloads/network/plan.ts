/** A workload's part in its networks: which of the addresses that nodes have found count, and which allocations have ended. */
import { agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { PlacementAddressFound } from "../placement/events.ts";
import { placements, type Placement, type PlacementRow } from "../placement/state.ts";
import type { WorkloadRow } from "../workload/state.ts";
import { explainReserved, isHeldByOther, isInRange } from "./addresses.ts";
import { AddressHeld, NicReleased } from "./events.ts";
import { explainHeld, lastHoldOf } from "./holds.ts";
import { furtherNicId, instanceOfNic } from "./nic.ts";
import { addressHolds, nics, vmNetworks } from "./state.ts";

/** Nothing wakes a workload when an instance of another lets go of an address, or when a hold ends. */
const contestedPollMs = 5_000;

type Instances = readonly { readonly placements: readonly Placement[] }[];

interface NicPlan {
  readonly events: readonly DomainEvent[];
  readonly againAt?: number;
}

export function planNics(world: World, workload: Stored<WorkloadRow>, instances: Instances, now: number): NicPlan {
  const bridged = instances.flatMap((instance) => instance.placements.filter(({ row }) => row.nic !== undefined));
  const live = bridged.filter(({ row }) => row.ended === null);
  const ended = bridged.filter(({ row }) => row.ended !== null);
  const claims = planClaims(world, workload.id, live, now);
  const events = [...planHolds(world, ended), ...claims.events, ...planReleases(world, workload, instances)];
  return { ...claims, events };
}

/** Accepts or withdraws the addresses that the nodes have found. */
function planClaims(world: World, workload: string, live: readonly Placement[], now: number): NicPlan {
  const events: DomainEvent[] = [];
  const accepted = new Set<string>();
  let isContested = false;
  for (const { id, row } of live) {
    if (row.nic === undefined || row.report === null) continue;
    const earlier = row.nic.found;
    const tenant = row.tenant ?? null;
    let found = row.report.state.found;
    if (found !== undefined) {
      // An address that counts already is not taken away because some node has fallen silent since.
      const isHeld = found.address !== earlier?.address && explainHeld(world, found.address, tenant, now, false) !== undefined;
      const isRefused = isHeld || accepted.has(found.address) || explainRefusedClaim(world, row) !== undefined;
      if (isHeld || (isRefused && isHeldByOther(world, `${workload}.${row.slot}`, found.address))) isContested = true;
      if (isRefused) found = undefined;
      else accepted.add(found.address);
    }
    if (isSameJson(found ?? null, earlier ?? null)) continue;
    if (earlier !== undefined && earlier.address !== found?.address) events.push(AddressHeld.of(earlier.address, { tenant }));
    events.push(PlacementAddressFound.of(id, { found: found ?? null }));
  }
  return { events, ...(isContested && { againAt: now + contestedPollMs }) };
}

/** An ended placement is forgotten in time, so the hold of its found address gets a row of its own. */
function planHolds(world: World, ended: readonly Placement[]): readonly DomainEvent[] {
  return ended.flatMap(({ row }) => {
    const address = row.nic?.found?.address;
    if (address === undefined || world.countBy(placements, "nic", address) > 0) return [];
    const isLastOwner = lastHoldOf(world, address)?.at === row.since;
    const isWritten = (world.get(addressHolds, address)?.row.at ?? -1) >= row.since;
    return isLastOwner && !isWritten ? [AddressHeld.of(address, { tenant: row.tenant ?? null })] : [];
  });
}

/** Frees what the cluster gave to instances that no longer exist. */
function planReleases(world: World, { id, row }: Stored<WorkloadRow>, instances: Instances): readonly DomainEvent[] {
  const allocated = world.by(nics, "workload", id);
  if (allocated.length === 0) return [];
  const events: DomainEvent[] = [];
  const live = instances.flatMap((instance) => instance.placements.filter((placement) => placement.row.ended === null));
  const inUse = new Set(live.flatMap((each) => listNicIds(`${id}.${each.row.slot}`, each.row.nic, each.row.furtherNics)));
  for (const { id: nicId, row: nic } of allocated) {
    const instance = instanceOfNic(nicId);
    const { network, nics: further } = row.spec.template.vm ?? {};
    const isDeclared = listNicIds(instance, network, further).includes(nicId);
    if (inUse.has(nicId) || (isDeclared && keepsNics(world, row, instance.slice(id.length + 1)))) continue;
    if (nic.address !== undefined) events.push(AddressHeld.of(nic.address, { tenant: row.spec.tenant ?? null }));
    events.push(NicReleased.of(nicId, {}));
  }
  return events;
}

const listNicIds = (instance: string, first: object | undefined, further: readonly object[] = []): readonly string[] => [
  ...(first === undefined ? [] : [instance]),
  ...further.map((_, index) => furtherNicId(instance, index)),
];

/** A stopped or removed workload keeps its addresses, as it keeps its volumes. */
function keepsNics(world: World, { wanted, spec }: WorkloadRow, slot: string): boolean {
  if (wanted === "purged") return false;
  return spec.type === "daemon" ? world.get(agents, slot) !== undefined : Number(slot) < spec.replicas;
}

/**
 * Why the address that the node has found does not count. Names, routes and a tenant's filter follow an address that counts, and a guest
 * can make its node find any: by its guest agent, or by asking the site's server under another's client id.
 */
export function explainRefusedClaim(world: World, { workload, slot, tenant, nic, report }: PlacementRow): string | undefined {
  const claim = report?.state.found;
  const network = nic && world.get(vmNetworks, nic.network)?.row;
  if (claim === undefined || nic === undefined) return undefined;
  if (nic.address !== undefined) return `it was given ${nic.address}`;
  if (tenant !== undefined && claim.by === "guest") return "a tenant's machine needs a lease from the site's DHCP server";
  const reserved = explainReserved(world, network ?? nic, claim.address);
  if (reserved !== undefined) return `that is ${reserved}`;
  if (network !== undefined && isInRange(network, claim.address)) return "that lies in the range which the cluster gives out";
  return isHeldByOther(world, `${workload}.${slot}`, claim.address) ? "another instance has that address" : undefined;
}
