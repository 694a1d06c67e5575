/** A local cluster of three members and two agents on a LAN of its own, with one bridged guest that a host of the LAN writes to. */
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { hash } from "node:crypto";
import { globSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { leaderOf, runPath } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { isAlive } from "@aether/node/internal/agent/workloads/runtime/processes";
import { declareLan, dhcpClient, Lan } from "@aether/node/internal/agent/workloads/runtime/vm/bridge/testing/lan";
import { buildImage, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { listFolder } from "@aether/system/internal/durable-file";
import { awaitEnd, readStartTime, signalProcess } from "@aether/system/internal/process-table";
import { expect } from "vitest";
import { Operator } from "../../../testing/operator.ts";

export const patience = { timeout: 180_000, interval: 200 };
export const directPorts = "45000-45009";
const address = "192.0.2.100";
const agents = ["a1", "a2"];
const cluster = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n';

/** It appends each number to a file on the root's overlay and to one on the volume, and answers when both are synced. */
const serve = `while read -r line; do
  if [ "$line" = check ]; then
    echo 3 >/proc/sys/vm/drop_caches
    echo $(cat /proc/sys/kernel/random/boot_id) $(for log in /log /data/log; do uniq $log | md5sum | cut -c-32; done)
  else
    echo $line >>/log && echo $line >>/data/log && sync && echo $line
  fi
done`;

const workloadFile = `name = "db"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
image = "${imageFiles["disk.raw"]}"
root_disk = "temporary"
memory = "160MiB"
command = "[ -e /data/ballast ] || yes | head -c 8000000 >/data/ballast; exec socat TCP-LISTEN:7,fork,reuseaddr 'EXEC:sh /serve'"
cloud_init = { user_data = ${JSON.stringify(dhcpClient)} }
network = { name = "lan" }
restart = { when = "always", delay = "0s" }
files = [{ path = "/serve", content = ${JSON.stringify(serve)} }]
volumes = [{ name = "data", path = "/data", size = "64MiB", driver = "folder" }]
`;

export interface Qemu {
  readonly node: string;
  readonly runFolder: string;
  kill(): Promise<unknown>;
}

export class MovingGuest {
  readonly operator = new Operator("moves", cluster);
  /** The boot that has answered last. */
  boot = "";
  #lan!: Lan;
  #connection: { readonly child: ChildProcessWithoutNullStreams; readonly lines: AsyncIterator<string> } | undefined;
  #acknowledged = 0;
  #writing: Promise<void> | undefined;
  #isWriting = false;

  async start(): Promise<void> {
    buildImage();
    this.#lan = await Lan.open();
    this.#lan.admit(this.operator);
    this.operator.env["AETHER_MIGRATION_PORTS"] = directPorts;
    this.operator.runMs = 400_000;
    const file = join(this.operator.folder, "db.toml");
    writeFileSync(file, workloadFile);
    await this.aether("cluster", "bootstrap", "--config", this.operator.file);
    await this.aether("cluster", "scale", "--agents", "2");
    await this.aether(...declareLan);
    await this.aether("run", file);
    await this.reconnect();
  }

  async aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout.trimEnd();
  }

  /** Runs a script where the nodes run. */
  onNodes = (script: string): string => this.#lan.run("nodes", script);

  /** The QEMUs that live, on any node. */
  qemus(): readonly Qemu[] {
    return agents.flatMap((node) => {
      const tasks = join(this.#dataOf(node), "tasks");
      const ids = readdirSync(this.#dataOf(node)).includes("tasks")
        ? readdirSync(tasks).filter((id) => id.startsWith("db."))
        : [];
      return ids.flatMap((id) => {
        const place = { id, folder: join(tasks, id) };
        const leader = leaderOf({ id, folder: join(tasks, id) });
        if (leader === null || !isAlive(leader)) return [];
        return { node, runFolder: runPath(place), kill: async () => process.kill(leader.pid, "SIGKILL") };
      });
    });
  }

  /** The ends of the agents' logs, and of the guest's console. */
  logs(): string {
    const files = agents.flatMap((node) => globSync(join(this.#dataOf(node), "{../aetherd.log,tasks/*/output.log}")));
    return files.map((file) => `${file}:\n${readFileSync(file, "utf8").slice(-2_500)}`).join("\n");
  }

  async nodesWithVolume(): Promise<readonly string[]> {
    const lists = await Promise.all(agents.map((node) => listFolder(join(this.#dataOf(node), "volumes"))));
    return agents.filter((_, at) => lists[at]?.includes("db.0.data"));
  }

  async killAgent(node: string): Promise<void> {
    const target = this.operator.instances("agent-instances").find(({ name }) => name === node)?.process;
    if (!target) throw new Error(`${node} does not run`);
    signalProcess(target, "SIGKILL");
    await awaitEnd(target, 30_000);
  }

  signalMembers(signal: "SIGSTOP" | "SIGCONT"): void {
    for (const { process: target } of this.operator.instances())
      if (target !== null && readStartTime(target.pid) === target.start) process.kill(target.pid, signal);
  }

  /** Opens a new TCP connection, and goes on with the first number that had no answer. */
  async reconnect(): Promise<void> {
    this.#isWriting = false;
    this.#connection?.child.kill("SIGKILL");
    await this.#writing;
    for (const giveUpAt = performance.now() + 300_000; ; await sleep(1_000)) {
      const child = this.#lan.start("site", ["busybox", "nc", address, "7"]);
      child.stdin.on("error", () => undefined);
      this.#connection = { child, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() };
      if (await this.#write()) break;
      if (performance.now() > giveUpAt) throw new Error("the guest does not answer");
    }
    this.boot = await this.#check();
    this.#startWriting();
  }

  /** On the open connection: writes go on, and both disks hold each one that was ever answered. */
  async expectAllWrites(): Promise<void> {
    const before = this.#acknowledged;
    await expect.poll(() => this.#acknowledged > before + 1 || !this.#isWriting, patience).toBe(true);
    expect(this.#isWriting, "the connection has lasted").toBe(true);
    this.#isWriting = false;
    await this.#writing;
    expect(await this.#check()).toBe(this.boot);
    this.#startWriting();
  }

  async dispose(): Promise<void> {
    this.#isWriting = false;
    this.signalMembers("SIGCONT");
    await this.operator.run("cluster", "destroy", "--yes", "--volumes");
    await this.operator.dispose();
    this.#lan.close();
  }

  #dataOf = (node: string): string => join(this.operator.clusterFolder, "agents", node, "data");

  #startWriting(): void {
    const write = async (): Promise<void> => {
      while (this.#isWriting && (await this.#write())) await sleep(300);
      this.#isWriting = false;
    };
    this.#isWriting = true;
    this.#writing = write();
  }

  async #write(): Promise<boolean> {
    const next = `${this.#acknowledged + 1}`;
    if ((await this.#ask(next)) !== next) return false;
    this.#acknowledged++;
    return true;
  }

  async #check(): Promise<string> {
    const [boot = "", ...sums] = (await this.#ask("check"))?.split(" ") ?? [];
    const all = hash("md5", Array.from({ length: this.#acknowledged }, (_, at) => `${at + 1}\n`).join(""));
    expect(sums, `the disks hold the numbers up to ${this.#acknowledged}`).toEqual([all, all]);
    return boot;
  }

  /** Undefined when the connection has ended. */
  async #ask(line: string): Promise<string | undefined> {
    this.#connection?.child.stdin.write(`${line}\n`);
    return (await this.#connection?.lines.next())?.value as string | undefined;
  }
}
