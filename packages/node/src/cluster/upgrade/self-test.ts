/** Tests an unpacked release before it gets its place in a node's folder. Each test loads only what is not yet known to run on this machine. */
import { join } from "node:path";
import { parseAetherRelease } from "@aether/core/internal/cluster/upgrade/manifest";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import type { CommandLine } from "../../host/own-command-line.ts";
import { agentCommandLine } from "./agent-programs.ts";
import { buildOfFile, runProgram } from "./archive.ts";
import { commandLineOf } from "./program.ts";

/** Rejects with the reason. */
export type SelfTest = (folder: string, release: AetherRelease) => Promise<void>;

const selfTestMs = 60_000;

/** Its Node starts here, its compiled modules load, and it is what its manifest says. */
export const testMember: SelfTest = async (folder, release) => {
  const output = await runRelease(release, commandLineOf(folder, release, ["--release"]));
  const id = parseAetherRelease(output)?.id;
  if (id !== release.id) throw new Error(`the program calls itself ${id ?? "nothing"}, not ${release.id}`);
};

/** Its Node starts here, and the agent's program loads. The trial checks what that calls itself. */
export const testAgent: SelfTest = async (folder, release) => {
  await runRelease(release, agentCommandLine(folder, ["agent", "--help"]));
};

/** For a copy of the running member. Its program has the bytes that run already, so only its Node and the log's compiled module are tried. */
export const testOwnCopy: SelfTest = async (folder, release) => {
  const build = await buildOfFile(join(folder, "aetherd.js"), release.node);
  if (release.id !== `${release.version}+${build}`)
    throw new Error(`the installed aetherd.js is no longer that of ${release.id}`);
  const logModule = join(folder, "node_modules/classic-level");
  await runRelease(release, [join(folder, "bin/node"), "--require", logModule, "--eval", "0"]);
};

function runRelease({ id }: AetherRelease, [node, ...args]: CommandLine): Promise<string> {
  return runProgram(node, args, selfTestMs).catch((error: Error) => {
    const cause = error.message.endsWith("EACCES") ? " (is the data folder mounted noexec?)" : "";
    throw new Error(`${id} does not start on this machine: ${error.message}${cause}`);
  });
}
