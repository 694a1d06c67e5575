/** Reads DRBD's state. Each reading is a new listing, which proves its age. A second `drbdsetup` only listens for split brains. */
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { isReplicating } from "@aether/core/internal/sites/facts/protocol";
import { parseDrbdEvent, parseDrbdState, splitBrainIn, type DrbdState } from "../../../host/drbd.ts";
import { runTool, toolEnvironment } from "../../workloads/runtime/tool.ts";

const listMs = 10_000;

export class DrbdReader {
  readonly #procFile: string;
  readonly #onEvent: () => void;
  /** As "RESOURCE PEER". */
  readonly #splitBrains = new Set<string>();
  #listener: ChildProcess | null = null;

  constructor(root: string, onEvent: () => void) {
    this.#procFile = join(root, "proc/drbd");
    this.#onEvent = onEvent;
  }

  async read(): Promise<DrbdState> {
    // Without this file `drbdsetup` loads the kernel's module, which would change the host.
    if (!existsSync(this.#procFile)) return { devices: [], outOfSyncBytes: {} };
    this.#listen();
    // A listing can end only those split brains that are older than itself.
    const ended = new Set(this.#splitBrains);
    const listing = await runTool("drbdsetup", ["events2", "--now", "--statistics", "all"], { timeout: listMs });
    const state = parseDrbdState(listing, readFileSync(this.#procFile, "utf8"));
    for (const { resource, peers } of state.devices)
      for (const peer of peers) if (!isReplicating(peer)) ended.delete(`${resource} ${peer.name}`);
    for (const key of ended) this.#splitBrains.delete(key);
    const devices = state.devices.map((device) => ({
      ...device,
      peers: device.peers.map((peer) => ({ ...peer, splitBrain: this.#splitBrains.has(`${device.resource} ${peer.name}`) })),
    }));
    return { ...state, devices };
  }

  stop(): void {
    this.#listener?.kill("SIGKILL");
  }

  /** `drbdsetup` ends when its output is closed, so it does not outlive an agent that is killed. */
  #listen(): void {
    if (this.#listener !== null) return;
    const child = spawn("drbdsetup", ["events2", "all"], { env: toolEnvironment(), stdio: ["ignore", "pipe", "ignore"] });
    const forget = (): void => void (this.#listener === child && (this.#listener = null));
    this.#listener = child.on("error", forget).on("close", forget);
    if (child.pid === undefined) return;
    createInterface({ input: child.stdout }).on("line", (line) => {
      const event = parseDrbdEvent(line);
      const found = splitBrainIn(event);
      if (found !== null) this.#splitBrains.add(`${found.resource} ${found.peer}`);
      if (event.verb !== "exists") this.#onEvent();
    });
  }
}
