/**
 * The way back from the cluster to git: a patch after which a source's files declare what others have made of its objects.
 *
 * The objects are taken in the order of their ids, and the changes to one file add up. For each object, the first step that applies decides:
 * 1. The commit does not declare the object: it is skipped, without a note.
 * 2. The object has a password that the commit lacks: it is left out with a note, because a patch is made to be committed.
 * 3. Single lines are edited, so that comments and paths stay. The result is read back, and counts only if it gives the cluster's object.
 * 4. The file is written again from an export, with a note, or is deleted with its object. A removed object always comes to this step.
 * 5. An export would lose something: the object is left out with a note.
 *
 * To pin an object of a file is to replace its paths, artifact names and image tags by digests, so that it compares with the cluster's.
 */
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from "diff";
import { valueAt } from "@aether/core/internal/config/cluster-reader";
import type { Table } from "@aether/core/internal/config/toml/file";
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { World } from "@aether/core/internal/kernel/world";
import { finish } from "@aether/core/internal/kernel/steps";
import { registry } from "@aether/core/internal/registry";
import { planObjects } from "@aether/core/internal/sources/apply/plan";
import { withPasswordsApart } from "@aether/core/internal/sources/file/password-files";
import { kindOf, type FileObject } from "@aether/core/internal/sources/file/read";
import { exportObjects, writeObject } from "@aether/core/internal/sources/file/write";
import { driftOf } from "@aether/core/internal/sources/git-source/progress";
import { actorOf, type GitSource } from "@aether/core/internal/sources/git-source/state";
import { idOf, objectText, parseId, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import { showObject, type ObjectShown } from "@aether/core/internal/sources/object/routes";
import { stringify } from "smol-toml";
import { InputFault } from "../../base/process/input-fault.ts";
import { inOrderOf, placeEdit, spellAsWritten } from "./blueprint-edits.ts";
import type { FileReader } from "./commit-files.ts";
import { isComposeFile } from "./commit-rules.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";
import { applyEdits, listEdits, parseText, withValue } from "./line-edits.ts";
import type { Pinner } from "./pins.ts";

/** The commit that the patch is for. */
interface Parts {
  readonly tree: CommitTree;
  readonly reader: FileReader;
  readonly pinner: Pinner;
}

type Patch = { patch: string; notes: string[] };

/** What becomes of a file for the sake of one object. */
type FileChange =
  | { readonly kind: "edited" | "rewritten"; readonly text: string }
  | { readonly kind: "deleted" }
  | { readonly kind: "impossible" };

interface PatchedFile {
  /** The text in the commit. */
  readonly before: string;
  /** The text after the changes so far, or null if the file is deleted. */
  readonly after: string | null;
}

/** The patch for the source's objects that others have changed or removed in the cluster. */
export function makeDriftPatch(world: World, source: GitSource, parts: Parts): Promise<Patch> {
  const driftedIds = driftOf(world, source).map(({ id }) => id);
  return makePatch(world, source, driftedIds, parts);
}

/**
 * The patch for objects that nobody has applied. They are planned in the source's own name, so the patch has only what a commit of the source
 * could do. Throws an InputFault with the plan's refusal or first fault. The cluster does not change.
 */
export function proposePatch(
  world: World,
  source: GitSource,
  objects: readonly DeclaredObject[],
  nowMs: number,
  parts: Parts,
): Promise<Patch> {
  const context = { actor: actorOf(source.id, source.row.spec), at: nowMs, bits: "0".repeat(32) };
  const planned = finish(planObjects(registry, world, { objects, owner: `git:${source.id}`, replace: true }, context));
  if ("rejected" in planned) throw new InputFault(planned.message, planned.hint);
  const [fault] = planned.plan.faults;
  if (fault !== undefined) throw new InputFault(fault.message, fault.hint);
  return makePatch(planned.after, source, objects.map(idOf), parts);
}

async function makePatch(world: World, source: GitSource, ids: readonly string[], parts: Parts): Promise<Patch> {
  const { objects } = await parts.reader.readAll();
  const declaredById = new Map(objects.map((object) => [idOf(object), object]));
  const files = new Map<string, PatchedFile>();
  const notes: string[] = [];
  for (const id of ids.toSorted()) {
    const declared = declaredById.get(id);
    // `live` is undefined for an object that has been removed from the cluster.
    const live = showObject(world, actorOf(source.id, source.row.spec), parseId(id));
    if (declared === undefined) continue;

    const password = live === undefined ? undefined : findNewPassword(await parts.pinner.pin(declared), live);
    if (password !== undefined) {
      notes.push(`${objectText(declared)} is left out: its variable ${password} looks like a password; make it a secret first`);
      continue;
    }

    const { file } = declared.document;
    const before = files.get(file)?.before ?? (await readCommitted(parts.tree, file));
    const text = files.get(file)?.after ?? before;
    const change = await changeFile(text, declared, live, parts);
    if (change.kind === "impossible") {
      notes.push(`${objectText(declared)} is left out: no edit of ${file} gives it; see: aether export ${id}`);
      continue;
    }
    if (change.kind === "deleted") {
      files.set(file, { before, after: null });
      continue;
    }
    files.set(file, { before, after: change.text });
    if (change.kind === "rewritten") notes.push(`${file} is written again as a whole, without its comments`);
    if (live !== undefined) notes.push(...noteArtifacts(declared, live, text, change.text));
  }
  const diffs = await Promise.all(Array.from(files, ([file, { before, after }]) => formatDiff(file, before, after)));
  return { patch: diffs.join(""), notes };
}

/** `after` is null for a deleted file. With a callback the library works in steps, so a long file does not hold up Raft. */
function formatDiff(file: string, before: string, after: string | null): Promise<string> {
  if (before === after) return Promise.resolve("");
  const newName = after === null ? "/dev/null" : `b/${file}`;
  return new Promise((callback) => {
    const options = { context: 3, headerOptions: FILE_HEADERS_ONLY, callback };
    createTwoFilesPatch(`a/${file}`, newName, before, after ?? "", undefined, undefined, options);
  });
}

async function readCommitted(tree: CommitTree, file: string): Promise<string> {
  // The commit has the file, since the object was read from it.
  const entry = tree.find(`./${file}`) as TreeEntry;
  return String(await tree.read(entry));
}

/** Gives the name of the first variable that looks like a password, unless the commit has that variable with the same value already. */
function findNewPassword(declared: DeclaredObject, live: DeclaredObject): string | undefined {
  const committed = listPasswordLines(declared);
  const newLine = listPasswordLines(live).find((line) => !committed.includes(line));
  return newLine?.split("=")[0];
}

/** The lines NAME="VALUE" that an export would put into env files, because they look like passwords. */
function listPasswordLines(object: DeclaredObject): readonly string[] {
  const envFiles = new Map<string, string>();
  withPasswordsApart(writeObject(object, { nameOf: ({ digest }) => digest }), "", envFiles);
  return [...envFiles.values()].flatMap((text) => text.trimEnd().split("\n"));
}

async function changeFile(text: string, declared: FileObject, live: ObjectShown | undefined, parts: Parts): Promise<FileChange> {
  // The edits are those of a blueprint.
  if (isComposeFile(declared.document.file)) return { kind: "impossible" };
  const edited = live === undefined ? undefined : await editLines(text, declared, live, parts);
  return edited === undefined ? rewriteFile(text, declared, live) : { kind: "edited", text: edited };
}

/** The text with an edit for each key that differs. Undefined if one edit is impossible, or if the result is not the cluster's object. */
async function editLines(text: string, declared: FileObject, live: ObjectShown, parts: Parts): Promise<string | undefined> {
  // Both sides are written with the same name for a digest. So a path whose content the cluster still uses is no difference, and stays.
  const nameOf = ({ digest }: { digest: string }) =>
    live.artifacts.find((artifact) => artifact.digest === digest)?.reference ?? digest;
  const toFileKeys = (object: DeclaredObject): Table => writeObject(object, { nameOf });
  // A workload or a blueprint is its whole file, and its `path` is that of the key `name`. Any other object is a table of a fleet file.
  const objectPath = declared.path[0] === "name" ? [] : declared.path;
  const committed = await parts.pinner.pin(declared);
  const application = declared.kind === "application" ? (committed.spec as DeclaredApplication) : undefined;
  const wanted = application === undefined ? live : { ...live, spec: inOrderOf(application, live.spec as DeclaredApplication) };
  // A container may run without the requirement that its file has by default. That is no drift, and no line of the file.
  const differences = listEdits(toFileKeys(committed), toFileKeys(wanted), objectPath).filter(
    ({ path, value }) => path.at(-1) !== "require_volumes" || value !== undefined,
  );
  const edits = differences.map((edit) =>
    application === undefined
      ? { ...edit, path: spellAsWritten(declared.document.positions, [], edit.path) }
      : placeEdit(declared.document, application, edit),
  );

  const edited = applyEdits(declared.document.file, text, edits);
  if (edited === undefined) return undefined;
  const result = await readBack(edited, declared, parts);
  if (result === undefined) return undefined;
  return isSameJson(withoutRequiredVolumes(asStored(result)), withoutRequiredVolumes(wanted.spec)) ? edited : undefined;
}

/** For a workload's spec, or an application's with those of all its services. */
function withoutRequiredVolumes(spec: unknown): unknown {
  const replace = (key: string, value: Table): Table => {
    if (key !== "template" || value["kind"] !== "container") return value;
    return { ...value, container: { ...(value["container"] as Table), requireVolumes: undefined } };
  };
  return JSON.parse(JSON.stringify(spec, replace));
}

/** Without what a blueprint says only to its own deployment. */
function asStored({ kind, spec }: DeclaredObject): unknown {
  if (kind !== "application") return spec;
  const { isPreview: _isPreview, relatives: _relatives, confirm: _confirm, ...stored } = spec as DeclaredApplication;
  return stored;
}

/** The pinned object that an edited text declares. Undefined if the text has a fault, lacks the object, or names what cannot be pinned. */
async function readBack(text: string, declared: FileObject, { reader, pinner }: Parts): Promise<DeclaredObject | undefined> {
  const document = parseText(declared.document.file, text);
  if (document === undefined) return undefined;
  const { faults, objects } = await reader.read([document]);
  if (faults.length > 0) return undefined;
  const object = objects.find((candidate) => idOf(candidate) === idOf(declared));
  if (object === undefined) return undefined;
  try {
    return await pinner.pin(object);
  } catch (error) {
    if (error instanceof InputFault) return undefined;
    throw error;
  }
}

/** Makes the whole file from an export of the cluster's object. `live` is undefined for a removed object. */
function rewriteFile(text: string, declared: FileObject, live: ObjectShown | undefined): FileChange {
  const { file } = declared.document;
  const document = parseText(file, text);
  const exported = exportObjects(live === undefined ? [] : [live]);
  // An export has a fault if its text would not give the same object again.
  if (document === undefined || exported.faults.length > 0) return { kind: "impossible" };
  // The cluster knows only the stage that was applied. To rewrite or delete a blueprint with stages would lose the others.
  if ("stages" in document.tree) return { kind: "impossible" };
  // The same holds for a blueprint that is written for several copies, or that this source deploys under another name.
  const isForCopies = "shared" in document.tree || text.includes("${env:app.") || document.tree["name"] !== declared.name;
  if (kindOf(document) === "blueprint" && "name" in document.tree && isForCopies) return { kind: "impossible" };

  const exportedText = exported.files[0]?.text;
  if (kindOf(document) !== "fleet file")
    return exportedText === undefined ? { kind: "deleted" } : { kind: "rewritten", text: exportedText };

  // A fleet file holds other objects too. Only this object's table is replaced or removed, and the file stays even after its last object.
  const table = exportedText === undefined ? undefined : valueAt(parseText("export.toml", exportedText)?.tree, declared.path);
  const tree = withValue(document.tree, declared.path, table);
  const written = /\.json$/i.test(file) ? JSON.stringify(tree, null, 2) : stringify(tree);
  return { kind: "rewritten", text: `${written.trimEnd()}\n` };
}

/** A patch has no artifact's content. So a file that had a path may now name what was uploaded to the cluster, and each new name gets a note. */
function noteArtifacts({ document, workloads }: FileObject, live: ObjectShown, before: string, after: string): readonly string[] {
  const hadPath = workloads.some(({ sources }) => sources.some(({ from }) => from === "file"));
  if (!hadPath) return [];
  const references = new Set(live.artifacts.map(({ reference }) => reference));
  const newReferences = [...references].filter((reference) => after.includes(reference) && !before.includes(reference));
  return newReferences.map(
    (reference) =>
      `${document.file} now names the cluster's artifact ${reference}: this code is not in the repository; ` +
      "commit it, and write its path instead",
  );
}
