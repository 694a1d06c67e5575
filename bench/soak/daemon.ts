/** Reads what a daemon of a local cluster holds. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import type { HeapSpaceInfo } from "node:v8";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { heldPortsFile } from "@aether/node/internal/agent/folder";
import { measureFolders } from "@aether/node/internal/agent/workloads/bid/meter";
import { removedFolderName } from "@aether/node/internal/agent/workloads/logs/kept-logs";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { waitFor } from "../../packages/cli/src/base/terminal/wait.ts";
import { inspect, type Inspector } from "../inspector.ts";
import { ask, type ClientFiles } from "../member-http.ts";
import type { Sample } from "./verdict.ts";

export interface Daemon {
  readonly name: string;
  readonly pid: number;
  /** Holds its log and its data folder. */
  readonly folder: string;
  /** Null for an agent. */
  readonly api: { readonly address: string; readonly tls: ClientFiles } | null;
}

const defaultInspectorPort = 9_229;

/** SIGUSR1 opens Node's inspector at one fixed port. The daemon then moves it to another, so that the next daemon can do the same. */
export async function openInspector(daemon: Daemon): Promise<Inspector> {
  process.kill(daemon.pid, "SIGUSR1");
  const first = await connect(daemon, defaultInspectorPort);
  const port = await freePort();
  await first.evaluate(`void setTimeout(() => {
    const inspector = process.getBuiltinModule("inspector");
    inspector.close();
    inspector.open(${port}, "127.0.0.1");
  }, 200)`);
  first.close();
  return connect(daemon, port);
}

/** The daemon's log shows that the port is its own, and not another program's. */
async function connect({ name, folder }: Daemon, port: number): Promise<Inspector> {
  await waitFor({ what: `the inspector of ${name} listens`, withinMs: 20_000 }, async () => {
    const listens = readFileSync(join(folder, "aetherd.log"), "utf8").includes(`listening on ws://127.0.0.1:${port}/`);
    return listens ? { ready: null } : { waiting: `port ${port} may be taken` };
  });
  return inspect(port, "aetherd.js");
}

export async function sampleDaemon({ pid, folder, api }: Daemon, inspector: Inspector): Promise<Sample> {
  const sizes = await measureFolders(readdirSync(join(folder, "data")).map((name) => join(folder, "data", name)));
  const children = namesIn("/proc", /^\d+$/).filter((other) => textIn(`/proc/${other}/status`).includes(`\nPPid:\t${pid}\n`));
  const heldPorts = countHeldPorts(folder);
  return {
    heap: Math.round((await measureLiveData(inspector)) / 1_024),
    // An agent keeps a socket for each held port.
    "open files": readdirSync(`/proc/${pid}/fd`).length - heldPorts,
    ...(api === null && { "held ports": heldPorts, "minutes of the oldest removed log": measureOldestLog(folder) }),
    "child processes": children.length,
    ...(api !== null && (await countHistories(api.address, api.tls))),
    ...Object.fromEntries(Array.from(sizes, ([path, bytes]) => [relative(folder, path), bytes / 1_024])),
  };
}

/** Leaves out the spaces of compiled code: V8 goes on compiling for hours, as seldom used functions become hot. */
async function measureLiveData(inspector: Inspector): Promise<number> {
  await inspector.heapBytes();
  const spaces = (await inspector.evaluate('process.getBuiltinModule("v8").getHeapSpaceStatistics()')) as HeapSpaceInfo[];
  const ofData = spaces.filter((space) => !/code|trusted/.test(space.space_name));
  return ofData.reduce((sum, space) => sum + space.space_used_size, 0);
}

function countHeldPorts(folder: string): number {
  const text = textIn(join(folder, "data", heldPortsFile));
  return text === "" ? 0 : (JSON.parse(text) as { content: unknown[] }).content.length;
}

/** In minutes. A log's folder changes when its instance is removed, so none is older than the retention allows. */
function measureOldestLog(folder: string): number {
  const logs = join(folder, "data", removedFolderName);
  const changes = namesIn(logs, /./).flatMap((name) => statSync(join(logs, name), { throwIfNoEntry: false })?.ctimeMs ?? []);
  const now = Date.now();
  return Math.floor((now - Math.min(now, ...changes)) / 60_000);
}

async function countHistories(address: string, tls: ClientFiles): Promise<Sample> {
  const read = async (path: string): Promise<unknown> => {
    const answer = await ask(address, tls, "GET", path);
    if (answer?.status !== 200) throw new Error(`the member at ${address} does not answer ${path}`);
    return answer.body;
  };
  const { first, last } = (await read("/v1/member")) as { first: number; last: number };
  const { backups } = (await read("/v1/backups")) as { backups: unknown[] };
  return { "log entries": last - first + 1, backups: backups.length };
}
