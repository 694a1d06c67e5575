/**
 * The holder of a container's interface in the private network. Docker cannot start a container in a namespace that the agent has made, but
 * in that of another container. So a sleeping one starts without a network, gets the interface, and shares it, with its hosts and resolv.conf.
 */
import { Readable } from "node:stream";
import { hostNameOf, listHostEntries, listNameservers } from "../../own-interface.ts";
import type { Task } from "../../runtime.ts";
import { containerName } from "../podman.ts";
import { findSystemProgram, listSystemFolders } from "../system-programs.ts";
import { docker, expectSuccess, ifStatus, inspect } from "./api.ts";

/** It has no files. The holder runs the node's own `sleep`, so that nothing needs a registry. */
const image = "localhost/aether-holder";
/** A tar archive ends with two blocks of zeros. */
const emptyArchiveBytes = 1_024;

let importing: Promise<string> | undefined;

export const holderName = (task: Task): string => `${containerName(task)}-network`;

/** Resolves with the image's id. */
export const ensureHolderImage = (): Promise<string> => (importing ??= importImage().finally(() => (importing = undefined)));

export async function createHolder(task: Task): Promise<void> {
  await ensureHolderImage();
  await docker("POST", `/containers/create?name=${holderName(task)}`, { json: buildConfig(task) });
}

/** Resolves with the pid of its process. */
export async function startHolder(task: Task): Promise<number> {
  await docker("POST", `/containers/${holderName(task)}/start`);
  const { State } = await inspect<{ readonly State: { readonly Pid: number } }>(`/containers/${holderName(task)}/json`);
  if (State.Pid === 0) throw new Error(`the container that holds its network has ended; see: docker inspect ${holderName(task)}`);
  return State.Pid;
}

export async function removeHolder(task: Task): Promise<void> {
  await docker("DELETE", `/containers/${holderName(task)}?force=1`).catch(ifStatus(404));
}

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
    ExtraHosts: listHostEntries(task),
    RestartPolicy: { Name: "no" },
    LogConfig: { Type: "none" },
    Init: false,
    CapDrop: ["ALL"],
    Mounts: listSystemFolders().map((path) => ({ Type: "bind", Source: path, Target: path, ReadOnly: true })),
  },
});
