/** What is reserved on nodes and by tenants: the rows' sums, and what one batch of auctions has added to them so far. */
import { fromSums, noReservation, plus, type Reservation } from "../bid/protocol.ts";
import { unitBytes } from "../bid/score.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import type { World } from "../../kernel/world.ts";
import { artifacts } from "../artifact/state.ts";
import { migrations } from "../../migration/vm/state.ts";
import { isActive, placements } from "../placement/state.ts";
import { parsePortKey, portsOverlap } from "../spec/fixed-ports.ts";
import { successors, type SuccessorRow } from "../successor/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { jsonBytes } from "../spec/rules.ts";
import type { Template } from "../spec/spec.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Usage } from "./shapes.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import { volumeMigrations } from "../../migration/volume/state.ts";
import { collectHeldVolumes, hasSeveralUsers, sumGrowth } from "./volume-growth.ts";
import { standbys } from "../../storage/standby/state.ts";

export interface Account {
  reserved: Reservation;
  instances: number;
}

export function computeReservation(template: Template): Reservation {
  const { cpuMillis, memoryBytes, diskBytes } = template.resources;
  const balloonBytes = template.vm?.balloon === true ? memoryBytes : 0;
  return { cpuMillis, memoryBytes, diskBytes, balloonBytes, units: Math.ceil(jsonBytes(template) / unitBytes) };
}

/** Each instance of a container has its own copy of its assets, so they count like its `disk`. */
export function reservationIn(world: World, template: Template): Reservation {
  const own = computeReservation(template);
  const assets = (template.container?.assets ?? []).map(({ file }) => world.get(artifacts, file.digest)?.row.bytes ?? 0);
  return { ...own, diskBytes: assets.reduce((sum, bytes) => sum + bytes, own.diskBytes) };
}

/** A machine or volume that migrates holds room on both nodes. Its tenant pays once. Successors, standbys and drills hold room too. */
export function sumAccount(world: World, index: "node" | "tenant", key: string): Account {
  const placed = plus(plus(noReservation, world.sumBy(placements, index, key)), fromSums(world.sumBy(volumes, index, key)));
  const moving = index === "node" ? [world.sumBy(migrations, index, key), world.sumBy(volumeMigrations, index, key)] : [];
  const drills = world.sumBy(volumeJobs, index === "node" ? "view" : index, key);
  const account = {
    reserved: [...moving, drills, world.sumBy(standbys, index, key)].reduce<Reservation>(
      (sum, more) => plus(sum, fromSums(more)),
      placed,
    ),
    instances: world.countBy(placements, index, key),
  };
  const holders = world.by(successors, index, key);
  const { reserved, instances } = holders.reduce((sum, { row }) => withSuccessor(world, sum, index, row), account);
  const commonVolumes = [...collectHeldVolumes(holders).values()].filter(hasSeveralUsers);
  return { reserved: plus(reserved, sumGrowth(world, commonVolumes, index)), instances };
}

/** While the placement that it replaces is still in the account, a successor adds only what it needs beyond that. */
function withSuccessor(world: World, account: Account, index: "node" | "tenant", successor: SuccessorRow): Account {
  const held = heldBySuccessor(world, successor, index);
  const replaced = world.get(placements, successor.replaces)?.row;
  if (replaced === undefined) return charged(account, held);
  const isInAccount = index === "tenant" ? isActive(replaced) : replaced.ended === null && replaced.node === successor.node;
  if (!isInAccount) return charged(account, held);
  return { ...account, reserved: plus(account.reserved, excessOver(replaced.reservation, held)) };
}

/** What a successor holds alone: the room of the next placement, and the growth of the volumes that no other instance has. */
export function heldBySuccessor(
  world: World,
  { reservation, growingVolumes = [] }: Pick<SuccessorRow, "reservation" | "growingVolumes">,
  index: "node" | "tenant",
): Reservation {
  const ownVolumes = growingVolumes.filter((volume) => !hasSeveralUsers(volume));
  return plus(reservation, sumGrowth(world, ownVolumes, index));
}

