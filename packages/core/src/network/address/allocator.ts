/** Chooses addresses within one entry: the owner's own held one, else the lowest free one of the node's blocks, else one of a new block. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { blockOf, instanceAddresses } from "../addressing/blocks.ts";
import { blockSource } from "../node/blocks.ts";
import { blocksMax, NetworkBlockGiven } from "../node/events.ts";
import { networkNodes, type NetworkNodeRow } from "../node/state.ts";
import { heldKey, networkAddresses } from "./state.ts";

export class AddressAllocator {
  readonly #world: World;
  readonly #generation: number;
  readonly #takeBlock: () => string | undefined;
  readonly #given = new Set<string>();
  /** By node, with those that this entry gives. */
  readonly #blocks = new Map<string, NetworkNodeRow["blocks"]>();

  constructor(world: World, range: string, generation: number, bits: string) {
    this.#world = world;
    this.#generation = generation;
    this.#takeBlock = blockSource(world, range, bits);
  }

  /** `events` give the node a block. Undefined: there is no room. */
  allocate(node: string, owner: string): { readonly address: string; readonly events: readonly DomainEvent[] } | undefined {
    const blocks = this.#blocks.get(node) ?? this.#world.get(networkNodes, node)?.row.blocks ?? [];
    // The log of an earlier generation may have lost addresses that are in use.
    const current = blocks.filter(({ generation }) => generation === this.#generation).map(({ block }) => block);
    const address = this.#findHeld(node, owner, current) ?? this.#findFree(current, blocks[0]?.block);
    if (address !== undefined) {
      this.#given.add(address);
      return { address, events: [] };
    }
    const block = blocks.length < blocksMax ? this.#takeBlock() : undefined;
    const first = block === undefined ? undefined : instanceAddresses(block, false)[0];
    if (block === undefined || first === undefined) return undefined;
    const added = { block, generation: this.#generation };
    this.#blocks.set(node, [...blocks, added]);
    this.#given.add(first);
    return { address: first, events: [NetworkBlockGiven.of(node, added)] };
  }

  /** A stale view takes such an address for the same workload on the same node, which is true. */
  #findHeld(node: string, owner: string, blocks: readonly string[]): string | undefined {
    const held = this.#world.by(networkAddresses, "held", heldKey(node, owner));
    return held.find(({ id }) => !this.#given.has(id) && blocks.includes(blockOf(id)))?.id;
  }

  #findFree(blocks: readonly string[], firstBlock: string | undefined): string | undefined {
    for (const block of blocks) {
      const addresses = instanceAddresses(block, block === firstBlock);
      if (this.#world.countBy(networkAddresses, "block", block) >= addresses.length) continue;
      const free = addresses.find((each) => !this.#given.has(each) && this.#world.get(networkAddresses, each) === undefined);
      if (free !== undefined) return free;
    }
    return undefined;
  }
}
