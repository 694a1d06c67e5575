/** Which side has which pool, and which instance a server stands for. HAProxy cannot say it, so it is kept in pools.json. */
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import type { Frame } from "./configuration.ts";
import { sideKey, type Server } from "./layout.ts";

/** Pools that are configured in advance, because adding a backend takes a reload. */
const poolsMin = 64;

interface Stored extends Pick<Frame, "rules" | "http2" | "hashes" | "ipv6Ports" | "uid"> {
  readonly pools: readonly (readonly [string, number])[];
  readonly servers: readonly (readonly [string, Server])[];
  readonly spent: readonly (readonly [number, Spent])[];
  readonly tcpPorts: readonly number[];
  readonly size: number;
}

/** A pool is reused, and its counters go on. This is what its earlier sides had counted, to be subtracted. `turn` counts the reuses. */
interface Spent {
  readonly worker: number;
  readonly turn: number;
  readonly traffic: Traffic;
}

export class Pools {
  readonly #folder: ProxyFolder;
  /** By {@link sideKey}. A side keeps its pool until it is gone and its last server is deleted. */
  readonly bySide: Map<string, number>;
  /** All that any worker may have, by name. */
  readonly servers: Map<string, Server>;
  readonly spent: Map<number, Spent>;
  /** What the current worker was started with. */
  frame: Frame;

  constructor(folder: ProxyFolder) {
    const stored = JSON.parse(folder.read("pools.json") || "null") as Stored | null;
    this.#folder = folder;
    this.bySide = new Map(stored?.pools);
    this.servers = new Map(stored?.servers);
    this.spent = new Map(stored?.spent);
    this.frame = {
      pools: stored?.size ?? poolsMin,
      tcpPorts: stored?.tcpPorts ?? [],
      ipv6Ports: stored?.ipv6Ports,
      rules: stored?.rules,
      http2: stored?.http2,
      hashes: stored?.hashes,
      uid: stored?.uid,
    };
  }

  /** Gives each side a pool, and returns how many pools a worker must have. */
  assign({ routings }: ProxyTable): number {
    const taken = new Set(this.bySide.values());
    let free = 1;
    let size = this.frame.pools;
    for (const key of sideKeys(routings)) {
      if (this.bySide.has(key)) continue;
      while (taken.has(free)) free++;
      this.bySide.set(key, free);
      taken.add(free);
    }
    while (size < Math.max(...taken)) size *= 2;
    return size;
  }

  save(): void {
    const { bySide, servers, spent, frame } = this;
    const stored: Stored = {
      pools: [...bySide],
      servers: [...servers],
      spent: [...spent],
      tcpPorts: frame.tcpPorts,
      ipv6Ports: frame.ipv6Ports,
      size: frame.pools,
      rules: frame.rules,
      http2: frame.http2,
      hashes: frame.hashes,
      uid: frame.uid,
    };
    this.#folder.update("pools.json", JSON.stringify(stored));
  }
}

export const sideKeys = (routings: ProxyTable["routings"]): readonly string[] =>
  Object.entries(routings).flatMap(([id, { sides }]) => sides.map(({ name }) => sideKey(id, name)));
