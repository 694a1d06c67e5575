/**
 * Containers. The engine's command runs in the foreground under the launcher, which keeps its output and exit code. See
 * docs/internals/workloads.md.
 */
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { waitUntil } from "@aether/system/internal/wait";
import { writeInPlace } from "../../../delivery/dns/mounted-file.ts";
import { execute } from "../execution.ts";
import { isInitShell } from "../init.ts";
import type { Launcher } from "../launcher.ts";
import { sendSignal } from "../processes.ts";
import type { ExecRequest, Execution, ImageUser, Inputs, KeptImages, Observation, ReadLogin, Runtime, Task } from "../runtime.ts";
import { failureMessage, ifNotInstalled, toolEnvironment } from "../tool.ts";
import { prepareAssets } from "./assets.ts";
import { findUnkeptVolumes } from "./binds.ts";
import { DockerEngine } from "./docker/engine.ts";
import { chooseEngine, engineFile, mayHaveContainer } from "./engine-choice.ts";
import type { Engine, Image } from "./engine.ts";
import { withFilledVolumes } from "./filling/fill.ts";
import { unmountParts } from "./filling/parts.ts";
import { Images, unusedMsMax } from "./images.ts";
import { formatInsideUser } from "./inside-user.ts";
import { PodmanEngine } from "./podman-engine.ts";
import { requireProcessor } from "./processor.ts";
import { noteStopSignal, readStopSignal } from "./stop-signal.ts";
import { protectDaemons } from "../contention.ts";
import { keptFolder, type Place } from "../kept-files.ts";
import { keptName, setContainerAside } from "./kept-container.ts";
import { writeDurably } from "@aether/system/internal/durable-file";
import { containerName } from "./podman.ts";
import { listCheckedMounts, type MountedPaths } from "@aether/core/internal/workloads/spec/required-volumes";

/** After the container has ended, the engine takes down its network and mounts. */
const cleanupMsMax = 60_000;
const hostsBytesMax = 2 ** 20;
const shell = ["/bin/sh", "-c", "command -v bash >/dev/null && exec bash; exec /bin/sh"];

export class ContainerRuntime implements Runtime {
  readonly #dataDir: string;
  readonly #launcher: Launcher;
  readonly #engines: Readonly<Record<"podman" | "docker", { readonly engine: Engine; readonly images: Images }>>;
  /** The cached results of `foldersOf`, by task. Each start makes a new container, so a result holds only for the pid of its first process. */
  readonly #folders = new Map<string, { readonly pid: number | null; readonly folders: readonly string[] }>();

  constructor(dataDir: string, launcher: Launcher, readLogin?: ReadLogin, keptImages?: KeptImages) {
    this.#dataDir = dataDir;
    this.#launcher = launcher;
    const withImages = (engine: Engine) => ({ engine, images: new Images(dataDir, engine.images, readLogin) });
    this.#engines = {
      podman: withImages(new PodmanEngine(dataDir, launcher)),
      docker: withImages(new DockerEngine(dataDir, launcher)),
    };
    // Also those that the other engine has from before a change.
    for (const { images } of Object.values(this.#engines))
      setInterval(() => void failureMessage(images.removeUnused(keptImages?.())), unusedMsMax / 4).unref();
  }

  get #name(): "podman" | "docker" {
    return chooseEngine(this.#dataDir)?.name ?? "podman";
  }

  get #engine(): Engine {
    return this.#engines[this.#name].engine;
  }

