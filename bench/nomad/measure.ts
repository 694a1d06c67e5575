/** The part `nomad`. The method is in docs/evidence/speed.md. */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { step } from "../agents/meters.ts";
import { output } from "./side.ts";
import type { NomadData, SideFigures } from "./tables.ts";

const home = join(homedir(), ".cache/aether-nomad");
const nomad = join(home, "bin/nomad");

/** Without the Node.js of this checkout: the command is started by the machine's own, as after `npm install`. */
const path = [...(process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules")), "/usr/sbin"];
const env = { PATH: path.join(delimiter) };

export async function measureNomad(): Promise<NomadData> {
  if (!existsSync(nomad)) throw new Error(`there is no ${nomad}: micromamba create -p ${home} -c conda-forge nomad`);
  const versionOf = async (program: string): Promise<string> => /\d[\d.]+/.exec(await output(program, ["--version"], env))![0];
  const measure = async (name: string, ...args: string[]): Promise<SideFigures> => ({
    ...(await step(`${name}: a day`, runStory("day", args))),
    ...(await step(`${name}: separate workloads`, runStory("separate", args))),
  });
  return {
    nodeVersion: await versionOf("node"),
    nomadVersion: await versionOf(nomad),
    aether: await measure("Aether"),
    nomad: await measure("Nomad", nomad),
  };
}

/** The end of the PID namespace ends all that the story has started. Its init is a shell, because that reaps orphans. */
async function runStory(story: string, args: readonly string[]): Promise<SideFigures> {
  const folder = mkdtempSync(join(tmpdir(), "aether-bench-"));
  const namespaces = ["--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
  const program = [process.execPath, join(import.meta.dirname, "story.ts"), story, folder, ...args];
  try {
    return JSON.parse(
      await output("unshare", [...namespaces, "sh", "-c", '"$@"; exit $?', "sh", ...program], env),
    ) as SideFigures;
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
