import type { World } from "../../kernel/world.ts";
import { networkAddresses } from "../address/state.ts";
import { findFreeBlock } from "../addressing/blocks.ts";
import { networkNodes } from "./state.ts";

/** Returns a function that gives another free block at each call, for one entry. `bits`: hex digits that were drawn for it. */
export function blockSource(world: World, range: string, bits: string): () => string | undefined {
  const random = Number.parseInt(bits.slice(0, 8), 16);
  const given = new Set<string>();
  const isTaken = (block: string): boolean =>
    given.has(block) || world.countBy(networkNodes, "block", block) + world.countBy(networkAddresses, "block", block) > 0;
  let isUsedUp = false;
  return () => {
    // Each search begins at another place. Else the blocks of a thousand nodes that join together would take a quadratic search.
    const block = isUsedUp ? undefined : findFreeBlock(range, random + given.size, isTaken);
    if (block === undefined) isUsedUp = true;
    else given.add(block);
    return block;
  };
}
