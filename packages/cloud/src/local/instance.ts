/** One local instance: its process and its folder. The caller holds the instance's lock. */
import { spawn, type ChildProcess } from "node:child_process";
import { mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { isAbsolute, join, relative } from "node:path";
import { millis } from "effect/Duration";
import { waitUntil } from "@aether/system/internal/wait";
import type { Instance, InstanceState, PowerAction } from "../contract/provider.ts";
import { fault } from "./failure.ts";
import { logFatalSignal } from "./fatal-signal.ts";
import { memberRegistryVariable } from "./member-watch.ts";
import { removeRecord, writeRecord, type InstanceRecord } from "./registry.ts";
import { mallocVariables } from "@aether/core/internal/kernel/malloc-variables";
import { errnoOf, makeFolder, writeDurably } from "@aether/system/internal/durable-file";
import {
  awaitEnd,
  findProcess,
  isAlive,
  isMountPointOfAnyProcess,
  signalProcess,
  readStartTime,
  type ProcessId,
} from "@aether/system/internal/process-table";
import { refuseMounts } from "@aether/system/internal/mounts";

export interface LocalFolders {
  readonly registryDir: string;
  readonly nodesDir: string;
}
/** What runs: a Node.js binary, its own options, and the daemon's entry file. */
export interface Daemon {
  readonly node: string;
  readonly nodeOptions: readonly string[];
  readonly entry: string;
}

export interface InstanceOptions extends LocalFolders {
  readonly daemon: Daemon;
  readonly graceMs: number;
  /** Absent for members. */
  readonly agentsJoin?: readonly string[];
  readonly memberRegistryDir?: string;
  readonly beforeDelete?: (dataDir: string) => Promise<void>;
}

/** A log that has grown past this is set aside at the next start; one older log is kept. */
const logBytesMax = 16 * 1024 * 1024;
/** A process that SIGKILL does not end in this time is stuck in the kernel; a person must look. */
const killMs = 10_000;

const folderOf = (options: LocalFolders, name: string): string => join(options.nodesDir, name);
const configOf = (options: InstanceOptions, name: string): string =>
  join(folderOf(options, name), options.agentsJoin === undefined ? "node.json" : "token");
/** The arguments by which its process is found again. */
const flagOf = (options: InstanceOptions, { name }: InstanceRecord): readonly [string, string] =>
  options.agentsJoin === undefined
    ? ["--config", configOf(options, name)]
    : ["--data-dir", join(folderOf(options, name), "data")];
const markOf = (record: InstanceRecord): string => `AETHER_INSTANCE=${record.id}`;

/** Finishes a start that its starter may not have survived: adopts the process if it was spawned, spawns it if not. */
export async function settle(
  options: InstanceOptions,
  record: InstanceRecord,
  userData: string,
): Promise<{ readonly record: InstanceRecord; readonly spawned: boolean }> {
  if (record.power !== "starting") return { record, spawned: false };
  await makeFolder(join(folderOf(options, record.name), "data"), 0o700);
  await writeDurably(configOf(options, record.name), userData, 0o600);
  return start(options, record);
}

async function start(options: InstanceOptions, record: InstanceRecord) {
  const adopted = findProcess(flagOf(options, record), markOf(record));
  const running = adopted ?? (await spawnDaemon(options, record));
  const { node, entry } = options.daemon;
  const started: InstanceRecord = { ...record, power: "on", process: running, program: { node, entry } };
  await writeRecord(options.registryDir, started);
  return { record: started, spawned: adopted === null };
}

export async function powerInstance(options: InstanceOptions, record: InstanceRecord, action: PowerAction): Promise<void> {
  if (record.power === "deleting") {
    const message = `${record.name} is being deleted; finish that with another delete`;
    throw fault({ _tag: "Conflict", kind: "busy", op: `${action} ${record.name}`, message });
  }
  if (action === "start") return turnOn(options, record);
  const off = await turnOff(options, record, action === "stop-hard");
  if (action === "reboot") await turnOn(options, off);
}

async function turnOn(options: InstanceOptions, record: InstanceRecord): Promise<void> {
  if (record.power === "on" && record.process !== null && isAlive(record.process)) return;
  if (record.power === "off" && record.process !== null && !(await awaitEnd(record.process, options.graceMs))) {
    throw tooLate(options, `start ${record.name}`, `process ${record.process.pid} is still ending`);
  }
  const starting: InstanceRecord = { ...record, power: "starting" };
  await writeRecord(options.registryDir, starting);
  await start(options, starting);
}

/** Null when none runs. A start that was never finished may have left a process that no record names. */
export function processOfInstance(options: InstanceOptions, record: InstanceRecord): ProcessId | null {
  const unrecorded = record.power === "starting" ? findProcess(flagOf(options, record), markOf(record)) : null;
  return unrecorded ?? (record.process !== null && isAlive(record.process) ? record.process : null);
}

async function turnOff(options: InstanceOptions, record: InstanceRecord, hard: boolean): Promise<InstanceRecord> {
  const off: InstanceRecord = { ...record, power: "off", process: processOfInstance(options, record) ?? record.process };
  await writeRecord(options.registryDir, off);
  if (off.process === null) return off;
  signalProcess(off.process, hard ? "SIGKILL" : "SIGTERM");
  if (!(await awaitEnd(off.process, hard ? killMs : options.graceMs))) {
    throw tooLate(
      options,
      `stop ${record.name}`,
      `process ${off.process.pid} has not ended after ${hard ? "SIGKILL" : "SIGTERM"}`,
    );
  }
  return off;
}

const tooLate = (options: InstanceOptions, op: string, message: string) =>
  fault({ _tag: "Deadline", waitedFor: millis(options.graceMs), op, message });

/** Ends the process (asking first), then removes folder and record, in this order: the record is what finds the rest again. */
export async function removeInstance(options: InstanceOptions, record: InstanceRecord): Promise<void> {
  await refuseMounts(folderOf(options, record.name));
  const processes = [record.process, findProcess(flagOf(options, record), markOf(record))];
  for (const target of processes) {
    if (target !== null) await end(options, record, target);
  }
  const folder = folderOf(options, record.name);
  const inside = relative(options.nodesDir, folder);
  if (inside === "" || inside.startsWith("..") || isAbsolute(inside)) throw new Error(`${folder} is outside ${options.nodesDir}`);
  await options.beforeDelete?.(join(folder, "data"));
  // A volume that has moved to another node keeps its path here, as a mount of its process (docs/internals/workloads.md).
  if (isMountPointOfAnyProcess(join(folder, "data", "volumes"))) {
    await removeAllBut(folder, "data");
    await removeAllBut(join(folder, "data"), "volumes");
  } else await removeTree(folder);
  await removeRecord(options.registryDir, record.name);
}

const removeTree = (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 3 });

