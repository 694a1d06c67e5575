/** podman: `podman run` or `podman start --attach` in the foreground, with the container below the task's cgroup. */
import { hash } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import { waitUntil } from "@aether/system/internal/wait";
import { confine, lackOfUnified, removeCgroup, setCpuWeight, type Confinement, type Limits } from "../cgroups.ts";
import { workingFolderOptions } from "./working-folder.ts";
import { lastLogLines, type Launcher } from "../launcher.ts";
import { macAddress } from "../mac-address.ts";
import { isAlive, processOf } from "../processes.ts";
import type { Inputs, Observation, Task } from "../runtime.ts";
import { logName } from "../shim.ts";
import { failureMessage, ifNotInstalled, runTool, toolEnvironment } from "../tool.ts";
import { dockerDefaultOptions } from "./podman-as-docker.ts";
import { startMsMax, type Engine, type Origin } from "./engine.ts";
import { environmentOptions, hasSecretVariables, moveBundle, removeSecrets } from "./environment.ts";
import { natName, Networks } from "./networks.ts";
import { podmanImages } from "./podman-images.ts";
import {
  bindOption,
  commonOptions,
  containerName,
  limitOptions,
  pidFile,
  podman,
  taskArguments,
  taskOptions,
  withoutContainerId,
} from "./podman.ts";
import { amendNetavark } from "./amend-netavark.ts";
import { levelOptions } from "./selinux-level.ts";
import { limitsOf } from "@aether/core/internal/workloads/spec/limits";
import { textIn } from "@aether/system/internal/read-or-empty";
import { precedenceOf } from "../contention.ts";
import { bindEngineSocket } from "./engine-socket.ts";
import { findSystemProgram, listSystemFolders } from "./system-programs.ts";
import { trialMsMax, TrialTooSlow } from "../trials/trials.ts";
import { sharedNetworkOptions } from "./podman-shared-network.ts";
import type { Place } from "../kept-files.ts";
import { mayHaveContainer } from "./engine-choice.ts";
import { takeKeptFiles } from "./kept-container.ts";
import { podmanContainers } from "./podman-containers.ts";

const trialLimits: Limits = { cpuMillis: 1_000, memoryBytes: 64 * 2 ** 20 };

export class PodmanEngine implements Engine {
  readonly images = podmanImages;
  readonly containers = podmanContainers;
  readonly #dataDir: string;
  readonly #launcher: Launcher;
  readonly #networks = new Networks();
  #unenforced: Confinement["unenforced"] | undefined;

  constructor(dataDir: string, launcher: Launcher) {
    this.#dataDir = dataDir;
    this.#launcher = launcher;
  }

  async probe(): Promise<string | null> {
    const version = await podman("--version").catch((error: unknown) => error as Error);
    if (version instanceof Error) return version.message;
    if (/version (?:[0-3]|4\.[0-2])\./.test(version)) return `${version} is too old; install 4.3 or later`;
    return lackOfUnified();
  }

  async prepare(task: Task): Promise<void> {
    if (task.isOffline !== true) await this.#networks.options(task);
  }

