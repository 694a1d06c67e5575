/**
 * Containers: `podman run` in the foreground under the launcher, which keeps its output and exit code. See
 * docs/internals/workloads/containers.md.
 */
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { textIn } from "../../../monitoring/telemetry/reading.ts";
import { confine, removeCgroup, type Limits } from "../cgroups.ts";
import { execute } from "../execution.ts";
import { isInitShell } from "../init.ts";
import type { Launcher } from "../launcher.ts";
import { sendSignal } from "../processes.ts";
import type { ExecRequest, Execution, Inputs, Observation, Runtime, Task } from "../runtime.ts";
import { logName } from "../shim.ts";
import { lastWords, failureMessage, runTool, tolerate, toolEnvironment } from "../tool.ts";
import { prepareAssets } from "./assets.ts";
import { environmentOptions, hasSecretVariables, moveBundle, removeSecrets } from "./environment.ts";
import { Images, unusedMsMax } from "./images.ts";
import { macAddress } from "../mac-address.ts";
import { Networks } from "./networks.ts";
import { commonOptions, containerName, limitOptions, pidFile, podman, taskArguments, taskOptions } from "./podman.ts";
import { admitPublishedPorts } from "./published-ports.ts";

type Place = Pick<Task, "id" | "folder">;

const startMsMax = 300_000;
/** After the container has ended, podman takes down its network and mounts. */
const cleanupMsMax = 60_000;
const retrialMs = 30_000;
const trialLimits: Limits = { cpuMillis: 1_000, memoryBytes: 64 * 2 ** 20 };
const shell = ["/bin/sh", "-c", "command -v bash >/dev/null && exec bash; exec /bin/sh"];

export class ContainerRuntime implements Runtime {
  readonly #dataDir: string;
  readonly #launcher: Launcher;
  readonly #images: Images;
  readonly #networks = new Networks();
  /** The cached results of `foldersOf`, by task. Each start makes a new container, so a result holds only for the pid of its first process. */
  readonly #folders = new Map<string, { readonly pid: number | null; readonly folders: readonly string[] }>();
  #canLimit: boolean | undefined;
  #trial: Promise<string | null> | undefined;

