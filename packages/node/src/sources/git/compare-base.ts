/** Compares parts of a commit with the applied one, for the rules in overrides.ts and compose-projects.ts of core/src/sources/git-source. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { FileObject } from "@aether/core/internal/sources/file/read";
import type { Comparison, ComposeProject } from "@aether/core/internal/sources/git-source/commands";
import { secretId } from "@aether/core/internal/sources/git-source/overrides";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { idOf } from "@aether/core/internal/sources/object/object";
import { InputFault } from "../../base/process/input-fault.ts";
import { FileReader } from "./commit-files.ts";
import type { CommitTree } from "./commit-tree.ts";
import type { Pinner } from "./pins.ts";
import { readSecrets, type Reading, type SecretPorts } from "./read-commit.ts";

export interface ComparedCommits {
  readonly spec: SourceSpec;
  /** `pinner` knows what its tags stood for when it was applied. */
  readonly base: { readonly tree: CommitTree; readonly pinner: Pinner };
  readonly next: { readonly tree: CommitTree; readonly reading: Reading };
}

/** Leaves out what the applied commit does not have, and what can no longer be read of it. */
export async function compareWithBase(
  ids: ReadonlySet<string>,
  commits: ComparedCommits,
  ports: SecretPorts,
): Promise<readonly Comparison[]> {
  const { spec, base, next } = commits;
  const files = await unlessUnreadable(new FileReader(base.tree, spec, base.pinner.projectPorts).readAll());
  if (files === undefined) return [];
  const compared = next.reading.secrets.filter(({ path }) => ids.has(secretId(path)));
  const ofHeld = next.reading.secrets.filter(({ project }) => project !== undefined && ids.has(`application/${project}`));
  const needsEarlier = compared.length + ofHeld.length > 0;
  const earlier = needsEarlier ? await unlessUnreadable(readSecrets(base.tree, files, spec, ports)) : undefined;
  const earlierValues = new Map(earlier?.secrets.map(({ path, sealed }) => [path, sealed]));
  // A commit that corrects a value of `.env` changes neither the Compose file nor the spec.
  const hasNewValue = (name: string): boolean =>
    earlier !== undefined &&
    ofHeld.some(({ path, sealed, project }) => project === name && !isSameJson(earlierValues.get(path), sealed));
  const comparisons: Comparison[] = [];
  for (const object of files.objects.filter((each) => ids.has(idOf(each)))) {
    const isChanged =
      (object.kind === "application" && hasNewValue(object.name)) || (await unlessUnreadable(isObjectChanged(object, commits)));
    if (isChanged !== undefined) comparisons.push({ id: idOf(object), isChanged });
  }
  for (const { path, sealed } of compared) {
    // Equal values are sealed to equal bytes, whereas SOPS gives another ciphertext each time.
    const before = earlierValues.get(path);
    if (before !== undefined) comparisons.push({ id: secretId(path), isChanged: !isSameJson(before, sealed) });
  }
  return comparisons;
}

/** Keeps the changes of routes and of running services that the applied commit would make too. The others are what the new commit asks for. */
export async function withUnaskedChanges({ spec, base, next }: ComparedCommits): Promise<readonly ComposeProject[]> {
  const files = await unlessUnreadable(new FileReader(base.tree, spec, base.pinner.projectPorts).readAll());
  return next.reading.projects.map((project) => {
    const before = files?.projects.find(({ application }) => application === project.application);
    return {
      ...project,
      sensitiveChanges: project.sensitiveChanges.filter((line) => before?.sensitiveChanges.includes(line) !== false),
    };
  });
}

/** Any edit of its file counts, so that a comment can ask for another try. So does a change of the code or the image that the file names. */
async function isObjectChanged(before: FileObject, { base, next }: ComparedCommits): Promise<boolean> {
  const after = next.reading.places.get(idOf(before));
  if (after === undefined || contentIdOf(before, base.tree) !== contentIdOf(after, next.tree)) return true;
  const pinned = next.reading.objects.find((object) => idOf(object) === idOf(before));
  return !isSameJson(await base.pinner.pin(before), pinned);
}

function contentIdOf({ document }: FileObject, tree: CommitTree): string | undefined {
  const entry = tree.find(`./${document.file}`);
  return "id" in entry ? entry.id : undefined;
}

export const unlessUnreadable = <T>(reading: Promise<T>): Promise<T | undefined> =>
  reading.catch((error: unknown) => {
    if (error instanceof InputFault) return undefined;
    throw error;
  });
