/** Chooses among the instances behind one port of a lasting address. */
import { addressText, type HostPort } from "@aether/core/internal/kernel/address";
import type { Dialled } from "../../ingress/network-ports.ts";
import type { Side, Target } from "../table.ts";

/** An instance that took no connection is the last choice for so long. */
const shunMs = 2_000;

export class Targets {
  /** The array is replaced whenever an instance or a share changes, so `===` detects a change. */
  sides: readonly Side[] = [];
  /** Called after each change. */
  readonly followers = new Set<() => void>();
  /** Whether an instance may have no connection, not even one that is open. */
  isBarred: (instance: Target) => boolean = () => false;
  /** Called when `isBarred` has changed. */
  readonly barFollowers = new Set<() => void>();
  #listed: ReadonlySet<string> = new Set();
  readonly #shunnedUntil = new Map<string, number>();
  readonly #turns = new WeakMap<Side, number>();

  set(sides: readonly Side[]): void {
    if (JSON.stringify(sides) === JSON.stringify(this.sides)) return;
    this.sides = sides;
    this.#listed = new Set(sides.flatMap(({ instances }) => instances.map((one) => addressText(one))));
    this.#shunnedUntil.clear();
    for (const follow of this.followers) follow();
  }

  bar(isBarred: Targets["isBarred"]): void {
    this.isBarred = isBarred;
    for (const follow of this.barFollowers) follow();
  }

  has = (instance: HostPort): boolean => this.#listed.has(addressText(instance));

  shun(instance: HostPort): void {
    this.#shunnedUntil.set(addressText(instance), performance.now() + shunMs);
  }

  isShunned = (instance: HostPort): boolean => (this.#shunnedUntil.get(addressText(instance)) ?? 0) > performance.now();

  /** A random side, in proportion to the weights. */
  pickSide(): Side | undefined {
    let rest = Math.random() * this.sides.reduce((sum, { weight }) => sum + weight, 0);
    return this.sides.find(({ weight }) => (rest -= weight) < 0);
  }

  /** The side's instances in turn. If they are all shunned, those of the other side. */
  pick(side = this.pickSide()): Dialled<HostPort> | undefined {
    if (side === undefined) return undefined;
    const turn = (this.#turns.get(side) ?? Math.floor(Math.random() * side.instances.length)) + 1;
    this.#turns.set(side, turn);
    const next = side.instances[turn % side.instances.length];
    if (next === undefined || !this.isShunned(next)) return next;
    for (const { instances } of [side, ...this.sides]) {
      const open = instances.filter((one) => !this.isShunned(one));
      if (open.length > 0) return open[turn % open.length];
    }
    return next;
  }
}
