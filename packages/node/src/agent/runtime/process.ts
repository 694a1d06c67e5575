/** A program of the node, run as the agent's user in a working folder of its own. */
import { access, chmod, constants, copyFile, mkdir, rm, stat, symlink } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { execute } from "./execution.ts";
import type { Launcher } from "./launcher.ts";
import { removeTree } from "./remove-tree.ts";
import type { ExecRequest, Execution, Inputs, Observation, Runtime, Task } from "./runtime.ts";
import { systemPath } from "./shim.ts";

export const workFolderOf = ({ folder }: Task): string => join(folder, "work");

const nodeFolder = dirname(process.execPath);
const folders = `${process.env["PATH"] ?? ""}:${systemPath}`.split(":").filter((folder) => folder.startsWith("/"));
const searchPath = [...new Set(folders), nodeFolder].join(":");

/** Takes cgroups, "--" and a command. */
const joinScript = 'while [ "$1" != -- ]; do echo 0 >"$1/cgroup.procs" || exit 125; shift; done; shift; umask 022; exec "$@"';

export class ProcessRuntime implements Runtime {
  readonly #launcher: Launcher;

  constructor(launcher: Launcher) {
    this.#launcher = launcher;
  }

  async probe(): Promise<string | null> {
    return (await lackOfProgram("setsid")) ?? lackOfProgram("dd");
  }

  async prepare(task: Task): Promise<void> {
    const { artifact, volumes } = task.template;
    await mkdir(workFolderOf(task), { recursive: true, mode: 0o700 });
    for (const { name, path } of volumes) await symlink(task.volumes[name]?.path ?? "", await vacated(task, path));
    // A copy, because the workload could change the cache through a link.
    if (artifact !== undefined)
      await copyFile(task.artifacts[artifact.digest] ?? "", await vacated(task, artifact.name), constants.COPYFILE_FICLONE);
  }

  async start(task: Task, inputs: Inputs): Promise<void> {
    for (const { path, source, mode } of inputs.files) {
      const target = await vacated(task, path);
      // A file with a secret stays in memory. Others are copied, because interpreters look for modules beside a link's target.
      if (source.startsWith(task.folder)) await copyFile(source, target).then(() => chmod(target, mode));
      else await symlink(source, target);
    }
    const [command, environment, cwd] = [commandOf(task), environmentOf(task, inputs), workFolderOf(task)];
    const lack = await lackOfProgram(command[0] ?? "", environment["PATH"], cwd);
    if (lack !== null) throw new Error(lack);
    await this.#launcher.start(task, { command, environment, cwd, limits: task.template.resources });
  }

  observe = (task: Task): Promise<Observation> => this.#launcher.observe(task);
  stop = (task: Task, graceMs: number): Promise<void> => this.#launcher.stop(task, task.template.stop.signal, graceMs);

  async remove(task: Task): Promise<void> {
    await this.#launcher.remove(task);
    await removeTree(workFolderOf(task));
  }

  async exec(task: Task, inputs: Inputs, { command, terminal }: ExecRequest): Promise<Execution> {
    const environment = environmentOf(task, inputs);
    const words = command.length > 0 ? command : [(await lackOfProgram("/bin/bash")) === null ? "/bin/bash" : "/bin/sh"];
    const joined = ["/bin/sh", "-c", joinScript, "sh", ...this.#launcher.locate(task).cgroups, "--", ...words];
    return execute({ command: joined, environment, cwd: workFolderOf(task), terminal });
  }
}

/** Why a workload could not run it, or null. */
export async function lackOfProgram(program: string, path = searchPath, cwd = "/"): Promise<string | null> {
  const isPath = program.includes("/");
  const isProgram = async (file: string): Promise<boolean> =>
    access(file, constants.X_OK).then(async () => (await stat(file)).isFile());
  const looks = (isPath ? [""] : path.split(":")).map((folder) => isProgram(resolve(cwd, folder, program)).catch(() => false));
  if ((await Promise.all(looks)).includes(true)) return null;
  return isPath ? `${program} is missing or not executable` : `${program} is not installed`;
}

function commandOf({ template: { command, artifact } }: Task): readonly string[] {
  if (command.length > 0 || artifact === undefined) return command;
  return [...(/\.jar$/i.test(artifact.name) ? ["java", "-jar"] : []), `./${artifact.name}`];
}

const environmentOf = (task: Task, { environment }: Inputs): Inputs["environment"] => ({
  PATH: searchPath,
  HOME: workFolderOf(task),
  ...environment,
});

/** A path in the working folder, with its parent made and nothing at it. */
async function vacated(task: Task, path: string): Promise<string> {
  const target = resolve(workFolderOf(task), path);
  if (!target.startsWith(`${workFolderOf(task)}/`)) throw new Error(`${path} is outside the working folder`);
  await mkdir(dirname(target), { recursive: true });
  await rm(target, { force: true });
  return target;
}
