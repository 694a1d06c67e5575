/**
 * The runtime for processes: a program of the node, or an artifact, that runs in a working folder of its own.
 * A task with an `account` runs as that user. An open task (`isOpen`) runs as root, but sees its
 * folder at a path that children which drop privileges can pass.
 */
import { access, chmod, chown, constants, copyFile, mkdir, stat, symlink } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { programName } from "@aether/core/internal/kernel/text/program-name";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { isPackedFolder } from "@aether/core/internal/workloads/spec/archives";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import { UnfitArchive } from "../archive/entries.ts";
import { asAccount, handOver, homeOf, lackOfUser, openUp, switchUser } from "./account.ts";
import { hasOwnUser, isConfined, ownUserName, tmpFolderOf } from "./confinement.ts";
import { isInitShell, startCommand } from "./init.ts";
import { execute } from "./execution.ts";
import type { Launcher } from "./launcher.ts";
import { requireOwnProcessor } from "./own-program.ts";
import { filterPorts, unfilterPorts } from "./port-filter.ts";
import { sendSignal } from "./processes.ts";
import { installedNode } from "../../installed-program.ts";
import { removeTree } from "./remove-tree.ts";
import type { ExecRequest, Execution, Inputs, Observation, Runtime, Task } from "./runtime.ts";
import { systemPath, type Program } from "./shim.ts";
import { makeFolderLink, removeFolderLink } from "./stable-paths.ts";
import { runTool } from "./tool.ts";
import { putInWorkFolder, workFolderOf } from "./work-folder.ts";
import { limitsOf } from "@aether/core/internal/workloads/spec/limits";
import { syncFile } from "@aether/system/internal/durable-file";
import { setCpuWeight } from "./cgroups.ts";
import { precedenceOf, protectDaemons } from "./contention.ts";
import { linkVolumes, setStrayDataAside } from "./volume-links.ts";

const joinTaskSource = embed(import.meta.url, "./join-task.sh");

const nodeFolder = dirname(installedNode());
const folders = `${process.env["PATH"] ?? ""}:${systemPath}`.split(":").filter((folder) => folder.startsWith("/"));
const searchPath = [...new Set(folders), nodeFolder].join(":");

export class ProcessRuntime implements Runtime {
  readonly #launcher: Launcher;

  constructor(launcher: Launcher) {
    this.#launcher = launcher;
  }

  async probe(): Promise<string | null> {
    return (await lackOfProgram("setsid")) ?? (await lackOfProgram("dd")) ?? lackOfDefaultUser();
  }

  async prepare(task: Task, signal?: AbortSignal): Promise<void> {
    await this.#fillWorkFolder(task, signal);
    await requireOwnProcessor(task.template, workFolderOf(task));
  }

