/** Folders of the node in a QEMU guest: one virtiofsd for each. */
import { existsSync } from "node:fs";
import { quoted } from "@aether/core/text/shell-quote";
import type { Task } from "../runtime.ts";
import { obstacleOf, runTool } from "../tool.ts";

const daemon = () => ["/usr/libexec/virtiofsd", "/usr/lib/qemu/virtiofsd", "/usr/lib/virtiofsd"].find((path) => existsSync(path));

export async function probeVirtiofs(): Promise<string | null> {
  if (daemon() === undefined) return "virtiofsd is not installed";
  return (await obstacleOf(runTool("unshare", ["--mount", "true"]))) === null
    ? null
    : "virtiofsd needs an agent that runs as root";
}

/** The bind mount enforces `readOnly` on the node, where the guest cannot undo it. */
export const virtiofsCommands = ({ template }: Task): string[] =>
  template.mounts.map(({ source, readOnly }, at) => {
    const name = `mount${at}`;
    const serve = `mount -o bind${readOnly ? ",ro" : ""} -- ${quoted(source)} ${name} &&
exec ${daemon() ?? "virtiofsd"} --socket-path=${name}.sock --rlimit-nofile="$(ulimit -Hn)" -o source="$PWD/${name}" -o log_level=err`;
    return `mkdir -p ${name}; rm -f ${name}.sock
unshare --mount sh -c ${quoted(serve)} &
until [ -S ${name}.sock ]; do kill -0 $! 2>/dev/null || exit 1; sleep 0.02; done`;
  });