  async run(task: Task, inputs: Inputs, { image, mayHaveKeptFiles }: Origin): Promise<void> {
    const namespace = task.network?.namespace;
    if (namespace !== undefined) await inputs.joinNetwork?.({ kind: "veth" });
    const options = [
      ...(await this.#networkOptions(task)),
      ...(await environmentOptions(task, inputs, join(this.#launcher.runFolder(task), "podman.env"))),
      ...taskOptions(task, inputs),
      ...(await workingFolderOptions(task, inputs, image.id)),
      ...(await dockerDefaultOptions(task, image, this.#launcher.runFolder(task))),
      ...(await levelOptions(task)),
      ...(await bindEngineSocket(task, "podman")).map(bindOption),
    ];
    const prepareCgroups = async (cgroups: readonly string[]): Promise<void> => {
      setCpuWeight(cgroups, precedenceOf(task.template).cpuWeight);
      if (task.template.container?.hostNetwork === true) await inputs.joinNetwork?.({ kind: "host", cgroups });
    };
    const words = this.#containerWords(task, limitsOf(task.template), [...options, image.id, ...taskArguments(task, inputs)]);
    // One call is quicker than two. But its command line would show an argument's secret for as long as the container runs.
    const needsCreation = mayHaveKeptFiles || hasSecretVariables(task) || inputs.secrets !== undefined;
    if (needsCreation) await this.#create(task, words, mayHaveKeptFiles);
    const command = needsCreation ? ["start", "--attach", containerName(task)] : ["run", ...words];
    await this.#launch(task, ["podman", ...command], prepareCgroups);
    if (process.getuid?.() !== 0 || namespace !== undefined) return;
    await amendNetavark();
  }

  async observe(task: Task, seen: Observation): Promise<Observation> {
    if (seen.state === "absent") return seen;
    if (seen.state === "exited") return { state: "exited", exit: await this.#stopSurvivor(task, seen.exit) };
    const unenforced = this.#hasLimits() ? this.#listUnenforced() : (["cpu", "memory"] as const);
    return { state: "running", exited: seen.exited.then((exit) => this.#stopSurvivor(task, exit)), unenforced };
  }

  pidOf = (task: Place): number | null => Number(textIn(pidFile(task))) || null;

  hasEnded(task: Task): boolean {
    const pid = this.pidOf(task);
    return pid !== null && !isAlive(processOf(pid));
  }

  async foldersOf(task: Task): Promise<readonly string[]> {
    const format = '{{index .GraphDriver.Data "UpperDir"}}{{range .Mounts}}{{if eq .Type "volume"}}\t{{.Source}}{{end}}{{end}}';
    return (await podman("container", "inspect", `--format=${format}`, containerName(task))).split("\t").filter(Boolean);
  }

  async sourceAddressOf(task: Task): Promise<string> {
    const format = `{{with index .NetworkSettings.Networks "${natName(task.tenant)}"}}{{.IPAddress}}{{end}}`;
    return podman("container", "inspect", `--format=${format}`, containerName(task));
  }

  hostsFileOf = (task: Task): Promise<string> => podman("container", "inspect", "--format={{.HostsPath}}", containerName(task));

  execCommand(
    task: Task,
    command: readonly string[],
    variables: readonly string[],
    hasTerminal: boolean,
    user?: string,
  ): readonly string[] {
    const options = ["--interactive", "--detach-keys=", ...(hasTerminal ? ["--tty"] : [])];
    if (user !== undefined) options.push(`--user=${user}`);
    return ["podman", "exec", ...options, ...variables.map((each) => `--env=${each}`), containerName(task), ...command];
  }

  /** A failure is ignored, because the container's removal does the same later. */
  async cleanUp(task: Task): Promise<void> {
    await failureMessage(podman("stop", "--ignore", "--time=0", containerName(task)));
    await failureMessage(podman("container", "cleanup", containerName(task)));
  }

  async remove(task: Task): Promise<void> {
    if (await mayHaveContainer(this.#launcher, task)) await this.containers.remove(containerName(task)).catch(ifNotInstalled);
    await removeSecrets(task);
  }

  async #networkOptions(task: Task): Promise<readonly string[]> {
    if (task.isOffline) return ["--network=none"];
    if (task.template.container?.hostNetwork === true) return ["--network=host"];
    if (task.networkOwner !== undefined) return sharedNetworkOptions(task.networkOwner);
    const namespace = task.network?.namespace;
    return namespace === undefined ? this.#networks.options(task, macAddress(task, "tenant")) : [`--network=ns:${namespace}`];
  }

  #containerWords(task: Place, limits: Limits, words: readonly string[]): readonly string[] {
    const options = [`--name=${containerName(task)}`, `--pidfile=${pidFile(task)}`, ...commonOptions];
    const hasMemoryController = !this.#listUnenforced().includes("memory");
    return [...options, ...limitOptions(this.#hasLimits() ? limits : null, hasMemoryController), ...words];
  }

  async #create(task: Task, words: readonly string[], mayHaveKeptFiles: boolean): Promise<void> {
    await runTool("podman", ["create", ...words], { timeout: startMsMax }).catch((cause: unknown) => {
      this.#networks.forget();
      throw new Error(`podman cannot start a container: ${errorText(cause)}`, { cause });
    });
    if (mayHaveKeptFiles) await takeKeptFiles(this.containers, task);
    // At the start podman writes all variables into the container's bundle folder, so that folder moves into memory.
    if (hasSecretVariables(task)) await moveBundle(task, join(this.#launcher.runFolder(task), "bundle"));
  }

  /** Resolves when the container has a process. */
  async #launch(
    task: Place,
    command: readonly string[],
    prepareCgroups?: (cgroups: readonly string[]) => Promise<void>,
  ): Promise<void> {
    // The pid file lies in the run folder, which this call makes.
    this.#launcher.runFolder(task);
    await rm(pidFile(task), { force: true });
    await this.#launcher.start(task, { command, environment: toolEnvironment(), cwd: task.folder, limits: null }, prepareCgroups);
    const isOver = (): boolean => this.pidOf(task) !== null || this.#launcher.locate(task).pid === undefined;
    const isInTime = await waitUntil(isOver, startMsMax, { everyMs: 20 });
    if (this.pidOf(task) !== null) return;
    await this.#launcher.stop(task, null, 1_000);
    this.#networks.forget();
    const why = isInTime ? withoutContainerId(lastLogLines(task)) : "it took too long";
    throw new Error(`podman cannot start a container: ${why}`);
  }

  /** The node's own `true` in a container like any other. It needs no image. */
  async runTrial(cdiDevice?: string): Promise<void> {
    const name = cdiDevice === undefined ? "probe" : "device";
    // The agents of one computer share podman's names.
    const task = { id: `${name}-${hash("sha256", this.#dataDir).slice(0, 8)}`, folder: join(this.#dataDir, `podman-${name}`) };
    const root = join(task.folder, "root");
    await mkdir(root, { recursive: true });
    const system = listSystemFolders().map((path) => `--volume=${path}:${path}:ro`);
    try {
      const options = [
        ...(await this.#networks.options({ tenant: null, vlan: null })),
        ...system,
        ...(cdiDevice === undefined ? [] : [`--device=${cdiDevice}`]),
        "--security-opt=label=disable",
      ];
      const words = [...options, "--rm", "--rootfs", root, findSystemProgram("true")];
      await this.#launch(task, ["podman", "run", ...this.#containerWords(task, trialLimits, words)]);
      const began = performance.now();
      await this.#launcher.stop(task, null, trialMsMax);
      if (performance.now() - began >= trialMsMax) throw new TrialTooSlow();
      const seen = await this.#launcher.observe(task);
      if (seen.state !== "exited" || seen.exit.code !== 0)
        throw new Error(`podman cannot run a container: ${lastLogLines(task)}`);
    } finally {
      await this.#launcher.remove(task);
      await rm(join(task.folder, logName), { force: true });
    }
  }

  /** Stops the container after podman has failed. Without a cgroup of ours around it, a container survives a podman that was killed. */
  async #stopSurvivor(task: Task, exit: Exit): Promise<Exit> {
    if (!this.#hasLimits() && exit.code !== 0) await failureMessage(podman("stop", "--ignore", "--time=0", containerName(task)));
    return exit;
  }

  /** Whether containers get cgroups. They do without the controller `memory`, which a Raspberry Pi's kernel leaves off. */
  #hasLimits = (): boolean => !this.#listUnenforced().includes("cpu");

  /** The limits that the launcher's cgroups cannot enforce. It finds out once, with a cgroup that it removes again. */
  #listUnenforced(): Confinement["unenforced"] {
    if (this.#unenforced !== undefined) return this.#unenforced;
    const { cgroups, unenforced } = confine(this.#dataDir, "limits", trialLimits);
    cgroups.forEach(removeCgroup);
    return (this.#unenforced = unenforced);
  }
}
