/** Runs Firecracker under its jailer. What is assumed of that program is in testing/fake-jailer.sh, with its sources. */
import { mkdir, realpath, rm, symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";
import { claimEngineUid } from "./engine-user.ts";

/** A file that the engine opens by this name, in its working folder. A relative path is in the run folder. */
export interface EngineFile {
  readonly name: string;
  readonly path: string;
  /** "read": anybody may read it. "secret": only its owner may. */
  readonly use: "read" | "secret" | "write" | "device";
}

/** The engine makes these in its working folder. The agent finds them in the run folder. */
const sockets = ["api", "vsock"];

/** The command that runs the engine with these files. Where there can be no jail, it runs as the agent's user, and `lack` says why. */
export async function engineCommand(
  task: Task,
  runFolder: string,
  files: readonly EngineFile[],
  options: readonly string[],
): Promise<{ readonly command: readonly string[]; readonly lack: string | null }> {
  // The jailer fails where its device files exist already.
  for (const name of ["jail", ...sockets, ...files.map((file) => file.name)])
    await rm(join(runFolder, name), { recursive: true, force: true });
  const uid = await claimEngineUid(task, runFolder);
  const lack = await prepareJail(runFolder, uid, files);
  if (lack !== null) {
    for (const { name, path } of files) await symlink(path, join(runFolder, name));
    return { command: ["firecracker", ...options], lack };
  }
  // The jailer names its folder after the program's real file, such as firecracker-v1.13.1-x86_64.
  const program = await realpath((await runTool("sh", ["-c", "command -v firecracker"])).trim());
  const root = join("jail", basename(program), "machine", "root");
  await mkdir(join(runFolder, root), { recursive: true });
  for (const name of sockets) await symlink(join(root, name), join(runFolder, name));
  const script = [
    // The run folder's file system is usually mounted without devices and programs, and the jailer puts both into the jail.
    `mount -n --bind ${quoted(root)} ${quoted(root)}`,
    `mount -n -o remount,bind,dev,exec,nosuid ${quoted(root)}`,
    ...files.map((file) => showFile(file, quoted(join(root, file.name)), uid)),
    'exec "$@"',
  ];
  // Without --daemonize and --new-pid-ns the engine keeps this process and its output. Without --cgroup it stays in the task's cgroups.
  const jailer = [
    "jailer",
    "--id",
    "machine",
    "--exec-file",
    program,
    "--uid",
    `${uid}`,
    "--gid",
    `${uid}`,
    "--chroot-base-dir",
    "jail",
  ];
  return {
    command: ["unshare", "--mount", "--propagation=slave", "sh", "-ec", script.join("\n"), "sh", ...jailer, "--", ...options],
    lack,
  };
}

/** Gives the disks to the jail's user, and tries what else takes privileges. Resolves with the obstacle, or null. */
async function prepareJail(runFolder: string, uid: number, files: readonly EngineFile[]): Promise<string | null> {
  const missing = await failureMessage(runTool("jailer", ["--version"]));
  if (missing !== null) return missing;
  if (process.getuid?.() !== 0) return "the agent does not run as root";
  const disks = files.flatMap(({ path, use }) => (use === "write" ? path : []));
  const trial = `mkdir jail; mknod jail/null c 1 3; chown -h +${uid}:+${uid} -- jail/null "$@"`;
  return failureMessage(runTool("unshare", ["--mount", "sh", "-ec", trial, "sh", ...disks], { cwd: runFolder }));
}

/** Mounts reach across file systems, as hard links do not. They exist only in the engine's namespace, and end with it. */
function showFile({ path, use }: EngineFile, target: string, uid: number): string {
  const source = quoted(path);
  const chown = `chown +${uid}:+${uid} --`;
  // The Rust mknod takes only decimal numbers.
  if (use === "device")
    return `mknod -m 600 ${target} b $(printf '%d ' $(stat -Lc '0x%t 0x%T' -- ${source})); ${chown} ${target}`;
  const mount = `touch ${target}; mount -n -o bind${use === "write" ? "" : ",ro"} -- ${source} ${target}`;
  return use === "secret" ? `${chown} ${source}; ${mount}` : mount;
}
