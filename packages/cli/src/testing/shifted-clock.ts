/** Daemons of a local cluster on another day. */
import { spawn } from "node:child_process";
import { readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { awaitEnd, signalProcess, readStartTime } from "@aether/cloud/internal/local/process-table";
import { writeRecord } from "@aether/cloud/internal/local/registry";
import { canShift, fakeTime } from "@aether/node/internal/testing/fake-time";
import type { Operator } from "./operator.ts";

export class ShiftedClock {
  readonly #operator: Operator;
  readonly #file: string;

  constructor(operator: Operator) {
    [this.#operator, this.#file] = [operator, join(operator.folder, "clock")];
  }

  /** Such as "+7d". All that `restart` has started follows within a second. */
  set(offset: string): void {
    writeFileSync(this.#file, offset);
  }

  /** Kills a daemon, and starts the same command with this clock. */
  async restart(registry: "instances" | "agent-instances", name: string, meanwhile?: () => Promise<void>): Promise<void> {
    const record = this.#operator.instances(registry).find((one) => one.name === name);
    if (!record?.process) throw new Error(`${name} does not run`);
    const [proc, records] = [`/proc/${record.process.pid}`, join(this.#operator.clusterFolder, registry)];
    const wordsIn = (file: string): string[] => readFileSync(join(proc, file), "utf8").split("\0").filter(Boolean);
    const [[command = "", ...args], cwd] = [wordsIn("cmdline"), readlinkSync(join(proc, "cwd"))];
    const env = Object.fromEntries(wordsIn("environ").map((line) => line.split(/=(.*)/s, 2))) as Record<string, string>;
    const shifted = canShift ? { ...fakeTime, FAKETIME_TIMESTAMP_FILE: this.#file, FAKETIME_CACHE_DURATION: "1" } : {};
    // Otherwise a member's agent would end with it.
    await writeRecord(records, { ...record, power: "off" });
    signalProcess(record.process, "SIGKILL");
    await awaitEnd(record.process, 30_000);
    await meanwhile?.();
    const child = spawn(command, args, { cwd, env: { ...env, ...shifted }, detached: true, stdio: "ignore" });
    child.unref();
    const { pid = 0 } = child;
    await writeRecord(records, { ...record, process: { pid, start: readStartTime(pid) ?? "ended" } });
  }
}
