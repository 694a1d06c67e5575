/**
 * The part `nomad`. Three nodes of each side run one after the other, in a network namespace with only loopback, and with each
 * side's default times. An Aether node is a member and an agent; a Nomad node is a server and a client with `raw_exec`. The
 * workloads are `sleep`.
 *
 * A time runs from the start of the command until the process has written a line. Memory is the PSS of all processes but the
 * workloads. Both sides update one instance at a time, and a death is SIGKILL of all that belongs to the third node.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { isOnPath } from "../../scripts/tools/environment.ts";
import { step } from "../agents/meters.ts";
import type { Stage } from "../stage.ts";
import { output } from "./side.ts";
import type { Story } from "./story.ts";
import type { DayFigures, IdleFigures, NomadData, SeparateFigures, SideFigures, WholeFigures } from "./tables.ts";

const home = join(homedir(), ".cache/aether-nomad");
const programOf = (name: string): string => join(home, "bin", name);
export const nomad = programOf("nomad");
const companions = ["Consul", "Vault", "Traefik"];

/** Without the Node.js of this checkout: the command is started by the machine's own, as after `npm install`. */
const path = [...(process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules")), "/usr/sbin"];
const env = { PATH: path.join(delimiter) };

export async function measureNomad({ options }: Stage): Promise<NomadData> {
  const packages = ["nomad", ...companions.map((name) => name.toLowerCase())];
  const missing = packages.map(programOf).find((program) => !existsSync(program));
  if (missing !== undefined)
    throw new Error(`there is no ${missing}: micromamba create -p ${home} -c conda-forge ${packages.join(" ")}`);
  if (!isOnPath("haproxy")) throw new Error("haproxy is not installed; npm run test:tools fetches it");
  const length = options.quick ? "quick" : "full";
  const measure = async (name: string, ...args: string[]): Promise<SideFigures> => ({
    ...(await step(`${name}: a day`, runStory<DayFigures>("day", [length, ...args]))),
    ...(await step(`${name}: separate workloads`, runStory<SeparateFigures>("separate", [length, ...args]))),
  });
  return {
    nodeVersion: await versionOf("node", "--version"),
    nomadVersion: await versionOf(nomad, "--version"),
    whole: await step("both as a whole, idle", measureWhole(length)),
    aether: await measure("Aether"),
    nomad: await measure("Nomad", nomad),
  };
}

export const versionOf = async (program: string, word: string): Promise<string> =>
  /\d[\d.]+/.exec(await output(program, [word], env))![0];

/** Both sides at once: they share no program, and together they leave the cores almost idle. */
export async function measureWhole(length: "quick" | "full"): Promise<WholeFigures> {
  const programs = new Array<string>();
  for (const name of companions) programs.push(`${name} ${await versionOf(programOf(name.toLowerCase()), "version")}`);
  const [aether, stack] = await Promise.all([
    runStory<IdleFigures>("whole", [length]),
    runStory<IdleFigures>("whole", [length, nomad]),
  ]);
  return { programs, aether, stack };
}

/** The end of the PID namespace ends all that the story has started. Its init is a shell, because that reaps orphans. */
export async function runStory<Figures>(story: Story, args: readonly string[]): Promise<Figures> {
  const folder = mkdtempSync(join(tmpdir(), "aether-bench-"));
  const namespaces = ["--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
  const program = [process.execPath, join(import.meta.dirname, "story.ts"), story, folder, ...args];
  try {
    return JSON.parse(await output("unshare", [...namespaces, "sh", "-c", '"$@"; exit $?', "sh", ...program], env)) as Figures;
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
