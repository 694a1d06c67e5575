/**
 * Docker Engine. The container is a child of the daemon, so nothing that ends it goes through the daemon: it lies in a cgroup of the agent's,
 * which the launcher kills when the attached command has ended, and the deadman when the lease has.
 */
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { lacksMemoryController, lackOfUnified, pidsIn } from "../../cgroups.ts";
import { hasLentShell, lacksShell, listShellBinds } from "./lent-shell.ts";
import { lastLogLines, type Launcher } from "../../launcher.ts";
import { processOf } from "../../processes.ts";
import type { Inputs, Observation, Task } from "../../runtime.ts";
import { failureMessage, runTool, toolEnvironment } from "../../tool.ts";
import { listBinds, type Bind } from "../binds.ts";
import { startMsMax, type Engine, type Image, type Origin } from "../engine.ts";
import { hasSecretVariables } from "../environment.ts";
import { expectIpv4, natName } from "../networks.ts";
import { containerName } from "../podman.ts";
import { docker, dockerCommand, inspect } from "./api.ts";
import { attachCommand } from "./attach.ts";
import { endWholeAtOom, findFirstProcess, hasEmptied, makeCgroup, removeSlice } from "./cgroup.ts";
import { buildConfig, listPlainVariables } from "./config.ts";
import { dockerImages } from "./images.ts";
import { readSubnets } from "./networks.ts";
import { giveToUser } from "./owner.ts";
import { renderSecrets, secretsPath, withSecrets } from "./secrets.ts";
import { hasOwnInterface } from "../../own-interface.ts";
import { createHolder, removeHolder, removeLeftSpares, startHolder, startSpareHolder } from "./holder.ts";
import { requireVlan } from "../../vlan.ts";
import { bindEngineSocket } from "../engine-socket.ts";
import { limitsOf } from "@aether/core/internal/workloads/spec/limits";
import { textIn } from "@aether/system/internal/read-or-empty";
import { takeKeptFiles } from "../kept-container.ts";
import { dockerContainers } from "./containers.ts";

interface Daemon {
  readonly CgroupDriver: string;
  readonly CgroupVersion: string;
  readonly DockerRootDir?: string;
  readonly SecurityOptions: readonly string[] | null;
}

interface Container {
  readonly State: { readonly Status: string; readonly Pid: number; readonly Error: string };
  readonly HostsPath: string;
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> | null };
  readonly Mounts: readonly { readonly Type: string; readonly Source: string }[];
}

/** Under each of these a container could not use the files and volumes that it is given. */
const unsupportedModes = {
  rootless: "rootless Docker",
  userns: "Docker with userns-remap",
  selinux: "Docker with selinux-enabled",
};
/** Docker always has keys that detach from a terminal, by default Ctrl-P and Ctrl-Q. Nobody types these. */
const detachKeys = "ctrl-^,ctrl-\\,ctrl-^,ctrl-\\,ctrl-^";

const describe = (task: Task) => inspect<Container>(`/containers/${containerName(task)}/json`);

export class DockerEngine implements Engine {
  readonly images = dockerImages;
  readonly containers = dockerContainers;
  readonly #dataDir: string;
  readonly #launcher: Launcher;

  constructor(dataDir: string, launcher: Launcher) {
    this.#dataDir = dataDir;
    this.#launcher = launcher;
  }

