/** How the private network's range is divided: nodes get blocks, and instances single addresses. Agents load this file. */
import { ipText, parseIp, parseSubnet } from "../../kernel/ip.ts";

/** A block is written as its first address. WireGuard's lists name blocks, so a new instance rarely changes them. */
export const blockPrefix = 26;
const blockSize = 2 ** (32 - blockPrefix);

/** The addresses that are the same on every node. They lie in the range's first block, which no node gets. */
export interface SharedAddresses {
  /** Each instance's router and resolver. */
  readonly gateway: string;
  /** The source of a program on the host that is no task. Routers drop it. */
  readonly unidentified: string;
}

/** The addresses that a node keeps for itself, in its first block. */
export interface ReservedAddresses {
  /** The ends of its nested tunnels: one for each of the cluster's two relay nodes. */
  readonly tunnels: readonly [string, string];
  /** The source of its entrance. */
  readonly entrance: string;
  /** The source of its checks, its forwards, its probes and the proxy of its lasting addresses. */
  readonly agent: string;
  /** It is never relayed, so a probe from it tries the direct path. */
  readonly direct: string;
}

const reservedCount = 5;

export function sharedAddresses(range: string): SharedAddresses {
  const { first } = parseRange(range);
  return { gateway: toText(first + 1), unidentified: toText(first + 2) };
}

export function reservedAddresses(firstBlock: string): ReservedAddresses {
  const first = toNumber(firstBlock);
  return {
    tunnels: [toText(first + 1), toText(first + 2)],
    entrance: toText(first + 3),
    agent: toText(first + 4),
    direct: toText(first + 5),
  };
}

/** Ascending. A block's first and last address are left out, because some programs refuse one that ends in .0 or .255. */
export function instanceAddresses(block: string, isFirstBlock: boolean): readonly string[] {
  const skipped = 1 + (isFirstBlock ? reservedCount : 0);
  const first = toNumber(block) + skipped;
  return Array.from({ length: blockSize - 1 - skipped }, (_, offset) => toText(first + offset));
}

export function blockOf(address: string): string {
  const value = toNumber(address);
  return toText(value - (value % blockSize));
}

/** How many blocks nodes can get. */
export const blockCount = (range: string): number => parseRange(range).size / blockSize - 1;

/**
 * A block that is not taken, or undefined when the range is used up. The search begins at `random`, any whole number from 0, so that a
 * cluster whose log has lost entries is unlikely to give a block out again.
 */
export function findFreeBlock(range: string, random: number, isTaken: (block: string) => boolean): string | undefined {
  const { first } = parseRange(range);
  const count = blockCount(range);
  for (let step = 0; step < count; step++) {
    const block = toText(first + blockSize * (1 + (((random % count) + step) % count)));
    if (!isTaken(block)) return block;
  }
  return undefined;
}

function parseRange(range: string): { readonly first: number; readonly size: number } {
  const subnet = parseSubnet(range);
  if (subnet?.bits !== 32 || subnet.prefix >= blockPrefix) throw new Error(`${range} is no IPv4 subnet with room for a block`);
  return { first: Number(subnet.value), size: 2 ** (32 - subnet.prefix) };
}

function toNumber(address: string): number {
  const ip = parseIp(address);
  if (ip?.bits !== 32) throw new Error(`${address} is no IPv4 address`);
  return Number(ip.value);
}

const toText = (value: number): string => ipText({ bits: 32, value: BigInt(value) });
