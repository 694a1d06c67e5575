/** The body of Docker's ContainerCreate. It gives a container what podman.ts gives it. */
import { hostname } from "node:os";
import { usualCapabilities } from "@aether/core/internal/identity/admin/host-access";
import { portKey } from "@aether/core/internal/workloads/spec/needs";
import { chooseStopSignal } from "@aether/core/internal/workloads/spec/image-signal";
import { startCommand } from "../../init.ts";
import { listAllUlimits, listDefaultCapabilities } from "../defaults.ts";
import { isLentShell } from "./lent-shell.ts";
import type { Inputs, Task } from "../../runtime.ts";
import type { Bind } from "../binds.ts";
import { pidsMax, type Image, type ImageConfig } from "../engine.ts";
import { checkVariable, hasSecretVariables, isSecret } from "../environment.ts";
import { natName } from "../networks.ts";
import { containerName, taskArguments } from "../podman.ts";
import { withSecrets } from "./secrets.ts";
import { hasOwnInterface, hostNameOf, listHostEntries, listNameservers } from "../../own-interface.ts";
import { holderName } from "./holder.ts";
import { limitsOf } from "@aether/core/internal/workloads/spec/limits";
import { precedenceOf, tmpfsBytesOf } from "../../contention.ts";

interface Parts {
  readonly image: Image;
  readonly binds: readonly Bind[];
  readonly cgroupParent: string;
}

const periodUs = 100_000;
/** Docker refuses less. */
const memoryBytesMin = 6 * 2 ** 20;
/** What podman leaves writable in a read-only container. */
const scratchFolders = ["/tmp", "/var/tmp", "/run"];

export function listPlainVariables(task: Task, { environment }: Inputs): readonly string[] {
  for (const [name, value] of Object.entries(environment)) checkVariable(name, value);
  return Object.entries(environment).flatMap(([name, value]) => (isSecret(task, name) ? [] : `${name}=${value}`));
}

export function buildConfig(task: Task, inputs: Inputs, parts: Parts): object {
  const { user = "", stop, container = {} } = task.template;
  const network = hasOwnInterface(task)
    ? { config: {}, host: { NetworkMode: `container:${holderName(task)}` } }
    : buildNetwork(task);
  const command = findCommand(task, inputs, parts.image.config);
  return {
    Image: `sha256:${parts.image.id}`,
    ...network.config,
    User: user,
    WorkingDir: container.workingDir ?? "",
    Env: listPlainVariables(task, inputs),
    Entrypoint: hasSecretVariables(task) ? withSecrets(command, parts.binds.some(isLentShell)) : command,
    Healthcheck: { Test: ["NONE"] },
    // For a daemon that stops.
    StopSignal: chooseStopSignal(task.template, parts.image.config.StopSignal),
    StopTimeout: Math.ceil(stop.graceMs / 1_000),
    AttachStdout: true,
    AttachStderr: true,
    HostConfig: {
      ...network.host,
      // The daemon's own defaults for these can be others. It must never start a container by itself.
      RestartPolicy: { Name: "no" },
      LogConfig: { Type: "none" },
      Init: false,
      IpcMode: "private",
      CgroupnsMode: "private",
      CgroupParent: parts.cgroupParent,
      ...buildLimits(task),
      ...buildPrivileges(task),
      ...buildMounts(task, parts.binds),
    },
  };
}

/** For a container in Docker's own network. Docker refuses all of this for one that shares a holder's. */
function buildNetwork(task: Task): { readonly config: object; readonly host: object } {
  if (task.isOffline) return { config: {}, host: { NetworkMode: "none" } };
  if (task.networkOwner !== undefined)
    return { config: {}, host: { NetworkMode: `container:${containerName(task.networkOwner)}` } };
  const names = { Dns: listNameservers(task), ExtraHosts: listHostEntries(task) };
  if (task.template.container?.hostNetwork === true) {
    // With further names Docker does not copy the node's /etc/hosts, where a program finds its own host name.
    const ExtraHosts = names.ExtraHosts.length === 0 ? [] : [...names.ExtraHosts, `${hostname()}:${task.host}`];
    return { config: {}, host: { NetworkMode: "host", ...names, ExtraHosts } };
  }
  const published = task.template.ports.flatMap(({ name, to, through, protocol }) => {
    const first = task.ports[name] ?? 0;
    return Array.from({ length: (through ?? first) - first + 1 }, (_, offset) => ({
      key: portKey((to ?? first) + offset, protocol),
      HostIp: task.host,
      HostPort: String(first + offset),
    }));
  });
  return {
    config: {
      Hostname: hostNameOf(task),
      ExposedPorts: Object.fromEntries(published.map(({ key }) => [key, {}])),
    },
    host: {
      NetworkMode: natName(task.tenant),
      PortBindings: Object.groupBy(published, ({ key }) => key),
      ...names,
    },
  };
}

