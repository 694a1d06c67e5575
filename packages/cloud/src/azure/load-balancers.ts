/**
 * Membership in the backend pools of Azure's load balancers, by IP address. A pool can only be written whole, so each write is conditional
 * on the ETag that was read, and keeps the entries of others. Our entries are recognised by their names, because an entry outlives its
 * machine.
 */
import { asEffect, CloudFailure, failedAs } from "../contract/failure.ts";
import { sparseJsonReader } from "../http/json.ts";
import { carries, labelFault, labelKeys } from "../contract/labels.ts";
import type { InstanceId, Labels, LbTarget, LoadBalancers } from "../contract/provider.ts";
import { versions, type ComputeApi } from "./compute-api.ts";
import { fault } from "./failure.ts";
import { configurationsOf, idParts, instanceId } from "./machine.ts";
import { nothing, type Rest } from "./rest.ts";
import { PoolShape, type Machine, type Pool, type PoolAddress } from "./shapes.ts";

export interface BalancerParts {
  readonly cluster: string;
  readonly rest: Rest;
  readonly api: ComputeApi;
  /** `/subscriptions/…/resourceGroups/…`, where the balancers are. */
  readonly group: string;
  readonly withinMs: number;
}

/** The most tries of one change when concurrent writers keep changing the pool. */
const writesMax = 6;

export function makeLoadBalancers(parts: BalancerParts): LoadBalancers {
  return {
    targets: (lb) => asEffect((signal) => targets(parts, lb, signal)),
    reconcile: (lb, owner, desired) => asEffect((signal) => reconcile(parts, lb, owner, desired, signal)),
  };
}

/** The name of an instance's entry in a pool. With the longest cluster name it has 80 characters, which is Azure's limit. */
const addressNameOf =
  (cluster: string) =>
  (instance: InstanceId): string => {
    const parts = idParts(instance);
    if (parts === null) {
      throw fault({ _tag: "Invalid", op: "load balancer target", message: `${instance} is no id of this provider's` });
    }
    return `aether.${cluster}.${parts.vmId.replaceAll("-", "")}`;
  };

async function targets(parts: BalancerParts, lb: string, signal: AbortSignal): Promise<readonly LbTarget[]> {
  const [pool, machines] = await Promise.all([fetchPool(parts, lb, signal), parts.api.machines(signal)]);
  const byName = new Map(machines.map((machine) => [addressNameOf(parts.cluster)(instanceId(machine)), instanceId(machine)]));
  return addressesOf(pool).flatMap(({ name, properties }) => {
    const instance = byName.get(name);
    // Azure reports a target's health only in its metrics, so it is unknown here.
    return instance === undefined
      ? []
      : [{ instance, health: properties?.adminState === "Down" ? "draining" : "unknown" } as const];
  });
}

async function reconcile(parts: BalancerParts, lb: string, owner: Labels, desired: readonly InstanceId[], signal: AbortSignal) {
  const op = `reconcile ${lb}`;
  const wrong =
    labelFault(owner) ?? (owner[labelKeys.cluster] === parts.cluster ? null : `the owner must be cluster ${parts.cluster}`);
  if (wrong !== null) throw fault({ _tag: "Invalid", op, message: wrong });
  const [pool, machines] = await Promise.all([fetchPool(parts, lb, signal), parts.api.machines(signal)]);
  const foreign = new Set(
    machines.filter(({ tags = {} }) => !carries(tags, owner)).map((machine) => addressNameOf(parts.cluster)(instanceId(machine))),
  );
  const keep = new Set(desired.map(addressNameOf(parts.cluster)));
  // A deleted machine has no labels any more, so the entry's name decides whether it is this cluster's.
  const isSurplus = (name: string): boolean =>
    name.startsWith(`aether.${parts.cluster}.`) && !keep.has(name) && !foreign.has(name);
  const members = new Set(addressesOf(pool).flatMap(({ name, properties }) => (properties?.adminState === "Down" ? [] : [name])));
  const missing = [...new Set(desired)].filter((instance) => !members.has(addressNameOf(parts.cluster)(instance)));
  const surplus = addressesOf(pool).filter(({ name }) => isSurplus(name));
  // Added before removed: the balancer is never without a target in between.
  if (missing.length > 0) await add(parts, lb, missing, signal);
  if (surplus.length > 0) await drop(parts, lb, isSurplus, signal);
  return { added: missing.length, removed: surplus.length };
}

/** Reads the pool that `lb` names: "balancer/pool", or just "balancer" if it has exactly one pool. */
async function fetchPool({ rest, group }: BalancerParts, lb: string, signal: AbortSignal): Promise<Pool> {
  const { balancer, pool } = parsePoolName(lb);
  const path = `${group}/providers/Microsoft.Network/loadBalancers/${balancer}/backendAddressPools`;
  const op = `read load balancer ${lb}`;
  if (pool !== null) return rest.read(op, `${path}/${pool}`, versions.network, sparseJsonReader(PoolShape), signal);
  const pools = await rest.list(op, path, versions.network, PoolShape, signal);
  const [only] = pools;
  if (only !== undefined && pools.length === 1) return only;
  const names = pools.map(({ name }) => `${balancer}/${name}`).join(", ");
  const message =
    pools.length === 0 ? `load balancer ${lb} has no backend pool` : `load balancer ${lb} has several: name one of ${names}`;
  throw fault({ _tag: "Invalid", op, message });
}

