/** The files that `aether apply`, `diff` and `validate` name, read into objects. */
import { allKinds } from "@aether/core/internal/metal/fleet-file/kinds";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import { fileKeyOf } from "@aether/core/internal/metal/objects/keys";
import { noteForeign, type ForeignFile } from "@aether/core/internal/sources/file/foreign";
import {
  kindOf,
  placeAt,
  readFiles,
  type FileObject,
  type ReadFiles,
  type TextDocument,
} from "@aether/core/internal/sources/file/read";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import { buildFault, isComposeFile, noEnvironment } from "@aether/node/internal/sources/git/commit-rules";
import type { Invocation } from "../base/terminal/command.ts";
import { exit, Failure, usage } from "../base/terminal/failure.ts";
import { printable } from "../base/terminal/printable.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { homePath } from "../base/terminal/text-file.ts";
import { composeFlags } from "../delivery/compose/commands.ts";
import type { ComposeBlueprint } from "../delivery/compose/deploy.ts";
import { chosenName } from "../delivery/deploy/copies.ts";
import { faultsFailure, readDocuments, realPathOf } from "../metal/fleet-file/files.ts";
import { fileEnvironment } from "../workloads/workload/file.ts";
import { warn } from "../workloads/workload/warnings.ts";

export interface Files extends Omit<ReadFiles, "faults"> {
  /** All but the cluster's own and the Compose files. */
  readonly others: readonly TextDocument[];
  /** They are among `objects` only after projects.ts has read them. */
  readonly composeFiles: readonly string[];
  readonly projects: readonly ComposeBlueprint[];
  /** They have only pools and the objects for machines. */
  readonly hasOnlyMachineTables: boolean;
  /** The files of folders that are left out as other tools'. */
  readonly foreign: readonly ForeignFile[];
  /** They are read as a git source would read them from a commit. */
  readonly isCommit: boolean;
}

const pages = { "workload file": "workload", blueprint: "blueprint", "fleet file": "fleet", "cluster file": "cluster" };

/** Prints the warnings. Throws a Failure with the faults of all files. `isCommit`: it refuses what a git source does. */
export async function readAllFiles(call: Invocation, shell: Shell, paths = call.texts("file"), isCommit = false): Promise<Files> {
  const stage = call.text("stage");
  if (stage !== undefined && !isName(stage)) throw usage(`--stage must be ${nameValue.rule}`, "for example --stage production");
  const foreign: ForeignFile[] = [];
  const composeFiles = [
    ...new Map(
      paths
        .filter(isComposeFile)
        .map(homePath)
        .map((file) => [realPathOf(file), file]),
    ).values(),
  ];
  const stray = composeFlags.find(({ name }) => call.texts(name).length > 0);
  if (stray !== undefined && (composeFiles.length !== 1 || isCommit))
    throw usage(`--${stray.name} is for exactly one Compose file, and not for a git source`, "use include and .env instead");
  const documents = await readDocuments(
    paths.filter((path) => !isComposeFile(path)),
    (file) => foreign.push(file),
  );
  for (const note of noteForeign(foreign)) shell.err(`note: ${printable(note)}\n`);
  const around = (file: string) => ({
    ...fileEnvironment(file, shell.env),
    mayLackImages: !isCommit,
    ...(isCommit && noEnvironment),
  });
  const prunes = call.command.flags.some(({ name }) => name === "prune") && call.switched("prune");
  const { faults: found, ...read } = readFiles(documents, { around, stage, name: chosenName(call), allowsEmpty: !prunes });
  const faults = isCommit ? [...found, ...read.objects.flatMap(refuseBuild)] : found;
  if (faults[0] !== undefined) throw faultsFailure(faults, exit.usage, pageOf(documents, faults[0]));
  warn(shell, read.warnings);
  if (call.text("name") !== undefined && read.objects.length + composeFiles.length === 0)
    throw usage("--name is for a blueprint, and these files have none", "leave it out");
  const others = documents.filter((document) => !read.clusters.includes(document));
  const machineTables = new Set(["$schema", ...allKinds.map(fileKeyOf)]);
  return {
    ...read,
    others,
    composeFiles,
    projects: [],
    foreign,
    isCommit,
    hasOnlyMachineTables:
      composeFiles.length === 0 && others.every(({ tree }) => Object.keys(tree).every((key) => machineTables.has(key))),
  };
}

const refuseBuild = (object: FileObject): readonly PlacedFault[] =>
  object.workloads.some(({ sources }) => sources.some(({ from }) => from === "build")) ? [placeAt(object, buildFault)] : [];

/** The reference of the file that has this fault. */
export function pageOf(documents: readonly TextDocument[], fault: Partial<PlacedFault>): string {
  if (isComposeFile(fault.file ?? "")) return "docs/guides/delivery/compose-keys.md";
  const document = documents.find(({ file }) => file === fault.file);
  return `docs/reference/${pages[document === undefined ? "fleet file" : kindOf(document)]}-toml.md`;
}

/** Names the file in a failure, since a command may have read a thousand. */
export const inFile = <A>(file: string, work: Promise<A>): Promise<A> =>
  work.catch((error: unknown) => {
    throw error instanceof Failure
      ? new Failure(error.code, `${printable(file)}: ${error.message}`, error.hint, error.reason)
      : error;
  });
