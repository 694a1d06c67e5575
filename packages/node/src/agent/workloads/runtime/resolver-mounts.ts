/** Gives a program of the node a resolv.conf of its own, in a mount namespace. */
import { readlinkSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { behindPassage, passageOf } from "./confinement.ts";
import { fileMountLines } from "./mount-table.ts";
import type { Task } from "./runtime.ts";
import { runTool } from "./tool.ts";

/**
 * Wraps a command that runs as the agent's user. Programs have absolute paths, because PATH may be the workload's. Without root it takes a user
 * namespace, in which it keeps its user.
 */
export function withResolver({ resolver }: Pick<Task, "resolver">, command: readonly string[]): readonly string[] {
  // If the node's file is missing at this moment, the program starts with what the node has.
  const mounts = fileMountLines(resolver?.files).map((line) => `${line} || :`);
  if (mounts.length === 0) return command;
  const isRoot = process.getuid?.() === 0;
  return [
    "/usr/bin/unshare",
    "--mount",
    "--propagation=slave",
    ...(isRoot ? [] : ["--map-current-user", "--keep-caps"]),
    "/bin/sh",
    "-ec",
    [...mounts, `exec ${isRoot ? "" : "/usr/bin/setpriv --inh-caps=-all --ambient-caps=-all "}"$@"`].join("\n"),
    "sh",
    ...command,
  ];
}

/** For the end of a failed mount's message. Since 24.04 Ubuntu lets only root mount in a user namespace. */
export function explainUserNamespaces(isRoot = process.getuid?.() === 0, procFolder = "/proc"): string {
  const isRestricted = textIn(`${procFolder}/sys/kernel/apparmor_restrict_unprivileged_userns`).trim() === "1";
  if (isRoot || !isRestricted) return "";
  return "; AppArmor forbids user namespaces: run the agent as root, or sysctl kernel.apparmor_restrict_unprivileged_userns=0";
}

/** When a file is replaced on the node, as by a DHCP client, Linux drops what other mount namespaces have mounted over it. */
export async function remount(
  task: Pick<Task, "resolver" | "account"> & Partial<Pick<Task, "folder">>,
  pid: number | undefined,
  wanted = task.resolver?.files ?? {},
): Promise<void> {
  const { folder = "" } = task;
  const mounted = pid === undefined ? "" : textIn(`/proc/${pid}/mountinfo`);
  const lost = Object.entries(wanted).filter(([, source]) => !mounted.includes(`/${basename(source)} `));
  if (mounted === "" || lost.length === 0) return;
  const namespace = await open(`/proc/${pid}/ns/mnt`);
  try {
    const held = `/proc/${process.pid}/fd/${namespace.fd}`;
    // Never enter if the workload has its own user namespace, where it may have replaced /bin/sh. It cannot leave that one, so the check holds.
    if (readlinkSync(`/proc/${pid}/ns/user`) !== readlinkSync("/proc/self/ns/user")) return;
    if (readlinkSync(held) === readlinkSync("/proc/self/ns/mnt")) return;
    const isDataDirHidden = mounted.includes(` ${passageOf({ folder })} `);
    const files = lost.map(([path, source]) => [path, isDataDirHidden ? behindPassage({ folder }, source) : source] as const);
    await runTool("nsenter", [`--mount=${held}`, "/bin/sh", "-ec", fileMountLines(Object.fromEntries(files)).join("\n")]);
  } finally {
    await namespace.close();
  }
}
