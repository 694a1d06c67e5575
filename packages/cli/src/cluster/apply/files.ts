/** `aether apply FILE…`: finds out what kind each file is, and hands it to the command of that kind. */
import { stat } from "node:fs/promises";
import { decodeToml } from "@aether/core/internal/config/toml/text";
import { deployCommands } from "../../delivery/deploy/commands.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { detectKinds } from "../../base/terminal/file-kind.ts";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { workloadCommands } from "../../workloads/workload/commands.ts";
import { run as applyDeclarations } from "./fleet-files.ts";

type Verb = "run" | "deploy";

/** Cluster and fleet files go first, since workloads may name their pools. The others follow in their order, up to the first failure. */
export const run: Run = async (call, shell) => {
  const declarations: string[] = [];
  const releases: Invocation[] = [];
  for (const file of new Set(call.texts("file"))) {
    const verb = await chooseVerb(file);
    if (verb === undefined) declarations.push(file);
    else releases.push(delegate(verb, file, call));
  }
  if (releases.length === 0) return await applyDeclarations(call, shell);
  // A revision vouches for a reviewed plan, which holds no workloads; and --prune would seem to remove those that are not named.
  if (call.text("revision") !== undefined || call.switched("prune"))
    throw usage(
      `--revision and --prune are for fleet files, and ${printable(releases[0]?.arg("file") ?? "")} is none`,
      "apply the fleet files in a command of their own",
    );
  // A mistake in the last file must not leave the first ones applied. Standard input is never among these: it can be read only once.
  for (const release of releases) await validateFile(release, shell);
  if (declarations.length > 0) {
    const code = await applyDeclarations(
      { ...call, texts: (name) => (name === "file" ? declarations : call.texts(name)) },
      shell,
    );
    if (code !== exit.done) return code;
  }
  for (const release of releases) {
    const code = await (await release.command.load()).run(release, shell);
    if (code !== exit.done) return code;
  }
  return exit.done;
};

/** Undefined for all that the reader of fleet files takes, or has the better words to refuse: folders, pipes, JSON, broken files. */
async function chooseVerb(file: string): Promise<Verb | undefined> {
  if (file === "-" || (await stat(file).catch(() => null))?.isFile() !== true) return undefined;
  const text = await readTextFile(file, { what: "the file", hint: "", decode: decodeToml }).catch(() => "");
  const kinds = detectKinds(text);
  if (kinds.length === 0 || kinds.includes("fleet file") || kinds.includes("cluster file")) return undefined;
  return kinds.includes("blueprint") ? "deploy" : "run";
}

/** The command line `aether VERB FILE`, with the flags of `call` that it has too. */
function delegate(verb: Verb, file: string, call: Invocation): Invocation {
  const timeoutMs = call.duration("timeout");
  const flags = [
    ...["dry-run", "detach"].filter((name) => call.switched(name)).map((name) => `--${name}`),
    ...["output", "context", "endpoint"]
      .filter((name) => call.text(name) !== undefined)
      .map((name) => `--${name}=${call.text(name)}`),
    ...(timeoutMs === undefined ? [] : [`--timeout=${timeoutMs}ms`]),
  ];
  const parsed = parseCommandLine([verb, ...flags, "--", file], [...workloadCommands, ...deployCommands], []);
  if (parsed.kind !== "run") throw new Error(`${verb} was given --help`);
  return parsed.call;
}

async function validateFile(release: Invocation, shell: Shell): Promise<void> {
  if (release.command.path[0] === "deploy") await (await import("../../delivery/deploy/deploy.ts")).readBlueprint(release, shell);
  else await (await import("../../workloads/workload/file.ts")).readWorkloadFile(release.arg("file"), undefined, shell.env);
}