  async #fillWorkFolder(task: Task, signal: AbortSignal | undefined): Promise<void> {
    const { artifact, unpack } = task.template;
    await mkdir(workFolderOf(task), { recursive: true, mode: 0o700 });
    if (unpack) await unpackArtifact(task, signal);
    // `handOver` skips a tree whose top has its owner. So an unpacked tree keeps root as its owner here, and is handed over whole at the
    // start.
    else if (task.account) await chown(workFolderOf(task), task.account.uid, task.account.gid);
    if (task.isOpen) await chmod(workFolderOf(task), 0o755);
    await linkVolumes(task);
    if (unpack) await runTool("sync", ["-f", workFolderOf(task)]);
    if (artifact === undefined || (unpack && isPackedFolder(artifact.name))) return;
    // A copy, because the workload could change the cache through a link. It is made once, so it must survive a power cut.
    await putInWorkFolder(task, artifact.name, async (temporary) => {
      await copyFile(task.artifacts[artifact.digest] ?? "", temporary, constants.COPYFILE_FICLONE);
      await syncFile(temporary);
    });
    await syncFile(workFolderOf(task));
  }

  async start(task: Task, inputs: Inputs): Promise<void> {
    const { account, folder, template } = task;
    for (const { path, source, mode } of inputs.files) {
      // A file with a secret stays in memory. Others are copied, because interpreters look for modules beside a link's target.
      await putInWorkFolder(task, path, async (temporary) => {
        if (source.startsWith(folder)) return copyFile(source, temporary).then(() => chmod(temporary, mode));
        if (account) await chown(source, account.uid, account.gid);
        return symlink(source, temporary);
      });
    }
    await linkVolumes(task);
    await makeFolderLink(task);
    const program = buildProgram(task, inputs, startCommand(task, inputs, buildCommand(task)));
    // Look for the program first, for a clear error. That is not possible if it may lie on a mount that only the process has.
    const hasOwnMounts = (account ?? task.isOpen) !== undefined;
    const mayBeOnMount = hasOwnMounts && (template.volumes.length > 0 || template.references === true);
    const whyCannotRun = mayBeOnMount
      ? null
      : await lackOfProgram(program.command[0] ?? "", program.environment["PATH"], program.cwd);
    if (whyCannotRun !== null) throw new Error(whyCannotRun);
    if (account) await handOver(task, account, this.#launcher.runFolder(task));
    if (task.isOpen) await openUp(task, this.#launcher.runFolder(task));
    // Firewall rules let a tenant's process receive only at its own ports. If they cannot be set, it starts all the same: the node was
    // accepted as it is, or the agent's next check raises an alert.
    const { cpuWeight, oomScore } = precedenceOf(template);
    await protectDaemons(template);
    const prepareCgroups = async (cgroups: readonly string[]): Promise<void> => {
      setCpuWeight(cgroups, cpuWeight);
      if (isConfined(task)) await filterPorts(task, cgroups);
      await inputs.joinNetwork?.(task.network?.link === "veth" ? { kind: "veth" } : { kind: "host", cgroups });
    };
    await this.#launcher.start(
      task,
      { ...inNetwork(task, asAccount(task, program)), limits: limitsOf(template), oomScore },
      prepareCgroups,
    );
  }

  observe = (task: Task): Promise<Observation> => this.#launcher.observe(task);
  stop = (task: Task, graceMs: number): Promise<void> => this.#launcher.stop(task, task.template.stop.signal, graceMs);

  isInInit = (task: Task): boolean => isInitShell(this.#launcher.locate(task).pid);

  foldersOf = (task: Task): Promise<readonly string[]> => Promise.resolve([workFolderOf(task), tmpFolderOf(task)]);

  signal(task: Task, signal: NodeJS.Signals): void {
    const { pid } = this.#launcher.locate(task);
    if (pid !== undefined) sendSignal(pid, signal);
  }

  async remove(task: Task): Promise<void> {
    await this.#launcher.remove(task);
    if (isConfined(task)) await unfilterPorts(task);
    await removeFolderLink(task);
    await setStrayDataAside(task);
    await removeTree(workFolderOf(task));
  }

  async exec(task: Task, inputs: Inputs, { command, terminal, user }: ExecRequest): Promise<Execution> {
    const words = command.length > 0 ? command : [(await lackOfProgram("/bin/bash")) === null ? "/bin/bash" : "/bin/sh"];
    const program = inNetwork(task, asAccount(task, buildProgram(task, inputs, [...switchUser(task, user), ...words])));
    const { cgroups, mark, pid = 0, start } = this.#launcher.locate(task);
    const singleton = needsLease(task.template) ? [String(pid), String(start)] : ["", ""];
    const joined = ["/bin/sh", "-c", joinTaskSource, "sh", ...singleton, ...cgroups, "--", ...program.command];
    const environment = { ...program.environment, ...(mark !== "" && { AETHER_MARK: mark }) };
    return execute({ ...program, command: joined, environment, terminal });
  }
}

async function lackOfDefaultUser(): Promise<string | null> {
  const why = await lackOfUser();
  return why && `${why.slice(0, 120)}; to run processes as the agent's user, name that in AETHER_WORKLOAD_USER`;
}

/** Why a workload could not run it, or null. */
export async function lackOfProgram(program: string, path = searchPath, cwd = "/"): Promise<string | null> {
  const isPath = program.includes("/");
  const isProgram = async (file: string): Promise<boolean> =>
    access(file, constants.X_OK).then(async () => (await stat(file)).isFile());
  const probes = (isPath ? [""] : path.split(":")).map((folder) => isProgram(resolve(cwd, folder, program)).catch(() => false));
  if ((await Promise.all(probes)).includes(true)) return null;
  return `${programName(program)} is ${isPath ? "missing or not executable" : "not installed"}`;
}

/** Before the first start, so nothing else writes there. It begins again after a crash. */
async function unpackArtifact(task: Task, signal: AbortSignal | undefined): Promise<void> {
  const { artifact, files, volumes } = task.template;
  const folder = workFolderOf(task);
  await removeTree(folder);
  await mkdir(folder, { mode: 0o700 });
  const { unpack } = await import("../archive/unpack.ts");
  await unpack(task.artifacts[artifact?.digest ?? ""] ?? "", folder, signal).catch((error: unknown) => {
    throw error instanceof UnfitArchive ? new Error(`cannot unpack ${artifact?.name}: it ${error.message}`) : error;
  });
  // The workload's own files and volumes take the place of the archive's.
  for (const { path } of [...volumes, ...files]) await removeTree(join(folder, path)).catch(() => undefined);
}

/** Wraps the program of a task with an interface. `nsenter` has an absolute path, because PATH may be the workload's. */
function inNetwork({ network, isOffline }: Task, program: Program): Program {
  if (isOffline) return { ...program, command: ["/usr/bin/unshare", "--net", "--", ...program.command] };
  if (network?.namespace === undefined) return program;
  return { ...program, command: ["/usr/bin/nsenter", `--net=${network.namespace}`, "--", ...program.command] };
}

function buildCommand({ template: { command, artifact } }: Task): readonly string[] {
  if (command.length > 0 || artifact === undefined) return command;
  return [...(/\.jar$/i.test(artifact.name) ? ["java", "-jar"] : []), `./${artifact.name}`];
}

function buildProgram(task: Task, { environment }: Inputs, command: readonly string[]): Program {
  const name = hasOwnUser(task) ? ownUserName(task) : (task.account?.name ?? null);
  const own = { PATH: searchPath, LANG: "C.UTF-8", HOME: homeOf(task), ...(name !== null && { USER: name, LOGNAME: name }) };
  return { command, environment: { ...own, ...environment }, cwd: workFolderOf(task) };
}