async function removeAllBut(folder: string, kept: string): Promise<void> {
  for (const name of await readdir(folder)) if (name !== kept) await removeTree(join(folder, name));
}

async function end(options: InstanceOptions, record: InstanceRecord, target: ProcessId): Promise<void> {
  signalProcess(target, "SIGTERM");
  if (await awaitEnd(target, options.graceMs)) return;
  signalProcess(target, "SIGKILL");
  if (await awaitEnd(target, killMs)) return;
  throw tooLate(options, `delete ${record.name}`, `process ${target.pid} has not ended after SIGKILL`);
}

/** All that a daemon takes from the environment of whoever starts it: proxies, whom to trust, and where compiled code is kept. */
const passedVariables: readonly string[] = [
  ...["HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY", "NO_PROXY"].flatMap((name) => [name, name.toLowerCase()]),
  ...["SSL_CERT_FILE", "SSL_CERT_DIR", "NODE_EXTRA_CA_CERTS"],
  "NODE_COMPILE_CACHE",
  // For agents, which a member may start.
  "AETHER_VM_NETWORK",
  "AETHER_MIGRATION_PORTS",
  "AETHER_DNS_UPSTREAM",
];

/** Starts the daemon in a new session, so that Ctrl-C in the operator's terminal does not reach it. */
async function spawnDaemon(options: InstanceOptions, record: InstanceRecord): Promise<ProcessId> {
  const folder = folderOf(options, record.name);
  const logFile = join(folder, "aetherd.log");
  const log = await openLog(logFile);
  try {
    const { node, nodeOptions, entry } = options.daemon;
    const { agentsJoin } = options;
    const shared = join(options.nodesDir, "..", "shared");
    if (agentsJoin !== undefined) await mkdir(join(shared, "aether-volumes"), { recursive: true, mode: 0o700 });
    const child = spawn(
      node,
      [...nodeOptions, entry, ...(agentsJoin === undefined ? [] : ["agent"]), ...flagOf(options, record)],
      {
        cwd: folder,
        detached: true,
        stdio: ["ignore", log.fd, log.fd],
        env: {
          ...Object.fromEntries(passedVariables.flatMap((name) => (name in process.env ? [[name, process.env[name]]] : []))),
          ...mallocVariables,
          ...(process.env["NODE_OPTIONS"]?.includes("--enable-source-maps") && { NODE_OPTIONS: "--enable-source-maps" }),
          PATH: process.env["PATH"] ?? "/usr/bin:/bin",
          HOME: process.env["HOME"] ?? folder,
          AETHER_INSTANCE: record.id,
          ...(agentsJoin && {
            AETHER_JOIN: agentsJoin.join(","),
            AETHER_TOKEN_FILE: configOf(options, record.name),
            AETHER_NODE_NAME: record.name,
            [memberRegistryVariable]: options.memberRegistryDir,
            AETHER_SHARED: shared,
          }),
        },
      },
    );
    const pid = await spawned(child, record.name);
    logFatalSignal(child, record.name, logFile);
    child.unref();
    // If the process has exited already, "ended" stands for its start time and matches no live process. Its log has the reason.
    return { pid, start: readStartTime(pid) ?? "ended" };
  } finally {
    await log.close();
  }
}

function spawned(child: ChildProcess, name: string): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once("error", (error) => {
      const message = `cannot start ${child.spawnfile}: ${error.message}`;
      reject(fault({ _tag: "Transient", maybeApplied: false, op: `start ${name}`, code: errnoOf(error) ?? "spawn", message }));
    });
    child.once("spawn", () => {
      if (child.pid === undefined) throw new Error("a spawned process has a pid");
      resolve(child.pid);
    });
  });
}

async function openLog(path: string) {
  const size = await stat(path).then(
    (file) => file.size,
    () => 0,
  );
  if (size > logBytesMax) await rename(path, `${path}.1`);
  return open(path, "a", 0o600);
}

/** A Deadline names the state it was found in last. */
export async function awaitInstance(
  poll: () => Promise<Instance>,
  want: readonly InstanceState[],
  withinMs: number,
): Promise<Instance> {
  const instance = await waitUntil(poll, withinMs, { isDone: ({ state }) => want.includes(state) });
  if (want.includes(instance.state)) return instance;
  const message = `${instance.name} is ${instance.rawState} after ${withinMs} ms, wanted ${want.join(" or ")}`;
  throw fault({ _tag: "Deadline", waitedFor: millis(withinMs), op: `await ${instance.name}`, message });
}
