import type { World } from "../../kernel/world.ts";
import { networkAddresses } from "../address/state.ts";
import { findFreeBlock } from "../addressing/blocks.ts";
import { networkNodes } from "./state.ts";

/** A prime, so that it has no factor in common with the number of blocks. */
const stride = 2_654_435_761;

/** Returns a function that gives another free block at each call, for one entry. `bits`: hex digits that were drawn for it. */
export function blockSource(world: World, range: string, bits: string): () => string | undefined {
  const random = Number.parseInt(bits.slice(0, 8), 16);
  const given = new Set<string>();
  const isTaken = (block: string): boolean =>
    given.has(block) || world.countBy(networkNodes, "block", block) + world.countBy(networkAddresses, "block", block) > 0;
  let isUsedUp = false;
  return () => {
    // The searches begin far apart. Else nodes that join together would get one long run of blocks, which each later search has to pass.
    const block = isUsedUp ? undefined : findFreeBlock(range, random + given.size * stride, isTaken);
    if (block === undefined) isUsedUp = true;
    else given.add(block);
    return block;
  };
}
