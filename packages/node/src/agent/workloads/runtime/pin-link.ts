/**
 * Keeps a process from removing or replacing the links to its volumes. A link is pinned, and not replaced by a mount of the volume, because
 * `rm -rf` on the working folder would empty a mounted volume.
 */
import { constants, existsSync } from "node:fs";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { installedNode } from "../../installed-program.ts";
import type { Task } from "./runtime.ts";
import { workFolderOf } from "./work-folder.ts";

const inPerl = embed(import.meta.url, "./pin-link.pl");
const inNode = embed(import.meta.url, "./pin-link.program.ts");
const O_PATH = 0o10_000_000;
/** These open a link itself. The process may change the path's parts meanwhile, so none is followed. */
const openFlags = O_PATH | constants.O_NOFOLLOW;

/**
 * Shell commands for root in the task's mount namespace, before anything hides the agent's folder. A link that cannot be pinned is left to
 * volume-links.ts, as under an agent without root.
 */
export function pinLinkLines(task: Task, hasPerl = existsSync("/usr/bin/perl")): readonly string[] {
  const program = hasPerl ? ["/usr/bin/perl", "-e", inPerl] : [installedNode(), "--eval", inNode];
  // With the newer system calls, mount(8) would not reach a link by its descriptor. The workload's variables must not steer the program.
  const command = ["/usr/bin/env", "-i", "LIBMOUNT_FORCE_MOUNT2=always", ...program, "--", String(openFlags), workFolderOf(task)];
  return task.template.volumes.map(({ path }) => `${[...command, ...path.split("/")].map(quoted).join(" ")} 2>/dev/null || :`);
}