function findCommand(task: Task, inputs: Inputs, { Entrypoint, Cmd }: ImageConfig): readonly string[] {
  const own = startCommand(task, inputs);
  const args = taskArguments(task, inputs);
  const command = own.length > 0 ? own : [...(Entrypoint ?? []), ...(args.length > 0 ? args : (Cmd ?? []))];
  if (command.length === 0) throw new Error("the image has neither ENTRYPOINT nor CMD; give the workload a command");
  return command;
}

function buildLimits({ template }: Task): object {
  const { cpuMillis, memoryBytes } = limitsOf(template);
  const memory = memoryBytes === 0 ? 0 : Math.max(memoryBytesMin, memoryBytes);
  const quotaUs = Math.round((Math.max(10, cpuMillis) * periodUs) / 1_000);
  return {
    Memory: memory,
    MemorySwap: memory,
    ...(cpuMillis > 0 && { CpuPeriod: periodUs, CpuQuota: quotaUs }),
    PidsLimit: pidsMax,
    // With containerd 2 a container would get only 1,024 open files.
    Ulimits: listAllUlimits(template, ["nofile"]).map(({ name, soft, hard }) => ({ Name: name, Soft: soft, Hard: hard })),
    OomScoreAdj: precedenceOf(template).oomScore,
  };
}

/** Docker's own default has NET_RAW, MKNOD and AUDIT_WRITE too, for which a tenant needs a grant. */
function buildPrivileges(task: Task): object {
  const { template } = task;
  const { capabilities = [], dropCapabilities: dropped = [], sysctls = {}, devices = [] } = template.container ?? {};
  const kept = dropped.includes("ALL") ? [] : [...usualCapabilities, "SYS_CHROOT"].filter((name) => !dropped.includes(name));
  return {
    ...(template.container?.privileged === true && { Privileged: true }),
    ...(template.container?.noNewPrivileges === true && { SecurityOpt: ["no-new-privileges"] }),
    CapDrop: ["ALL"],
    CapAdd: [...new Set([...kept, ...capabilities, ...listDefaultCapabilities(task)])],
    Sysctls: sysctls,
    GroupAdd: template.container?.groups ?? [],
    DeviceRequests: (template.container?.cdiDevices ?? []).map((name) => ({ Driver: "cdi", DeviceIDs: [name] })),
    Devices: devices.map(({ source, path, readOnly }) => ({
      PathOnHost: source,
      PathInContainer: path,
      CgroupPermissions: readOnly ? "r" : "rw",
    })),
  };
}

function buildMounts({ template }: Task, binds: readonly Bind[]): object {
  const { readOnlyRoot = false, tmpfs = [] } = template.container ?? {};
  const scratch = readOnlyRoot ? scratchFolders.filter((path) => !binds.some((bind) => bind.path === path)) : [];
  const inMemory: typeof tmpfs = [...scratch.map((path) => ({ path })), ...tmpfs];
  return {
    ReadonlyRootfs: readOnlyRoot,
    Mounts: binds.map(({ source, path, isReadOnly }) => ({ Type: "bind", Source: source, Target: path, ReadOnly: isReadOnly })),
    // Docker's default is noexec.
    Tmpfs: Object.fromEntries(
      inMemory.map(({ path, sizeBytes = tmpfsBytesOf(template), readOnly }) => [
        path,
        `exec,mode=1777,size=${sizeBytes}${readOnly ? ",ro" : ""}`,
      ]),
    ),
  };
}
