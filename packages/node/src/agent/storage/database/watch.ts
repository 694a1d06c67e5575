/** Follows the database in one volume: finds its server, and reports what it is. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ReportDatabase } from "@aether/core/internal/storage/database/commands";
import type { Database } from "@aether/core/internal/storage/database/kinds";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { listMounts } from "./mounts.ts";
import type { DatabasePorts, FlushPurpose } from "./ports.ts";
import { findServer, listPlaces, type Found } from "./servers.ts";

type Receipt = (typeof ReportDatabase.Type)["state"];

const searchMs = 5_000;
const recheckMs = 300_000;

export class DatabaseWatch {
  /** The volume is in use, and has no data folder. */
  isEmpty = false;
  readonly #ports: DatabasePorts;
  readonly #volume: string;
  readonly #closing = new AbortController();
  readonly #done: Promise<void>;
  #found: Found | null = null;

  constructor(ports: DatabasePorts, volume: string, _orders: Orders) {
    this.#ports = ports;
    this.#volume = volume;
    this.#done = this.#run();
  }

  get database(): Database | undefined {
    return this.isEmpty ? undefined : this.#found?.database;
  }

  get receipt(): Receipt | undefined {
    if (this.isEmpty) return { isGone: true };
    if (this.#found === null) return undefined;
    const { database, obstacle } = this.#found;
    return { database, obstacle: obstacle && reasonOf(obstacle), log: { kind: "off" }, needsBase: null, spans: [] };
  }

  obey(_orders: Orders): void {}

  flush(_purpose: FlushPurpose, _signal: AbortSignal): Promise<string | null> {
    return Promise.resolve(null);
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#done;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const answers = await this.#search(signal).catch(() => false);
      this.#ports.onChange();
      await sleep(answers ? recheckMs : searchMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  async #search(signal: AbortSignal): Promise<boolean> {
    const mounts = listMounts(this.#ports.tasks()).get(this.#volume) ?? [];
    const places = await listPlaces(mounts);
    const found = await findServer(this.#ports, places, signal);
    this.isEmpty = places.length === 0 && mounts.some(({ task }) => this.#ports.launcher.runs(task));
    this.#found = found ?? this.#found;
    return found !== null;
  }
}