/** `held` is a placement's reservation, which has nothing in storage pools. */
export const excessOver = (held: Reservation, asked: Reservation): Reservation => ({
  cpuMillis: Math.max(0, asked.cpuMillis - held.cpuMillis),
  memoryBytes: Math.max(0, asked.memoryBytes - held.memoryBytes),
  diskBytes: Math.max(0, asked.diskBytes - held.diskBytes),
  balloonBytes: Math.max(0, asked.balloonBytes - held.balloonBytes),
  units: Math.max(0, asked.units - held.units),
  ...(asked.pooled && { pooled: asked.pooled }),
});

/** The sum of these accounts, for readers. */
export function sumUsage(world: World, index: "node" | "tenant", keys: readonly string[]): Usage {
  const accounts = keys.map((key) => sumAccount(world, index, key));
  const { cpuMillis, memoryBytes, diskBytes } = accounts.reduce((sum, { reserved }) => plus(sum, reserved), noReservation);
  return { cpuMillis, memoryBytes, diskBytes, instances: accounts.reduce((sum, { instances }) => sum + instances, 0) };
}

export const charged = ({ reserved, instances }: Account, reservation: Reservation, times: 1 | -1 = 1): Account => ({
  reserved: plus(reserved, reservation, times),
  instances: instances + times,
});

export class Ledger {
  readonly #world: World;
  readonly #accounts = { node: new Map<string, Account>(), tenant: new Map<string, Account>() };
  readonly #ports = new Map<string, readonly string[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Always the same object, so whoever holds it sees later charges. */
  account(index: "node" | "tenant", key: string): Account {
    let account = this.#accounts[index].get(key);
    if (account === undefined) this.#accounts[index].set(key, (account = sumAccount(this.#world, index, key)));
    return account;
  }

  charge(index: "node" | "tenant", key: string, reservation: Reservation, times: 1 | -1 = 1): void {
    const account = this.account(index, key);
    Object.assign(account, charged(account, reservation, times));
  }

  /** Reserves more for an instance that the account has already, or with -1 less. */
  grow(index: "node" | "tenant", key: string, excess: Reservation, times: 1 | -1 = 1): void {
    const account = this.account(index, key);
    account.reserved = plus(account.reserved, excess, times);
  }

  /** `own`: the keys that the asking instance holds on this node. They do not stand in the way of one that overlaps them. */
  isPortTaken(node: string, port: string, own: readonly string[] = []): boolean {
    const world = this.#world;
    const key = `${node}:${port}`;
    const holders =
      world.countBy(placements, "port", key) + world.countBy(migrations, "port", key) + world.countBy(successors, "port", key);
    if (holders > 0) return true;
    const placed = world.by(placements, "node", node).flatMap(({ row }) => row.ports ?? []);
    const awaited = world.by(successors, "node", node).flatMap(({ row }) => row.ports ?? []);
    const migrating = world.by(migrations, "node", node).flatMap(({ row }) => row.placement.ports ?? []);
    const others = [...placed, ...awaited, ...migrating].filter((held) => !own.includes(held));
    return [...others, ...(this.#ports.get(node) ?? [])].some((held) => portsOverlap(held, port));
  }

  /** The proxy of an entrance would lose it to the instance at its next start. */
  isEntrancePort(node: string, port: string): boolean {
    const settings = this.#world.get(entrances, node)?.row.settings;
    const { first, last, protocol } = parsePortKey(port);
    if (settings === undefined || protocol !== "tcp") return false;
    for (let number = first; number <= last; number++) {
      if (number === settings.httpPort || number === settings.httpsPort) return true;
      if (this.#world.countBy(routings, "port", String(number)) > 0) return true;
    }
    return false;
  }

  takePort(node: string, port: string): void {
    this.#ports.set(node, [...(this.#ports.get(node) ?? []), port]);
  }
}