function parsePoolName(lb: string): { readonly balancer: string; readonly pool: string | null } {
  const [, balancer, pool] = /^(\w[\w.-]{0,79})(?:\/(\w[\w.-]{0,79}))?$/.exec(lb) ?? [];
  if (balancer !== undefined) return { balancer, pool: pool ?? null };
  throw fault({
    _tag: "Invalid",
    op: `load balancer ${lb}`,
    message: `${JSON.stringify(lb)} is no load balancer: "name" or "name/pool"`,
  });
}

const addressesOf = ({ properties }: Pool): readonly PoolAddress[] => properties.loadBalancerBackendAddresses ?? [];

async function add(parts: BalancerParts, lb: string, instances: readonly InstanceId[], signal: AbortSignal): Promise<void> {
  const wanted: PoolAddress[] = [];
  for (const instance of new Set(instances)) wanted.push(await fetchAddress(parts, instance, signal));
  const names = new Set(wanted.map(({ name }) => name));
  // Azure gives a deleted machine's address to the next machine, and a pool cannot hold an address twice.
  const ips = new Set(wanted.map(({ properties }) => properties?.ipAddress));
  const isReplaced = ({ name, properties }: PoolAddress): boolean =>
    names.has(name) || (name.startsWith(`aether.${parts.cluster}.`) && ips.has(properties?.ipAddress));
  await change(parts, lb, signal, (addresses) => {
    const known = new Map(addresses.map((address) => [address.name, address]));
    const isSettled = wanted.every(({ name }) => known.has(name) && known.get(name)?.properties?.adminState !== "Down");
    return isSettled ? null : [...addresses.filter((address) => !isReplaced(address)), ...wanted];
  });
}

/** Builds an instance's entry for a pool, from its private address and the virtual network of that address. */
async function fetchAddress(parts: BalancerParts, instance: InstanceId, signal: AbortSignal): Promise<PoolAddress> {
  const name = addressNameOf(parts.cluster)(instance);
  const missing = fault({
    _tag: "NotFound",
    eventual: false,
    op: "load balancer target",
    message: `there is no instance ${instance}`,
  });
  const machine: Machine = await parts.api.machine(idParts(instance)?.name ?? "", signal);
  if (instanceId(machine) !== instance) throw missing;
  const [nic] = machine.properties.networkProfile?.networkInterfaces ?? [];
  if (nic === undefined) throw missing;
  const [first] = configurationsOf(await parts.api.card(nic.id, signal));
  const network = first?.subnet?.id.replace(/\/subnets\/[^/]+$/i, "");
  if (first?.privateIPAddress === undefined || network === undefined) throw missing;
  return { name, properties: { ipAddress: first.privateIPAddress, virtualNetwork: { id: network }, adminState: "None" } };
}

function drop(parts: BalancerParts, lb: string, isLeaving: (name: string) => boolean, signal: AbortSignal): Promise<void> {
  return change(parts, lb, signal, (addresses) =>
    addresses.some(({ name }) => isLeaving(name)) ? addresses.filter(({ name }) => !isLeaving(name)) : null,
  );
}

/** Reads the pool, and writes the entries that `next` returns, unless it returns null. Starts over if somebody else has written meanwhile. */
async function change(
  parts: BalancerParts,
  lb: string,
  signal: AbortSignal,
  next: (addresses: readonly PoolAddress[]) => readonly PoolAddress[] | null,
): Promise<void> {
  const { rest, group } = parts;
  const op = `change load balancer ${lb}`;
  for (let tried = 1; ; tried += 1) {
    const pool = await fetchPool(parts, lb, signal);
    const addresses = next(addressesOf(pool));
    if (addresses === null) return;
    if (addressesOf(pool).some(({ properties }) => properties?.networkInterfaceIPConfiguration !== undefined)) {
      const message =
        `pool ${pool.name} has members that joined by their network interfaces, and no pool has both kinds: ` +
        `make one for the cluster, and name it as "${parsePoolName(lb).balancer}/POOL"`;
      throw fault({ _tag: "Invalid", op, message });
    }
    const path = `${group}/providers/Microsoft.Network/loadBalancers/${parsePoolName(lb).balancer}/backendAddressPools/${pool.name}`;
    const body = { properties: { ...pool.properties, loadBalancerBackendAddresses: addresses } };
    const call = { op, method: "PUT", path, version: versions.network, body, idempotent: true, read: nothing } as const;
    try {
      const { pending } = await rest.change({ ...call, headers: { "if-match": pool.etag } }, signal);
      const operationError = await rest.finish(op, pending, parts.withinMs, signal);
      if (operationError === null) return;
      throw fault({ ...operationError, op });
    } catch (failure) {
      // The other writer may be our own earlier try whose answer was lost. The next round then finds nothing to change.
      if (!isOvertaken(failure) || tried >= writesMax) throw failure;
    }
  }
}

const isOvertaken = (failure: unknown): failure is CloudFailure =>
  failedAs(failure, "Conflict") && failure.error.kind === "stale";