  get #images(): Images {
    return this.#engines[this.#name].images;
  }

  async probe(): Promise<string | null> {
    return chooseEngine(this.#dataDir) === undefined
      ? "podman is not installed, and Docker Engine does not run"
      : this.#engine.probe();
  }

  async loadImage(user: ImageUser, signal: AbortSignal, mounted?: MountedPaths): Promise<void> {
    requireVolumes(mounted, await this.#images.describe(user, signal));
  }

  async prepare(task: Task, signal: AbortSignal): Promise<void> {
    const { processor } = await this.#images.describe(task, signal);
    // With `processors` the bid has checked the node.
    if (task.template.processors === undefined) requireProcessor(processor);
    await prepareAssets(task, signal);
    await this.#engine.prepare(task);
  }

  async start(task: Task, inputs: Inputs): Promise<void> {
    if ((await this.#launcher.observe(task)).state === "running") return;
    const mayHaveKeptFiles = task.takesFilesOf !== undefined || (await mayHaveContainer(this.#launcher, task));
    await writeFile(engineFile(task.folder), this.#name, { flag: "wx" }).catch(() => undefined);
    await protectDaemons(task.template);
    const run = async (): Promise<void> => {
      const image = await this.#images.describe(task);
      requireVolumes(listCheckedMounts(task.template), image);
      if (mayHaveKeptFiles) await setContainerAside(this.#engine.containers, task);
      noteStopSignal(task, image.config.StopSignal);
      const runFilled = (filled: Task) => this.#engine.run(filled, inputs, { image, mayHaveKeptFiles });
      await withFilledVolumes(task, { engine: this.#name, id: image.id }, runFilled);
    };
    // If the image has been removed behind the agent's back, it is fetched again for one more try.
    const runAgain = async (failure: unknown): Promise<void> => {
      if (!(await this.#images.forgetIfGone(task).catch(() => false))) throw failure;
      await run();
    };
    await run().catch(runAgain);
    // The task's hook tries again if the engine does not answer.
    const source = task.network?.link === "host" ? await this.sourceAddressOf(task).catch(() => undefined) : undefined;
    if (source !== undefined) await inputs.joinNetwork?.({ kind: "host", source });
  }

  prepareSuccessor = (task: Task): void => this.#engine.prepareSuccessor?.(task);

  /** The private network knows a container with the node's network by its cgroup, as it knows a process. */
  sourceAddressOf = async (task: Task): Promise<string | undefined> =>
    task.template.container?.hostNetwork === true ? undefined : this.#engine.sourceAddressOf(task);

  /**
   * A job's container that has ended has no exit code until its engine has cleaned up. If it counted as running until then, a timeout or a
   * lost lease would take its result. So this waits for the engine.
   */
  async observe(task: Task): Promise<Observation> {
    const cleansUp = (): boolean => this.#launcher.runs(task) && this.#engine.hasEnded(task);
    if (task.type === "job") await waitUntil(() => !cleansUp(), cleanupMsMax);
    return this.#observe(task);
  }

  async #observe(task: Task): Promise<Observation> {
    const seen = await this.#engine.observe(task, await this.#launcher.observe(task));
    const hasDisk = task.template.resources.diskBytes > 0;
    return seen.state === "running" && hasDisk ? { ...seen, unenforced: [...seen.unenforced, "disk"] } : seen;
  }

  /** Signals go straight to the container's first process. So podman lives to clean up, and Docker's daemon need not answer. */
  async stop(task: Task, graceMs: number): Promise<void> {
    const seen = await this.#observe(task);
    if (seen.state !== "running") return;
    const pid = this.#engine.pidOf(task);
    if (pid === null) await this.#launcher.stop(task, "SIGKILL", 0);
    else {
      sendSignal(pid, readStopSignal(task));
      const timer = setTimeout(() => this.signal(task, "SIGKILL"), graceMs);
      await this.#launcher.stop(task, null, graceMs + cleanupMsMax).finally(() => clearTimeout(timer));
    }
    await seen.exited;
  }

  isInInit = (task: Task): boolean => isInitShell(this.#engine.pidOf(task));

  async foldersOf(task: Task): Promise<readonly string[]> {
    const known = this.#folders.get(task.id);
    const pid = this.#engine.pidOf(task);
    if (known?.pid === pid) return known.folders;
    const folders = await this.#engine.foldersOf(task);
    this.#folders.set(task.id, { pid, folders });
    return folders;
  }

  signal(task: Task, signal: NodeJS.Signals): void {
    const pid = this.#launcher.runs(task) ? this.#engine.pidOf(task) : null;
    if (pid !== null) sendSignal(pid, signal);
  }

  /** Lasting addresses lie in 240.0.0.0/5. The other lines are the engine's, or the container's own. */
  async setHosts(task: Task): Promise<boolean> {
    // A side container has the file of its network's owner.
    if (task.template.container?.networkOf !== undefined) return true;
    if (this.#engine.pidOf(task) === null) return false;
    const file = await this.#engine.hostsFileOf(task);
    if ((await stat(file)).size > hostsBytesMax) throw new Error(`the /etc/hosts of ${task.workload} is larger than 1 MiB`);
    const kept = (await readFile(file, "utf8")).split("\n").filter((line) => line !== "" && !/^24[0-7]\./.test(line));
    const given = Object.entries(task.hosts ?? {}).map(([name, host]) => `${host}\t${name}`);
    writeInPlace(file, [...new Set([...kept, ...given]), ""].join("\n"));
    return true;
  }

  hasOwnFiles = (task: Task): Promise<boolean> => this.#engine.containers.has(containerName(task));

  async setAside(task: Task): Promise<void> {
    if (!(await mayHaveContainer(this.#launcher, task))) return;
    await this.stop(task, 0);
    await mkdir(keptFolder(task), { recursive: true });
    await writeDurably(engineFile(keptFolder(task)), this.#name);
    await this.#engine.cleanUp?.(task);
    await setContainerAside(this.#engine.containers, task);
  }

  async discardKept(place: Place): Promise<void> {
    await this.#engine.containers.remove(keptName(place)).catch(ifNotInstalled);
  }

  async remove(task: Task): Promise<void> {
    await this.stop(task, 0);
    this.#folders.delete(task.id);
    await this.#images.touch(task);
    await this.#engine.remove(task);
    await unmountParts(task);
    // A start that has failed leaves the container of the run before it.
    if (existsSync(engineFile(task.folder)) && !existsSync(keptFolder(task))) await this.discardKept(task);
    await rm(engineFile(task.folder), { force: true });
    await this.#launcher.remove(task);
  }

  async exec(task: Task, _inputs: Inputs, { command, terminal, user }: ExecRequest): Promise<Execution> {
    const mark = `AETHER_EXEC=${randomUUID()}`;
    const variables = [mark, ...(terminal === undefined ? [] : [`TERM=${terminal.name}`])];
    const insideUser = user && formatInsideUser(this.#engine.pidOf(task), user);
    const execution = await execute({
      command: this.#engine.execCommand(
        task,
        command.length === 0 ? shell : command,
        variables,
        terminal !== undefined,
        insideUser,
      ),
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
}

function requireVolumes(mounted: MountedPaths | undefined, { config }: Image): void {
  if (mounted === undefined) return;
  const paths = findUnkeptVolumes(mounted, Object.keys(config.Volumes ?? {}));
  if (paths.length > 0)
    throw new Error(
      `its image keeps data in ${paths.join(", ")}, which each update would empty; ` +
        "mount a volume there (a new one starts empty), or set require_volumes = false (in a Compose file, below x-aether)",
    );
}

/** Kills the processes with this variable. Killing the engine's `exec` does not end the command that it runs. */
async function killMarked(mark: string): Promise<void> {
  for (const pid of (await readdir("/proc")).map(Number).filter(Boolean))
    if ((await readFile(`/proc/${pid}/environ`, "latin1").catch(() => "")).includes(mark)) sendSignal(pid, "SIGKILL");
}
