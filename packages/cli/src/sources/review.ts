/** What `aether validate` and `aether diff` add to `aether apply`: they also check files that a git source will read. */
import { readdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import type { PlanFault } from "@aether/core/internal/sources/apply/shapes";
import { findSecretFault, isSopsFile, looksEncrypted, noteUndecrypted } from "@aether/node/internal/sources/git/commit-rules";
import type { Invocation } from "../base/terminal/command.ts";
import { counted } from "../base/terminal/counted.ts";
import { usage } from "../base/terminal/failure.ts";
import { throwAsFailure } from "../base/terminal/input-fault.ts";
import { printable } from "../base/terminal/printable.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { homePath, readTextFile } from "../base/terminal/text-file.ts";
import { isDocumentName, readIfForeign, realPathOf } from "../metal/fleet-file/files.ts";
import { warn } from "../workloads/workload/warnings.ts";
import { inFile, readAllFiles, type Files } from "./files.ts";
import type { ProjectSession } from "./projects.ts";

export interface ReviewedFiles extends Files {
  readonly sopsFiles: readonly string[];
  readonly secrets: readonly { readonly name: string; readonly file: string }[];
}

export interface Review {
  /** Undefined: none was given. */
  readonly owner: string | undefined;
  readonly secrets: ReviewedFiles["secrets"];
}

const isGitOwner = (owner: string | undefined): boolean => owner?.startsWith("git:") === true;

/** Prints which secrets the SOPS files have. Throws a Failure for the first of them that a source would refuse with any key. */
export async function readForReview(call: Invocation, shell: Shell, owner?: string): Promise<ReviewedFiles> {
  const { sopsFiles, undecrypted, others } = await findSopsFiles(call.texts("file"));
  warn(shell, undecrypted.map(noteUndecrypted));
  const files = await readAllFiles(call, shell, others, isGitOwner(owner));
  const fileOf = new Map<string, string>();
  for (const file of sopsFiles) {
    const text = await readTextFile(file, { what: "the SOPS file", bytesMax: 2 * 2 ** 20, decode: decodeText });
    const listed = import("@aether/node/internal/sources/git/sops").then(({ listSops }) => listSops(text));
    const { names, skipped } = await inFile(file, listed.catch(throwAsFailure));
    for (const name of names) {
      const fault = findSecretFault(name, fileOf);
      if (fault !== undefined) throw usage(printable(`${file}: the secret ${name} ${fault}`), "see docs/handbook/git.md");
      fileOf.set(name, file);
    }
    if (skipped.length > 0) warn(shell, [`${file}: empty or not encrypted, and so left out: ${skipped.join(", ")}`]);
    const found = `${file} has ${counted(names.length, "secret")} for a git source: ${names.join(", ")}`;
    if (names.length > 0) shell.err(`note: ${printable(found)}; values are not decrypted, and not compared\n`);
  }
  return { ...files, sopsFiles, secrets: Array.from(fileOf, ([name, file]) => ({ name, file })) };
}

/** The converter is loaded only for a Compose file. */
export const withProjects = async (files: Files, session: ProjectSession, ofSops: readonly string[]): Promise<Files> =>
  files.composeFiles.length === 0 ? files : (await import("./projects.ts")).addProjects(files, session, ofSops);

/** `others`: the paths that have more than SOPS files. */
async function findSopsFiles(paths: readonly string[]) {
  const found = new Map<string, string>();
  const others: string[] = [];
  const undecrypted: string[] = [];
  for (const path of paths.map(homePath)) {
    // If it is no folder, or one that cannot be read, its reader names the cause.
    const names = await readdir(path).catch(() => null);
    // The hidden .sops.yaml is the configuration of sops.
    const visible = (names?.toSorted().map((name) => join(path, name)) ?? [path]).filter(
      (file) => !basename(file).startsWith("."),
    );
    const files = visible.filter(isSopsFile);
    if (names !== null) undecrypted.push(...visible.filter(looksEncrypted));
    for (const file of files) found.set(realPathOf(file), file);
    if (files.length === 0 || visible.some(isOwnDocument)) others.push(path);
  }
  return { sopsFiles: [...found.values()], undecrypted, others };
}

const isOwnDocument = (file: string): boolean => isDocumentName(basename(file)) && readIfForeign(file) === undefined;

/** The names of the secrets that are set together with the objects. Only a git source sets any. */
export const secretsOf = (review: Review | undefined): readonly string[] =>
  isGitOwner(review?.owner) ? (review?.secrets ?? []).map(({ name }) => name) : [];

/** The cluster's hint is for `aether apply`. */
export const withReviewHint = (fault: PlanFault): PlanFault =>
  isGitOwner(fault.owner)
    ? { ...fault, hint: `to see what a commit would change, add --owner ${fault.owner?.replace(/@.*/, "")}` }
    : fault;
