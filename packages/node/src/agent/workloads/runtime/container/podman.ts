/** Command lines of podman, after podman-run(1) of version 4.3. */
import { hash } from "node:crypto";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import type { Limits } from "../cgroups.ts";
import { listAllUlimits, listDefaultSysctls } from "./defaults.ts";
import { startCommand } from "../init.ts";
import { runPath } from "../launcher.ts";
import { fillCommand } from "../references.ts";
import type { Inputs, Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import { listBinds, type Bind } from "./binds.ts";
import { pidsMax } from "./engine.ts";
import { hasOwnInterface, hostNameOf, listHostEntries, listNameservers } from "../own-interface.ts";
import { precedenceOf, tmpfsBytesOf, usualOomScore } from "../contention.ts";

export const podman = (...words: readonly string[]): Promise<string> => runTool("podman", words);

/** The name includes a hash of the folder, because agents on one computer share the engine. */
export const containerName = ({ id, folder }: Pick<Task, "id" | "folder">): string =>
  `aether-${id}-${hash("sha256", folder).slice(0, 6)}`;

/** Holds the pid of the container's first process. It is in memory, so that the deadman can read it without the data disk. */
export const pidFile = (task: Pick<Task, "folder">): string => join(runPath(task), "container.pid");

/** Output, health checks, proxies and images are the agent's business. */
export const commonOptions = ["--replace", "--log-driver=none", "--no-healthcheck", "--http-proxy=false", "--sdnotify=ignore"];

/** `split` puts the container below the task's cgroup, which outlives it and counts its OOM kills. podman itself is outside the limits. */
export function limitOptions(limits: Limits | null, hasMemoryController = true): readonly string[] {
  if (limits === null) return ["--cgroups=disabled"];
  const { cpuMillis, memoryBytes } = limits;
  return [
    "--cgroups=split",
    `--pids-limit=${pidsMax}`,
    ...(hasMemoryController ? ["--cgroup-conf=memory.oom.group=1"] : []),
    ...(cpuMillis === 0 ? [] : [`--cpus=${Math.max(10, cpuMillis) / 1_000}`]),
    ...(memoryBytes === 0 || !hasMemoryController ? [] : [`--memory=${memoryBytes}`, `--memory-swap=${memoryBytes}`]),
  ];
}

export function taskOptions(task: Task, inputs: Inputs): readonly string[] {
  const { user, ports } = task.template;
  const command = startCommand(task, inputs);
  const host = isIPv6(task.host) ? `[${task.host}]` : task.host;
  const isOnHost = task.template.container?.hostNetwork === true;
  const { oomScore } = precedenceOf(task.template);
  return [
    "--pull=never",
    ...(isOnHost || task.networkOwner !== undefined ? [] : [`--hostname=${hostNameOf(task)}`]),
    ...(oomScore === usualOomScore ? [] : [`--oom-score-adj=${oomScore}`]),
    ...(command.length === 0 ? [] : [`--entrypoint=${JSON.stringify(command)}`]),
    ...(user === undefined ? [] : [`--user=${user}`]),
    ...listNameservers(task).map((server) => `--dns=${server}`),
    ...listHostEntries(task).map((entry) => `--add-host=${entry}`),
    ...(hasOwnInterface(task) || isOnHost ? [] : ports).map(({ name, to, through, protocol }) => {
      const port = through === undefined ? task.ports[name] : `${task.ports[name]}-${through}`;
      return `--publish=${host}:${port}:${through === undefined ? (to ?? port) : port}/${protocol === "udp" ? "udp" : "tcp"}`;
    }),
    ...containerOptions(task),
    ...listBinds(task, inputs).map(bindOption),
  ];
}

/** What follows the image. */
export const taskArguments = (task: Task, inputs: Inputs): readonly string[] =>
  fillCommand(task, task.template.container?.args ?? [], inputs);

function containerOptions(task: Task): readonly string[] {
  const { container = {} } = task.template;
  const { workingDir, readOnlyRoot, dropCapabilities = [], capabilities = [], sysctls = {} } = container;
  const { devices = [], tmpfs = [] } = container;
  return [
    ...(workingDir === undefined ? [] : [`--workdir=${workingDir}`]),
    ...(readOnlyRoot ? ["--read-only"] : []),
    ...(container.privileged ? ["--privileged"] : []),
    ...(container.noNewPrivileges ? ["--security-opt=no-new-privileges"] : []),
    // SELinux keeps a container from the engine's socket.
    ...(container.engineSocket === undefined ? [] : ["--security-opt=label=disable"]),
    ...dropCapabilities.map((name) => `--cap-drop=${name}`),
    ...capabilities.map((name) => `--cap-add=${name}`),
    ...Object.entries({ ...listDefaultSysctls(task), ...sysctls }).map(([name, value]) => `--sysctl=${name}=${value}`),
    ...devices.map(({ source, path, readOnly }) => `--device=${source}:${path}:${readOnly ? "r" : "rw"}`),
    ...(container.cdiDevices ?? []).map((name) => `--device=${name}`),
    ...(container.groups ?? []).map((name) => `--group-add=${name}`),
    // Once podman 4 is given any limit, it no longer fits its default for processes to the node.
    ...listAllUlimits(task.template, ["nofile", "nproc"]).map(({ name, soft, hard }) => `--ulimit=${name}=${soft}:${hard}`),
    // podman would fill it with what the image has there, and give it that folder's mode.
    ...tmpfs.map(({ path, sizeBytes = tmpfsBytesOf(task.template), readOnly }) => {
      const options = `tmpfs-size=${sizeBytes},tmpfs-mode=1777,notmpcopyup${readOnly ? ",ro" : ""}`;
      return `--mount=type=tmpfs,${csvField(`target=${path}`)},${options}`;
    }),
  ];
}

/** podman reads the value of `--mount` as one line of CSV. */
export const csvField = (field: string): string => `"${field.replaceAll('"', '""')}"`;

export function bindOption({ source, path, isReadOnly, isPrivate, isCommon, isGiven }: Bind): string {
  const options = [
    isReadOnly ? "ro=true" : [],
    isPrivate ? "relabel=private" : [],
    isCommon === true ? "relabel=shared" : [],
    isGiven ? "U=true" : [],
  ];
  return ["--mount=type=bind", csvField(`source=${source}`), csvField(`target=${path}`), ...options.flat()].join(",");
}

/** podman puts the container's id before the cause of a failed start. The id means nothing to the user. */
export const withoutContainerId = (error: string): string => error.replace(/unable to start container "?[0-9a-f]{64}"?: /, "");
