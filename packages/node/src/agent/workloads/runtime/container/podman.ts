/** Command lines of podman, after podman-run(1) of version 4.3. */
import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { isIPv6 } from "node:net";
import { isPackedFolder } from "@aether/core/internal/workloads/spec/archives";
import { isReader } from "@aether/core/internal/workloads/spec/storage";
import { join } from "node:path";
import type { Limits } from "../cgroups.ts";
import { startCommand } from "../init.ts";
import { runPath } from "../launcher.ts";
import { fillCommand } from "../references.ts";
import type { Inputs, Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import { assetPath } from "./assets.ts";

export const podman = (...words: readonly string[]): Promise<string> => runTool("podman", words);

/** The name includes a hash of the folder, because agents on one computer share podman. */
export const containerName = ({ id, folder }: Pick<Task, "id" | "folder">): string =>
  `aether-${id}-${hash("sha256", folder).slice(0, 6)}`;

/** Holds the pid of the container's first process. It is in memory, so that the deadman can read it without the data disk. */
export const pidFile = (task: Pick<Task, "folder">): string => join(runPath(task), "container.pid");

/** Output, health checks, proxies and images are the agent's business. */
export const commonOptions = ["--replace", "--log-driver=none", "--no-healthcheck", "--http-proxy=false", "--sdnotify=ignore"];

/** `split` puts the container below the task's cgroup, which outlives it and counts its OOM kills. podman itself is outside the limits. */
export function limitOptions(limits: Limits | null): readonly string[] {
  if (limits === null) return ["--cgroups=disabled"];
  const { cpuMillis, memoryBytes } = limits;
  return [
    "--cgroups=split",
    "--pids-limit=8192",
    "--cgroup-conf=memory.oom.group=1",
    ...(cpuMillis === 0 ? [] : [`--cpus=${Math.max(10, cpuMillis) / 1_000}`]),
    ...(memoryBytes === 0 ? [] : [`--memory=${memoryBytes}`, `--memory-swap=${memoryBytes}`]),
  ];
}

export function taskOptions(task: Task, { files }: Inputs): readonly string[] {
  const { user, ports, volumes, mounts } = task.template;
  const command = startCommand(task);
  const host = isIPv6(task.host) ? `[${task.host}]` : task.host;
  return [
    "--pull=never",
    `--hostname=${task.workload}-${task.slot}`,
    ...(command.length === 0 ? [] : [`--entrypoint=${JSON.stringify(command)}`]),
    ...(user === undefined ? [] : [`--user=${user}`]),
    ...(task.resolver?.nameservers ?? []).map((server) => `--dns=${server}`),
    ...Object.entries(task.hosts ?? {}).map(([name, address]) => `--add-host=${name}:${address}`),
    ...ports.map(({ name, to, protocol }) => {
      const port = task.ports[name];
      return `--publish=${host}:${port}:${to ?? port}/${protocol === "udp" ? "udp" : "tcp"}`;
    }),
    ...files.map(({ source, path }) => bind(source, path, "ro=true", "relabel=private", "U=true")),
    ...volumes.map((volume) => {
      const { path: source = "", isOwned } = task.volumes[volume.name] ?? {};
      // A reader must not take the writer's SELinux label away, and NFS has one label for all.
      const label = isReader(volume) || volume.driver === "nfs" ? [] : ["relabel=private"];
      // `U=true` gives an empty volume to the image's user. Once it holds data, the container has chosen the owners.
      const owner = (isOwned ?? !isEmpty(source)) ? [] : ["U=true"];
      return bind(source, volume.path, ...label, ...owner, ...(volume.readOnly ? ["ro=true"] : []));
    }),
    ...mounts.map(({ source, path, readOnly }) => bind(source, path, `ro=${readOnly}`)),
    ...containerOptions(task),
  ];
}

/** What follows the image. */
export const taskArguments = (task: Task): readonly string[] => fillCommand(task, task.template.container?.args ?? []);

function containerOptions(task: Task): readonly string[] {
  const { container = {}, resources } = task.template;
  const { workingDir, readOnlyRoot, dropCapabilities = [], capabilities = [], sysctls = {} } = container;
  const { devices = [], tmpfs = [], assets = [] } = container;
  return [
    ...(workingDir === undefined ? [] : [`--workdir=${workingDir}`]),
    ...(readOnlyRoot ? ["--read-only"] : []),
    ...dropCapabilities.map((name) => `--cap-drop=${name}`),
    ...capabilities.map((name) => `--cap-add=${name}`),
    ...Object.entries(sysctls).map(([name, value]) => `--sysctl=${name}=${value}`),
    ...devices.map(({ source, path, readOnly }) => `--device=${source}:${path}:${readOnly ? "r" : "rw"}`),
    // podman would fill it with what the image has there, and give it that folder's mode.
    ...tmpfs.map(({ path, sizeBytes = resources.memoryBytes }) =>
      ["--mount=type=tmpfs", csvField(`target=${path}`), `tmpfs-size=${sizeBytes}`, "tmpfs-mode=1777", "notmpcopyup"].join(","),
    ),
    // Everybody may read an unpacked folder. A single file has its own mode, so it belongs to the image's user, as `files` do.
    ...assets.map(({ file, path }, at) =>
      bind(assetPath(task, at), path, "ro=true", "relabel=private", ...(isPackedFolder(file.name) ? [] : ["U=true"])),
    ),
  ];
}

/** An agent without root cannot read a folder that the container's user owns already. */
function isEmpty(folder: string): boolean {
  try {
    return readdirSync(folder).length === 0;
  } catch {
    return false;
  }
}

/** podman reads the value of `--mount` as one line of CSV. */
const csvField = (field: string): string => `"${field.replaceAll('"', '""')}"`;

function bind(source: string, path: string, ...options: readonly string[]): string {
  const places = [`source=${source}`, `target=${path.startsWith("/") ? "" : "/"}${path}`];
  return ["--mount=type=bind", ...places.map(csvField), ...options].join(",");
}
