/**
 * Turns the mounts of a task's namespace into shell commands for root. Each call of mount(8) takes milliseconds out of the workload's own
 * CPU limit. So the mounts go into one table in the format of fstab(5), in the task's run folder, wherever that gives the same result.
 */
import { hash } from "node:crypto";
import { existsSync, lstatSync } from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { writeAtomicallySync } from "@aether/system/internal/durable-file";
import { makeRunFolder, runPath } from "./launcher.ts";
import type { Task } from "./runtime.ts";

type Place = Pick<Task, "folder">;
type Files = Readonly<Record<string, string>>;

export interface Mount {
  /** The path to bind, or a new file system. */
  readonly source: string | { readonly type: "tmpfs" | "proc" };
  readonly target: string;
  readonly options: readonly string[];
  /** It is left out if its target is no folder. */
  readonly ifPresent?: boolean;
}

/**
 * A string is a shell command between two mounts, which then get a command each. A table skips an entry whose source the node has at the
 * same target, even if an earlier entry has hidden that. So such a bind must not be in one.
 */
export type MountStep = Mount | string;

/** `files` has, for each path, the file to mount over it. */
export const listFileMounts = (files: Files = {}): readonly (Mount & { readonly source: string })[] =>
  Object.entries(files).map(([target, source]) => ({ source, target, options: ["bind", "ro"] }));

/** One command for each file. They need no run folder. */
export const fileMountLines = (files?: Files): readonly string[] =>
  listFileMounts(files).map((mount) => formatCommand("none", mount.source, mount));

/** Commands for `sh -e` that take the steps in their order, and fail unless all have succeeded. */
export function requiredMountLines(task: Place, steps: readonly MountStep[]): readonly string[] {
  const table = writeTable(task, steps);
  if (table === null) return steps.map((step) => (typeof step === "string" ? step : formatMountCommand(task, step)));
  // mount(8) also reports success if it gives up between two entries, as when it cannot read the present mounts.
  const check = `[ -c ${quoted(table)} ] || { echo "aether: mount has left out mounts" >&2; exit 32; }`;
  return [mountAll(table) + formatCleanup(steps), check];
}

/** mount(8) goes on after a failed entry. If that was to cover a folder, the mount points below it are then made on the node. */
function formatCleanup(steps: readonly MountStep[]): string {
  const made = steps.flatMap((step) => (typeof step !== "string" && step.options.includes("X-mount.mkdir") ? step.target : []));
  if (made.length === 0) return "";
  const points = made.map(quoted).join(" ");
  return ` || { /bin/umount -n --lazy ${points} 2>/dev/null || :; /bin/rmdir ${points} 2>/dev/null || :; exit 32; }`;
}

/** Commands that try each mount, and ignore failures. */
export function optionalMountLines(task: Place, mounts: readonly Mount[]): readonly string[] {
  const table = writeTable(task, mounts);
  const commands = table === null ? mounts.map((mount) => formatMountCommand(task, mount)) : [mountAll(table)];
  return commands.map((command) => `${command} 2>/dev/null || :`);
}

const mountAll = (table: string): string => `/bin/mount -n --all --fstab ${quoted(table)}`;

/**
 * Returns the table's path, or null if each step needs its own command. The last entry mounts /dev/null over the table, as proof that it was
 * read to its end. The name follows from the mounts, so an exec cannot change the table of a start.
 */
function writeTable(task: Place, steps: readonly MountStep[]): string | null {
  if (steps.length < 2 || !steps.every(fitsTable)) return null;
  const mounts = steps.filter(({ ifPresent, target }) => ifPresent !== true || existsSync(target));
  try {
    const table = join(makeRunFolder(task), `fstab-${hash("sha256", JSON.stringify(mounts)).slice(0, 16)}`);
    const entries = [...mounts, { source: "/dev/null", target: table, options: ["bind"] }];
    if (!existsSync(table))
      writeAtomicallySync(table, entries.map((mount) => formatEntry(task, mount)).join(""), { mode: 0o600 });
    return table;
  } catch {
    // A full /run must not prevent a start.
    return null;
  }
}

function fitsTable(step: MountStep): step is Mount {
  if (typeof step === "string") return false;
  // An empty path would shift the fields of its entry.
  if (typeof step.source === "string" && !isAbsolute(step.source)) return false;
  // A link may lead into a folder that an earlier mount hides, which only the task's namespace can tell.
  return step.ifPresent !== true || lstatSync(step.target, { throwIfNoEntry: false })?.isDirectory() !== false;
}

function formatEntry(task: Place, mount: Mount): string {
  const { source, type } = describeSource(task, mount);
  return `${escapeField(source)} ${escapeField(mount.target)} ${type} ${mount.options.join(",")}\n`;
}

export function formatMountCommand(task: Place, mount: Mount): string {
  const { source, type } = describeSource(task, mount);
  const command = formatCommand(type, source, mount);
  return mount.ifPresent === true ? `[ ! -d ${quoted(mount.target)} ] || ${command}` : command;
}

const formatCommand = (type: string, source: string, { options, target }: Mount): string =>
  `/bin/mount -n -t ${type} -o ${options.join(",")} ${quoted(source)} ${quoted(target)}`;

/** A new file system is named after the task, so that a table does not take one of the node's for it. */
const describeSource = (task: Place, { source }: Mount) =>
  typeof source === "string" ? { source, type: "none" } : { source: basename(runPath(task)), type: source.type };

/** Every ASCII character that could mean something in a table is written as its octal code. */
const escapeField = (path: string): string =>
  path.replaceAll(/[^\w./\P{ASCII}-]/gu, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`);
