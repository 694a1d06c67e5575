/** Runs the helper of hash-socket.ts while a route has hashed passwords. Like HAProxy, the helper outlives the agent. */
import { chmodSync, existsSync } from "node:fs";
import { waitUntil } from "@aether/system/internal/wait";
import { answerMs } from "../../../helper-process/control-socket.ts";
import { hashedCredentialsOf } from "../gates.ts";
import { hashesFlag, spawnGuarded } from "../../../helper-process/guard.ts";
import type { ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { gateIdOf } from "./gate-rules.ts";
import { hashSocketFile, hashTableFile, type GateCredentials } from "./hash-socket.ts";

const restartPauseMs = 2_000;

export class HashHelper {
  readonly #folder: ProxyFolder;
  readonly #command: readonly string[];
  #gates: GateCredentials = [];
  #nextStartAt = 0;

  constructor(folder: ProxyFolder, proxyCommand: readonly string[]) {
    this.#folder = folder;
    this.#command = [...proxyCommand, hashesFlag];
  }

  /** Call it before HAProxy gets the table. */
  async follow({ gates = {} }: ProxyTable): Promise<void> {
    const folder = this.#folder;
    const earlier = this.#gates;
    this.#gates = Object.values(gates).flatMap((gate) => {
      const credentials = hashedCredentialsOf(gate);
      return credentials === undefined ? [] : [[gateIdOf(gate), credentials] as const];
    });
    // HAProxy asks about the gates of the previous table until it has the new rows.
    const known = [...new Map([...earlier, ...this.#gates])];
    if (known.length === 0) {
      folder.remove(hashTableFile);
      return folder.end("hashes", 0);
    }
    folder.write(hashTableFile, JSON.stringify(known));
    if (folder.runs("hashes")) return;
    await this.#start();
    await waitUntil(() => existsSync(folder.pathOf(hashSocketFile)) || !folder.runs("hashes"), answerMs);
  }

  /** Starts a helper again that has died. */
  async keep(): Promise<void> {
    if (this.#gates.length > 0 && performance.now() >= this.#nextStartAt && !this.#folder.runs("hashes")) await this.#start();
  }

  async #start(): Promise<void> {
    const folder = this.#folder;
    this.#nextStartAt = performance.now() + restartPauseMs;
    await folder.end("hashes", 0);
    folder.remove(hashSocketFile);
    spawnGuarded(folder, { policy: "once", group: "hashes" }, this.#command);
    // HAProxy's worker is another user. The folder's keys and maps stay unreadable, and nobody can ask without a gate's id from those maps.
    chmodSync(folder.path, 0o711);
  }
}
