import { spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { writeRecord } from "@aether/cloud/internal/local/registry";
import { awaitEnd, signalProcess, readStartTime } from "@aether/system/internal/process-table";
import type { Operator } from "./operator.ts";

/** Kills a daemon of a local cluster, and starts the same command with more variables. `wrapper` is a command that ends by becoming it. */
export async function restartDaemon(
  operator: Operator,
  registry: "instances" | "agent-instances",
  name: string,
  variables: Readonly<Record<string, string>>,
  meanwhile?: () => Promise<void>,
  wrapper: readonly string[] = [],
): Promise<void> {
  const record = operator.instances(registry).find((one) => one.name === name);
  if (!record?.process) throw new Error(`${name} does not run`);
  const proc = `/proc/${record.process.pid}`;
  const records = join(operator.clusterFolder, registry);
  const wordsIn = (file: string): string[] => readFileSync(join(proc, file), "utf8").split("\0").filter(Boolean);
  const [command = "", ...args] = [...wrapper, ...wordsIn("cmdline")];
  const cwd = readlinkSync(join(proc, "cwd"));
  const log = openSync(join(proc, "fd/1"), "a");
  const env = Object.fromEntries(wordsIn("environ").map((line) => line.split(/=(.*)/s, 2))) as Record<string, string>;
  // Otherwise a member's agent would end with it.
  await writeRecord(records, { ...record, power: "off" });
  signalProcess(record.process, "SIGKILL");
  await awaitEnd(record.process, 30_000);
  await meanwhile?.();
  const child = spawn(command, args, { cwd, env: { ...env, ...variables }, detached: true, stdio: ["ignore", log, log] });
  closeSync(log);
  child.unref();
  const { pid = 0 } = child;
  await writeRecord(records, { ...record, process: { pid, start: readStartTime(pid) ?? "ended" } });
}
