/** Folders of the node in a QEMU guest: one virtiofsd for each. */
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { isAbsolute, join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";

const startVirtiofsdSource = embed(import.meta.url, "./start-virtiofsd.sh");
const virtiofsdSource = embed(import.meta.url, "./virtiofsd.sh");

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

const serveCommand = (name: string, source: string, readOnly: boolean): string =>
  fillScript(startVirtiofsdSource, {
    serve: virtiofsdSource,
    program: daemon() ?? "virtiofsd",
    name,
    source,
    mount_options: readOnly ? "bind,ro" : "bind",
  });