  constructor(dataDir: string, launcher: Launcher) {
    this.#dataDir = dataDir;
    this.#launcher = launcher;
    this.#images = new Images(dataDir);
    setInterval(() => void failureMessage(this.#images.removeUnused()), unusedMsMax / 4).unref();
  }

  /** Returns why this node cannot run containers, or null. It runs a trial container until one has worked, at most once in `retrialMs`. */
  async probe(): Promise<string | null> {
    const version = await podman("--version").catch((error: unknown) => error as Error);
    if (version instanceof Error) return version.message;
    if (/version (?:[0-3]|4\.[0-2])\./.test(version)) return `${version} is too old; install 4.3 or later`;
    if (!existsSync("/sys/fs/cgroup/cgroup.controllers"))
      return "containers need cgroup v2, and this node has cgroup v1 or both; boot it with systemd.unified_cgroup_hierarchy=1";
    this.#trial ??= failureMessage(this.#runTrial()).then((obstacle) => {
      if (obstacle !== null) setTimeout(() => (this.#trial = undefined), retrialMs).unref();
      return obstacle;
    });
    return this.#trial;
  }

  async loadImage(task: Task, signal: AbortSignal): Promise<void> {
    await this.#images.idOf(task, signal);
  }

  async prepare(task: Task, signal: AbortSignal): Promise<void> {
    await this.loadImage(task, signal);
    await prepareAssets(task, signal);
    await this.#networks.options(task);
  }

  async start(task: Task, inputs: Inputs): Promise<void> {
    const before = await this.#launcher.observe(task);
    if (before.state === "running") return;
    if (before.state === "exited") await removeContainer(task);
    const options = [
      ...(await this.#networks.options(task, macAddress(task, "tenant"))),
      ...(await environmentOptions(task, inputs, join(this.#launcher.runFolder(task), "podman.env"))),
      ...taskOptions(task, inputs),
    ];
    const run = async () =>
      this.#run(
        task,
        task.template.resources,
        [...options, await this.#images.idOf(task), ...taskArguments(task)],
        hasSecretVariables(task),
      );
    // If the image has been removed behind the agent's back, it is fetched again for one more try.
    await run().catch(async (error: unknown) => {
      if (!(await this.#images.forgetIfGone(task))) throw error;
      await run();
    });
    if (process.getuid?.() === 0) await admitPublishedPorts();
  }

  async observe(task: Task): Promise<Observation> {
    const seen = await this.#launcher.observe(task);
    if (seen.state === "absent") return seen;
    if (seen.state === "exited") return { state: "exited", exit: await this.#stopSurvivor(task, seen.exit) };
    const unenforced = [
      ...(this.#hasLimits() ? [] : (["cpu", "memory"] as const)),
      ...(task.template.resources.diskBytes > 0 ? (["disk"] as const) : []),
    ];
    return { state: "running", exited: seen.exited.then((exit) => this.#stopSurvivor(task, exit)), unenforced };
  }

  /** Signals go to the container's first process, so that podman lives to clean up. */
  async stop(task: Task, graceMs: number): Promise<void> {
    const seen = await this.observe(task);
    if (seen.state !== "running") return;
    const pid = pidOf(task);
    if (pid === null) await this.#launcher.stop(task, "SIGKILL", 0);
    else {
      sendSignal(pid, task.template.stop.signal);
      const timer = setTimeout(() => sendSignal(pid, "SIGKILL"), graceMs);
      await this.#launcher.stop(task, null, graceMs + cleanupMsMax).finally(() => clearTimeout(timer));
    }
    await seen.exited;
  }

  isInInit = (task: Task): boolean => isInitShell(pidOf(task));

  /** Its writable layer, and the anonymous volumes of its image. */
  async foldersOf(task: Task): Promise<readonly string[]> {
    const known = this.#folders.get(task.id);
    if (known?.pid === pidOf(task)) return known.folders;
    const pid = pidOf(task);
    const format = '{{index .GraphDriver.Data "UpperDir"}}{{range .Mounts}}{{if eq .Type "volume"}}\t{{.Source}}{{end}}{{end}}';
    const folders = (await podman("container", "inspect", `--format=${format}`, containerName(task))).split("\t").filter(Boolean);
    this.#folders.set(task.id, { pid, folders });
    return folders;
  }

  signal(task: Task, signal: NodeJS.Signals): void {
    const pid = this.#launcher.runs(task) ? pidOf(task) : null;
    if (pid !== null) sendSignal(pid, signal);
  }

  async remove(task: Task): Promise<void> {
    await this.stop(task, 0);
    this.#folders.delete(task.id);
    await this.#images.touch(task);
    if ((await this.#launcher.observe(task)).state !== "absent") await removeContainer(task);
    await removeSecrets(task);
    await this.#launcher.remove(task);
  }

  async exec(task: Task, _inputs: Inputs, { command, terminal }: ExecRequest): Promise<Execution> {
    const mark = `AETHER_EXEC=${randomUUID()}`;
    const options = ["--interactive", "--detach-keys=", `--env=${mark}`];
    if (terminal !== undefined) options.push("--tty", `--env=TERM=${terminal.name}`);
    const execution = await execute({
      command: ["podman", "exec", ...options, containerName(task), ...(command.length === 0 ? shell : command)],
      environment: toolEnvironment(),
      cwd: task.folder,
      terminal,
    });
    let hasEnded = false;
    void execution.exited.then(() => (hasEnded = true));
    return {
      ...execution,
      kill: () => {
        if (!hasEnded) void failureMessage(killMarked(mark));
        execution.kill();
      },
    };
  }

  /** Resolves when the container has a process. */
  async #run(task: Place, limits: Limits, words: readonly string[], hasSecrets = false): Promise<void> {
    const runFolder = this.#launcher.runFolder(task);
    await rm(pidFile(task), { force: true });
    const options = [`--name=${containerName(task)}`, `--pidfile=${pidFile(task)}`, ...commonOptions];
    const all = [...options, ...limitOptions(this.#hasLimits() ? limits : null), ...words];
    if (hasSecrets) {
      // At the start podman writes all variables into the container's bundle folder. So create the container, and move that folder into memory.
      await runTool("podman", ["create", ...all], { timeout: startMsMax }).catch((cause: unknown) => {
        this.#networks.forget();
        throw new Error(`podman cannot start a container: ${errorText(cause)}`, { cause });
      });
      await moveBundle(task, join(runFolder, "bundle"));
    }
    const command = hasSecrets ? ["podman", "start", "--attach", containerName(task)] : ["podman", "run", ...all];
    await this.#launcher.start(task, { command, environment: toolEnvironment(), cwd: task.folder, limits: null });
    const began = performance.now();
    const waitedMs = () => performance.now() - began;
    while (pidOf(task) === null && this.#launcher.locate(task).pid !== undefined && waitedMs() < startMsMax)
      await sleep(Math.min(200, 20 + waitedMs() / 10));
    if (pidOf(task) !== null) return;
    await this.#launcher.stop(task, null, 1_000);
    this.#networks.forget();
    throw new Error(`podman cannot start a container: ${waitedMs() < startMsMax ? lastLogLines(task) : "it took too long"}`);
  }

  /** The node's own `true` in a container like any other. It needs no image. */
  async #runTrial(): Promise<void> {
    const task = { id: "probe", folder: join(this.#dataDir, "podman-probe") };
    const root = join(task.folder, "root");
    await mkdir(root, { recursive: true });
    const system = ["/usr", "/bin", "/lib", "/lib64"].filter(existsSync).map((path) => `--volume=${path}:${path}:ro`);
    try {
      const options = [
        ...(await this.#networks.options({ tenant: null, vlan: null })),
        ...system,
        "--security-opt=label=disable",
      ];
      await this.#run(task, trialLimits, [...options, "--rm", "--rootfs", root, "true"]);
      await this.#launcher.stop(task, null, cleanupMsMax);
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

  /** Whether the launcher's cgroups can enforce CPU and memory limits. It finds out once, with a cgroup that it removes again. */
  #hasLimits(): boolean {
    if (this.#canLimit !== undefined) return this.#canLimit;
    const { cgroups, unenforced } = confine(this.#dataDir, "limits", trialLimits);
    cgroups.forEach(removeCgroup);
    return (this.#canLimit = unenforced.length === 0);
  }
}

const pidOf = (task: Place): number | null => Number(textIn(pidFile(task))) || null;
const lastLogLines = ({ folder }: Place): string => lastWords(textIn(join(folder, logName)).slice(-4_096));

/** Also removes the anonymous volumes of its image. It tries twice: when conmon was killed, the first attempt only notices that. */
async function removeContainer(task: Task): Promise<void> {
  const remove = () => podman("rm", "--force", "--ignore", "--volumes", "--time=0", containerName(task));
  await remove()
    .catch(remove)
    .catch(tolerate(/^podman is not installed/));
}

/** Kills the processes with this variable. Killing `podman exec` does not end the command that it runs. */
async function killMarked(mark: string): Promise<void> {
  for (const pid of (await readdir("/proc")).map(Number).filter(Boolean))
    if ((await readFile(`/proc/${pid}/environ`, "latin1").catch(() => "")).includes(mark)) sendSignal(pid, "SIGKILL");
}
