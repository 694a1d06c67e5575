/** The same migration by hand over QMP: QEMU's own TLS on loopback, a mirror of the volume, and no log between the last byte and `cont`. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runTool } from "@aether/node/internal/agent/workloads/runtime/tool";
import { Monitor } from "@aether/node/internal/agent/workloads/runtime/vm/monitor";
import { freePort } from "@aether/node/internal/testing/cluster-harness";
import type { Move } from "./tables.ts";

interface Qemu {
  readonly child: ChildProcess;
  readonly folder: string;
  readonly monitor: Monitor;
  /** Resolves when the serial console has shown the text. */
  sees(text: string): Promise<void>;
}

/** Of the machine that Aether runs. */
export interface Original {
  readonly command: readonly string[];
  readonly seed: string;
  readonly disk: string;
}

const certificates = `key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
openssl req -x509 $key -keyout ca-key.pem -out ca-cert.pem -subj /CN=ca
openssl req -x509 $key -keyout server-key.pem -out server-cert.pem -subj /CN=target -CA ca-cert.pem -CAkey ca-key.pem \\
  -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:false`;

export class ByHand {
  readonly #folder: string;
  readonly #original: Original;
  readonly #diskBytes: number;
  readonly #children = new Set<ChildProcess>();
  #guest!: Qemu;

  /** It copies the seed and the disk now, since the original moves on. */
  static async boot(folder: string, original: Original, readyLine: string): Promise<ByHand> {
    mkdirSync(folder);
    await runTool("sh", ["-ec", certificates], { cwd: folder });
    copyFileSync(original.seed, join(folder, "seed.iso"));
    const hand = new ByHand(folder, original);
    const guest = await hand.#start([], (disk) => runTool("cp", ["--sparse=always", original.disk, disk]));
    await (hand.#guest = guest).sees(readyLine);
    return hand;
  }

  private constructor(folder: string, original: Original) {
    this.#folder = folder;
    this.#original = original;
    this.#diskBytes = statSync(original.disk).size;
  }

  async migrate(pauseMs: number): Promise<Move> {
    const memoryPort = await freePort();
    const diskPort = await freePort();
    const source = this.#guest;
    const began = performance.now();
    const target = await this.#start(["-S", "-incoming", "defer"], async (disk) => {
      writeFileSync(disk, "");
      truncateSync(disk, this.#diskBytes);
    });
    const from = source.monitor;
    const to = target.monitor;
    const server = { host: "127.0.0.1", port: `${diskPort}` };
    const on = (...names: readonly string[]) => ({ capabilities: names.map((capability) => ({ capability, state: true })) });
    const untilMigration = (monitor: Monitor, wanted: string) =>
      monitor.watch<{ status?: string }>("query-migrate", ({ status }) => {
        if (status === "failed") throw new Error("the migration by hand has failed");
        return status === wanted;
      });
    await to.ask("migrate-set-capabilities", on("events"));
    await to.ask("migrate-set-parameters", { "tls-creds": "server" });
    await to.ask("nbd-server-start", { addr: { type: "inet", data: server }, "tls-creds": "server" });
    await to.ask("nbd-server-add", { device: "volume0", writable: true });
    await to.ask("migrate-incoming", { uri: `tcp:127.0.0.1:${memoryPort}` });

    const copy = { driver: "nbd", "node-name": "copy", export: "volume0", "tls-creds": "client", discard: "unmap" };
    await from.ask("blockdev-add", { ...copy, server: { type: "inet", ...server } });
    await from.ask("blockdev-mirror", { "job-id": "mirror", device: "volume0", target: "copy", sync: "full" });
    await from.watch<readonly { ready: boolean }[]>("query-block-jobs", ([job]) => job?.ready !== false);
    await from.ask("migrate-set-capabilities", on("events", "auto-converge", "pause-before-switchover"));
    await from.ask("migrate-set-parameters", { "tls-creds": "client", "downtime-limit": pauseMs, "max-bandwidth": 2 ** 40 });
    let stoppedAt = 0;
    from.onEvent = (name) => void (name === "STOP" && (stoppedAt = performance.now()));
    await from.ask("migrate", { uri: `tcp:127.0.0.1:${memoryPort}` });
    await untilMigration(from, "pre-switchover");
    await from.ask("block-job-cancel", { device: "mirror" });
    await from.watch<readonly unknown[]>("query-block-jobs", (jobs) => jobs.length === 0);
    await from.ask("migrate-continue", { state: "pre-switchover" });
    await untilMigration(to, "completed");
    await to.ask("nbd-server-stop");
    await to.ask("cont");
    const resumedAt = performance.now();

    source.child.kill("SIGKILL");
    await once(source.child, "exit");
    rmSync(source.folder, { recursive: true });
    this.#guest = target;
    return { totalMs: performance.now() - began, pauseMs: resumedAt - stoppedAt };
  }

  stop(): void {
    for (const child of this.#children) child.kill("SIGKILL");
  }

  async #start(more: readonly string[], makeDisk: (file: string) => Promise<unknown>): Promise<Qemu> {
    const folder = mkdtempSync(join(this.#folder, "qemu-"));
    copyFileSync(join(this.#folder, "seed.iso"), join(folder, "seed.iso"));
    await makeDisk(join(folder, "disk.raw"));
    const [program = "", ...words] = this.#original.command.map((word) => word.replace(this.#original.disk, "disk.raw"));
    const tls = [`id=server,endpoint=server,verify-peer=off`, "id=client,endpoint=client"].flatMap((options) => [
      "-object",
      `tls-creds-x509,dir=${this.#folder},${options}`,
    ]);
    const child = spawn(program, [...words, ...tls, ...more], { cwd: folder, stdio: ["ignore", "pipe", "inherit"] });
    this.#children.add(child.once("exit", () => this.#children.delete(child)));
    let output = "";
    child.stdout.on("data", (bytes: Buffer) => (output = (output + bytes.toString()).slice(-4_096)));
    const until = async <T>(poll: () => Promise<T | false>): Promise<T> => {
      for (; this.#children.has(child); await sleep(10)) {
        const found = await poll();
        if (found !== false) return found;
      }
      throw new Error(`QEMU has ended: ${output}`);
    };
    const monitor = await until(() => Monitor.open(folder, "qmp", new AbortController().signal).catch(() => false as const));
    return { child, folder, monitor, sees: async (text) => void (await until(async () => output.includes(text))) };
  }
}
