/** Folders of the node in a QEMU guest: one virtiofsd for each. */
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { isAbsolute, join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";

/** Distributions keep it out of the PATH, so one that is there was put there on purpose. */
const daemon = () =>
  [...(process.env["PATH"] ?? "").split(":").filter(isAbsolute), "/usr/libexec", "/usr/lib/qemu", "/usr/lib"]
    .map((folder) => join(folder, "virtiofsd"))
    .find((path) => existsSync(path));

/** Starts the daemon as a machine would, on an empty folder. */
export async function probeVirtiofs(): Promise<string | null> {
  if (daemon() === undefined) return "virtiofsd is not installed";
  if ((await failureMessage(runTool("unshare", ["--mount", "true"]))) !== null)
    return "virtiofsd needs an agent that runs as root";
  const cwd = await mkdtemp(join(tmpdir(), "aether-virtiofs-"));
  const trial = runTool("sh", ["-c", `${serveCommand("trial", "trial", true)}\nkill -9 $!; wait`], { cwd, timeout: 30_000 });
  const obstacle = await failureMessage(trial);
  await rm(cwd, { recursive: true, force: true });
  return obstacle?.replace(/^sh failed/, "virtiofsd does not start") ?? null;
}

export const virtiofsCommands = ({ template }: Task): string[] =>
  template.mounts.map(({ source, readOnly }, at) => serveCommand(`mount${at}`, source, readOnly));

/**
 * The bind mount enforces `readOnly` on the node, where the guest cannot undo it. Two programs have the name virtiofsd: QEMU's own up to 7.2,
 * and the one in Rust, which knows `--shared-dir`. Each exits at the other's option for the log level.
 */
function serveCommand(name: string, source: string, readOnly: boolean): string {
  const program = quoted(daemon() ?? "virtiofsd");
  const serve = `case $(${program} --help 2>&1) in
  *--shared-dir*) set -- --shared-dir="$PWD/${name}" --log-level=error ;;
  *) set -- -o source="$PWD/${name}" -o log_level=err ;;
esac
mount -o bind${readOnly ? ",ro" : ""} -- ${quoted(source)} ${name} &&
exec ${program} --socket-path=${name}.sock --rlimit-nofile="$(ulimit -Hn)" "$@"`;
  return `mkdir -p ${name}; rm -f ${name}.sock
unshare --mount sh -c ${quoted(serve)} &
until [ -S ${name}.sock ]; do kill -0 $! 2>/dev/null || exit 1; sleep 0.02; done`;
}