  async probe(): Promise<string | null> {
    if (process.getuid?.() !== 0) return "only an agent that runs as root can use Docker; without root, install podman";
    const lack = lackOfUnified() ?? (await failureMessage(readDaemon().then(() => runTool("docker", ["--version"]))));
    // An agent asks this before it offers to run a container, also if it has none yet.
    if (lack === null) await failureMessage(removeLeftSpares(this.#dataDir));
    return lack;
  }

  async prepare(task: Task): Promise<void> {
    requireVlan(task.vlan, "docker");
    expectIpv4(task.host, task.ports);
    // Only volumes are refused, so that an upgrade stops none of the node's other containers.
    if (task.template.volumes.length > 0 && (await readDaemon()).DockerRootDir?.startsWith("/var/snap/") === true)
      throw new Error("Docker as a snap cannot reach the node's volumes; install podman, or the package docker.io");
    if (task.isOffline !== true) await readSubnets(task.tenant);
  }

  async run(task: Task, inputs: Inputs, origin: Origin): Promise<void> {
    await this.remove(task);
    await this.prepare(task);
    if (hasOwnInterface(task)) await createHolder(task);
    // Only the container's start needs the interface, so the holder starts while the container is created.
    const joining = hasOwnInterface(task) ? joinThroughHolder(task, inputs) : Promise.resolve();
    const launching = this.#launch(task, inputs, origin, joining);
    // After a failure the caller removes the task, which must not meet a holder that is still starting.
    await Promise.allSettled([joining, launching]);
    await launching;
    await this.#awaitStart(task);
  }

  prepareSuccessor(task: Task): void {
    if (hasOwnInterface(task)) startSpareHolder(task);
  }

  async #launch(task: Task, inputs: Inputs, { image, mayHaveKeptFiles }: Origin, joining: Promise<void>): Promise<void> {
    const name = containerName(task);
    const { CgroupDriver } = await readDaemon();
    const binds = [
      ...listBinds(task, inputs),
      ...(await this.#writeSecrets(task, inputs, image)),
      ...(await bindEngineSocket(task, "docker")),
    ];
    await this.#launcher.startThroughDaemon(task, async () => {
      const { path: cgroup, parent: cgroupParent } = await makeCgroup(this.#dataDir, task, CgroupDriver);
      if (task.template.container?.hostNetwork === true) await inputs.joinNetwork?.({ kind: "host", cgroups: [cgroup] });
      const json = buildConfig(task, inputs, { image, binds, cgroupParent });
      await docker("POST", `/containers/create?name=${name}`, { json });
      if (mayHaveKeptFiles) await takeKeptFiles(this.containers, task);
      await giveToUser(name, task.template.user ?? image.config.User ?? "", binds);
      await joining;
      return { cgroup, command: attachCommand(name, cgroup), environment: toolEnvironment(), cwd: task.folder };
    });
  }

  async observe(task: Task, seen: Observation): Promise<Observation> {
    if (seen.state !== "running") return seen;
    endWholeAtOom(this.#cgroupOf(task));
    // Without the controller Docker discards the limit, and only warns.
    const isUnlimited = limitsOf(task.template).memoryBytes > 0 && lacksMemoryController();
    return isUnlimited ? { ...seen, unenforced: [...seen.unenforced, "memory"] } : seen;
  }

  pidOf = (task: Task): number | null => (this.#cgroupOf(task) === "" ? null : findFirstProcess(this.#cgroupOf(task)));

  hasEnded = (task: Task): boolean => this.#cgroupOf(task) !== "" && hasEmptied(this.#cgroupOf(task));

  /** With containerd's store Docker does not name the layer, but the kernel does. */
  async foldersOf(task: Task): Promise<readonly string[]> {
    const layer = /^(?:\S+ ){4}\/ .*[ ,]upperdir=([^,\s]+)/m.exec(textIn(`/proc/${this.pidOf(task)}/mountinfo`))?.[1] ?? [];
    return [layer, (await describe(task)).Mounts.flatMap(({ Type, Source }) => (Type === "volume" ? Source : []))].flat();
  }

  sourceAddressOf = async (task: Task): Promise<string> =>
    (await describe(task)).NetworkSettings.Networks?.[natName(task.tenant)]?.IPAddress ?? "";

  hostsFileOf = async (task: Task): Promise<string> => (await describe(task)).HostsPath;

  execCommand(
    task: Task,
    command: readonly string[],
    variables: readonly string[],
    hasTerminal: boolean,
    user?: string,
  ): readonly string[] {
    const options = ["--interactive", ...(hasTerminal ? ["--tty", `--detach-keys=${detachKeys}`] : [])];
    if (user !== undefined) options.push(`--user=${user}`);
    // The file tells how this run was started. The template may have been reworded since.
    const readsSecrets = user === undefined && existsSync(this.#secretsFileOf(task));
    const inside = readsSecrets ? withSecrets(command, hasLentShell(this.pidOf(task))) : command;
    return [...dockerCommand(), "exec", ...options, ...variables.map((each) => `--env=${each}`), containerName(task), ...inside];
  }

  /** The container goes first: its cgroup is sealed, and so stands in the way of a start that the daemon has yet to carry out. */
  async remove(task: Task): Promise<void> {
    await this.containers.remove(containerName(task));
    if (task.network !== undefined) await removeHolder(task);
    await removeSlice(this.#dataDir, task);
  }

  #cgroupOf = (task: Task): string => this.#launcher.locate(task).daemonCgroup ?? "";

  #secretsFileOf = (task: Task): string => join(this.#launcher.runFolder(task), "docker-secrets");

  async #writeSecrets(task: Task, inputs: Inputs, image: Image): Promise<readonly Bind[]> {
    const source = this.#secretsFileOf(task);
    await rm(source, { force: true });
    if (!hasSecretVariables(task)) return [];
    const needsShell = await lacksShell(task, image.id);
    const plain = [...(image.config.Env ?? []), ...listPlainVariables(task, inputs)];
    await writeFile(source, renderSecrets(task, inputs, plain, needsShell), { mode: 0o400 });
    const secrets = { source, path: secretsPath, isReadOnly: true, isPrivate: true, isGiven: true };
    return needsShell ? [secrets, ...(await listShellBinds())] : [secrets];
  }

  async #awaitStart(task: Task): Promise<void> {
    const began = performance.now();
    for (let waitedMs = 0; waitedMs < startMsMax; waitedMs = performance.now() - began) {
      const isAttached = this.#launcher.locate(task).pid !== undefined;
      const { Status, Pid, Error: error } = (await describe(task)).State;
      if (Status !== "created") return this.#expectConfined(task, Pid);
      if (!isAttached) {
        await this.#launcher.stop(task, null, 1_000);
        const why = error.replace(/^.*unable to start container process: /, "").slice(-320) || lastLogLines(task);
        throw new Error(`docker cannot start a container: ${why}`);
      }
      await sleep(Math.min(500, 50 + waitedMs / 5));
    }
    throw new Error("docker cannot start a container: it took too long");
  }

  /** A daemon in a virtual machine or in other namespaces would make the container where neither a stop nor the deadman finds it. */
  async #expectConfined(task: Task, pid: number): Promise<void> {
    const cgroup = this.#cgroupOf(task);
    if (pid === 0 || pidsIn(cgroup).includes(pid)) return endWholeAtOom(cgroup);
    // It may have ended just now, and Docker learns that a moment later.
    if (processOf(pid)?.isZombie !== false) {
      const waited = docker("POST", `/containers/${containerName(task)}/wait`, { timeoutMs: 30_000 });
      if ((await failureMessage(waited)) === null) return;
    }
    await this.remove(task);
    throw new Error("Docker has started the container outside of the agent's cgroup; run both directly on this machine");
  }
}

async function joinThroughHolder(task: Task, inputs: Inputs): Promise<void> {
  const ofPid = await startHolder(task);
  await inputs.joinNetwork?.({ kind: "veth", ofPid });
}

async function readDaemon(): Promise<Daemon> {
  const daemon = await inspect<Daemon>("/info");
  for (const [mode, text] of Object.entries(unsupportedModes))
    if (daemon.SecurityOptions?.some((option) => option.startsWith(`name=${mode}`)) === true)
      throw new Error(`${text} is not supported; install podman`);
  if (daemon.CgroupVersion !== "2" || !["systemd", "cgroupfs"].includes(daemon.CgroupDriver))
    throw new Error("Docker does not use cgroup v2; install 20.10 or later");
  return daemon;
}
