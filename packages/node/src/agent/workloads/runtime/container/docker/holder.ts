/**
 * The holder of a container's interface in the private network. Docker cannot start a container in a namespace that the agent has made, but
 * in that of another container. So a sleeping one starts without a network, gets the interface, and shares it, with its hosts and resolv.conf.
 *
 * A holder takes longer to start than the container. So while an instance stops for an update, a spare holder starts for its successor.
 */
import { appendFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { isDeepStrictEqual } from "node:util";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { hostNameOf, listHostEntries, listNameservers } from "../../own-interface.ts";
import type { Task } from "../../runtime.ts";
import { containerName } from "../podman.ts";
import { findSystemProgram, listSystemFolders } from "../system-programs.ts";
import { docker, expectSuccess, ifStatus, inspect } from "./api.ts";

interface Holder {
  readonly State: { readonly Pid: number };
  readonly HostsPath: string;
}

interface Spare {
  readonly config: object;
  readonly isStarted: Promise<boolean>;
  readonly expiry: NodeJS.Timeout;
}

/** It has no files. The holder runs the node's own `sleep`, so that nothing needs a registry. */
const image = "localhost/aether-holder";
/** A tar archive ends with two blocks of zeros. */
const emptyArchiveBytes = 1_024;
/** A successor that has not come by then may never come. */
const spareMs = 60_000;

let importing: Promise<string> | undefined;
/** By their containers' names. */
const spares = new Map<string, Spare>();

export const holderName = (task: Task): string => `${containerName(task)}-network`;

const spareName = ({ workload, slot, folder }: Task): string => spareNameIn(dirname(folder), `${workload}.${slot}`);

/** The digest of the tasks' folder tells it from the spare of another agent with the same daemon. */
const spareNameIn = (tasksFolder: string, instance: string): string =>
  `${containerName({ id: instance, folder: tasksFolder })}-network`;

/** Resolves with the image's id. */
export const ensureHolderImage = (): Promise<string> => (importing ??= importImage().finally(() => (importing = undefined)));

export async function createHolder(task: Task): Promise<void> {
  if (!(await takeSpare(task))) await create(holderName(task), buildConfig(task));
}

/** Resolves with the pid of its process. */
export async function startHolder(task: Task): Promise<number> {
  // 304: it was a spare, and runs already.
  await docker("POST", `/containers/${holderName(task)}/start`).catch(ifStatus(304));
  const { State, HostsPath } = await inspect<Holder>(`/containers/${holderName(task)}/json`);
  if (State.Pid === 0) throw new Error(`the container that holds its network has ended; see: docker inspect ${holderName(task)}`);
  // The agent writes these itself, because a spare is made before the task has its address.
  const lines = listHostEntries(task).map((entry) => entry.replace(/^([^:]+):(.+)$/, "$2\t$1\n"));
  await appendFile(HostsPath, lines.join(""));
  return State.Pid;
}

export async function removeHolder(task: Task): Promise<void> {
  await remove(holderName(task));
  // An earlier agent may have left one.
  if (!spares.has(spareName(task))) await remove(spareName(task));
}

/** For the next placement of the task's instance. A failure only means that this gets a holder in the usual way. */
export function startSpareHolder(task: Task): void {
  const name = spareName(task);
  if (spares.has(name)) return;
  const config = buildConfig(task);
  const start = async (): Promise<void> => {
    await create(name, config);
    await docker("POST", `/containers/${name}/start`);
  };
  const isStarted = succeeds(start());
  const expire = (): void => {
    spares.delete(name);
    void isStarted.then(() => succeeds(remove(name)));
  };
  spares.set(name, { config, isStarted, expiry: setTimeout(expire, spareMs).unref() });
}

/** A spare's expiry ends with the agent that has started it. This removes those that no successor is expected for. */
export async function removeLeftSpares(dataDir: string): Promise<void> {
  const filters = encodeURIComponent(JSON.stringify({ name: ["-network$"] }));
  const holders = await inspect<readonly { readonly Names: readonly string[] }[]>(`/containers/json?all=1&filters=${filters}`);
  for (const { Names } of holders) {
    const [, name = "", instance = ""] = /^\/(aether-(.+)-\w+-network)$/.exec(Names[0] ?? "") ?? [];
    if (name === spareNameIn(join(dataDir, "tasks"), instance) && !spares.has(name)) await remove(name);
  }
}

/** For a node that leaves, to which no successor comes. */
export async function removeAllSpares(dataDir: string): Promise<void> {
  await Promise.all(spares.values().map(({ isStarted }) => isStarted));
  spares.clear();
  await removeLeftSpares(dataDir);
}

/** Whether a spare has become the task's holder. One with another host name or other DNS servers is removed. */
async function takeSpare(task: Task): Promise<boolean> {
  const name = spareName(task);
  const spare = spares.get(name);
  if (spare === undefined) return false;
  clearTimeout(spare.expiry);
  const fits = (await spare.isStarted) && isDeepStrictEqual(spare.config, buildConfig(task));
  const isTaken = fits && (await succeeds(docker("POST", `/containers/${name}/rename?name=${holderName(task)}`)));
  // Until now the entry has kept the predecessor's removal from deleting the spare.
  spares.delete(name);
  if (!isTaken) await remove(name);
  return isTaken;
}

async function create(name: string, json: object): Promise<void> {
  await ensureHolderImage();
  await docker("POST", `/containers/create?name=${name}`, { json });
}

const remove = (name: string) => docker("DELETE", `/containers/${name}?force=1`).catch(ifStatus(404));

/** Docker refuses while another agent's holder has it. */
export async function removeHolderImage(): Promise<void> {
  await docker("DELETE", `/images/${image}`).catch(ifStatus(404));
}

/** It asks each time, because `docker image prune` removes an image that is idle. */
async function importImage(): Promise<string> {
  const readId = async () => (await inspect<{ readonly Id: string }>(`/images/${image}/json`)).Id.replace("sha256:", "");
  const known = await readId().catch(ifStatus(404));
  if (known !== null) return known;
  const tar = Readable.from([Buffer.alloc(emptyArchiveBytes)]);
  expectSuccess(await docker("POST", `/images/create?fromSrc=-&repo=${image}&tag=latest`, { tar }));
  return readId();
}

const buildConfig = (task: Task): object => ({
  Image: image,
  Hostname: hostNameOf(task),
  User: "65534:65534",
  Entrypoint: [findSystemProgram("sleep"), "infinity"],
  // The first process of a container ignores other signals, and would hold up a daemon that stops.
  StopSignal: "SIGKILL",
  HostConfig: {
    NetworkMode: "none",
    Dns: listNameservers(task),
    RestartPolicy: { Name: "no" },
    LogConfig: { Type: "none" },
    Init: false,
    CapDrop: ["ALL"],
    Mounts: listSystemFolders().map((path) => ({ Type: "bind", Source: path, Target: path, ReadOnly: true })),
  },
});
