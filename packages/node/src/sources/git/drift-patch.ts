/**
 * The way back from the cluster to git: a patch after which the files declare what others have made of the source's objects. It changes
 * single lines where it can, so comments and paths stay. Each edit is read back, and counts only if it gives the cluster's object.
 */
import { valueAt } from "@aether/core/internal/config/cluster-reader";
import { isTable, type Table } from "@aether/core/internal/config/toml/file";
import type { Path } from "@aether/core/internal/config/toml/positions";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { World } from "@aether/core/internal/kernel/world";
import { inlineToml, tomlKey } from "@aether/core/internal/metal/fleet-file/write";
import { objectRegistry } from "@aether/core/internal/registry";
import { planObjects } from "@aether/core/internal/sources/apply/plan";
import { withPasswordsApart } from "@aether/core/internal/sources/file/password-files";
import { kindOf, type FileObject, type TextDocument } from "@aether/core/internal/sources/file/read";
import { exportObjects, writeObject } from "@aether/core/internal/sources/file/write";
import { driftOf } from "@aether/core/internal/sources/git-source/progress";
import { actorOf, type GitSource } from "@aether/core/internal/sources/git-source/state";
import { idOf, objectText, parseId, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import { showObject, type ObjectShown } from "@aether/core/internal/sources/object/routes";
import { stringify } from "smol-toml";
import { InputFault } from "../../base/process/input-fault.ts";
import { readDocument, type FileReader } from "./commit-files.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";
import type { Pinner } from "./pins.ts";

interface Parts {
  readonly tree: CommitTree;
  readonly reader: FileReader;
  readonly pinner: Pinner;
}

/** Undefined: the key is removed. */
type Edit = readonly [Path, unknown];

type Patch = { patch: string; notes: string[] };

export const makeDriftPatch = (world: World, source: GitSource, parts: Parts): Promise<Patch> =>
  makePatch(
    world,
    source,
    driftOf(world, source).map(({ id }) => id),
    parts,
  );

/** The same for objects that nobody has applied. They are tried as the source's own, so a patch has only what its commit could do. */
export function proposePatch(
  world: World,
  source: GitSource,
  objects: readonly DeclaredObject[],
  at: number,
  parts: Parts,
): Promise<Patch> {
  const context = { actor: actorOf(source.id, source.row.spec), at, bits: "0".repeat(32) };
  const planned = planObjects(objectRegistry, world, { objects, owner: `git:${source.id}`, replace: true }, context);
  if ("rejected" in planned) throw new InputFault(planned.message, planned.hint);
  const [fault] = planned.plan.faults;
  if (fault !== undefined) throw new InputFault(fault.message, fault.hint);
  return makePatch(planned.after, source, objects.map(idOf), parts);
}

async function makePatch(world: World, source: GitSource, ids: readonly string[], parts: Parts): Promise<Patch> {
  const declared = new Map((await parts.reader.readAll()).objects.map((object) => [idOf(object), object]));
  const files = new Map<string, { readonly before: string; after: string | null }>();
  const notes: string[] = [];
  for (const id of ids.toSorted()) {
    const object = declared.get(id);
    const live = showObject(world, actorOf(source.id, source.row.spec), parseId(id));
    if (object === undefined) continue;
    const password = live && findNewPassword(await parts.pinner.pin(object), live);
    if (password !== undefined) {
      notes.push(`${objectText(object)} is left out: its variable ${password} looks like a password; make it a secret first`);
      continue;
    }
    const { file } = object.document;
    const before = files.get(file)?.before ?? String(await parts.tree.read(parts.tree.find(`./${file}`) as TreeEntry));
    const text = files.get(file)?.after ?? before;
    const edited = live === undefined ? undefined : await editLines(text, object, live, parts);
    const after = edited ?? rewrite(text, object, live);
    if (after === undefined)
      notes.push(`${objectText(object)} is left out: no edit of ${file} gives it; see: aether export ${id}`);
    else files.set(file, { before, after });
    if (edited === undefined && typeof after === "string")
      notes.push(`${file} is written again as a whole, without its comments`);
    if (live !== undefined && typeof after === "string") notes.push(...noteArtifacts(object, live, text, after));
  }
  return { patch: Array.from(files, ([file, { before, after }]) => formatDiff(file, before, after)).join(""), notes };
}

/** A patch has no artifact's content, so where a file had a path, it names what was uploaded to the cluster. */
function noteArtifacts({ document, workloads }: FileObject, live: ObjectShown, before: string, after: string): readonly string[] {
  if (!workloads.some(({ sources }) => sources.some(({ from }) => from === "file"))) return [];
  return [...new Set(live.artifacts.map(({ reference }) => reference))]
    .filter((reference) => after.includes(reference) && !before.includes(reference))
    .map(
      (reference) =>
        `${document.file} now names the cluster's artifact ${reference}: this code is not in the repository; ` +
        "commit it, and write its path instead",
    );
}

/** A patch is made to be committed. Gives the name of a variable whose password the commit does not have already. */
function findNewPassword(declared: DeclaredObject, live: DeclaredObject): string | undefined {
  const listPasswords = (object: DeclaredObject): readonly string[] => {
    const envFiles = new Map<string, string>();
    withPasswordsApart(writeObject(object, { nameOf: ({ digest }) => digest }), "", envFiles);
    return [...envFiles.values()].flatMap((text) => text.trimEnd().split("\n"));
  };
  const known = listPasswords(declared);
  return listPasswords(live)
    .find((line) => !known.includes(line))
    ?.split("=")[0];
}

const parse = (file: string, text: string): TextDocument | undefined => {
  const document = readDocument(file, Buffer.from(text));
  return "message" in document ? undefined : document;
};

async function editLines(
  text: string,
  object: FileObject,
  live: ObjectShown,
  { reader, pinner }: Parts,
): Promise<string | undefined> {
  const { file } = object.document;
  const nameOf = ({ digest }: { digest: string }) => live.artifacts.find((each) => each.digest === digest)?.reference ?? digest;
  const keysOf = (each: DeclaredObject): Table => writeObject(each, { nameOf });
  const edits = listEdits(keysOf(await pinner.pin(object)), keysOf(live), object.path[0] === "name" ? [] : object.path);
  const edited = edits.reduce<string | undefined>((now, edit) => now && editLine(file, now, edit), text);
  const document = edited === undefined ? undefined : parse(file, edited);
  const read = document && (await reader.read([document]));
  const again = read?.faults.length === 0 ? read.objects.find((each) => idOf(each) === idOf(object)) : undefined;
  const pinned = await (again && pinner.pin(again))?.catch((error: unknown) =>
    error instanceof InputFault ? undefined : Promise.reject(error),
  );
  return isSameJson(pinned?.spec ?? null, live.spec) ? edited : undefined;
}

function listEdits(before: unknown, after: unknown, path: Path): readonly Edit[] {
  if (isSameJson(before ?? null, after ?? null)) return [];
  if (isTable(before) && isTable(after))
    return Object.keys({ ...before, ...after }).flatMap((key) => listEdits(before[key], after[key], [...path, key]));
  if (Array.isArray(before) && Array.isArray(after) && before.length === after.length && before.every(isTable))
    return before.flatMap((entry, at) => listEdits(entry, after[at], [...path, at]));
  return [[path, after]];
}

const keyText = (path: Path): string => path.map(String).map(tomlKey).join(".");

/** Sets a key on the line that has it or its inline table, or adds a line below the header of its table. */
function editLine(file: string, text: string, [path, value]: Edit): string | undefined {
  const document = parse(file, text);
  if (document === undefined) return undefined;
  const lines = text.split(/(?<=\n)/);
  const end = text.includes("\r\n") ? "\r\n" : "\n";
  const { positions, tree } = document;
  const written = path.map((_, at) => path.slice(0, at + 1)).filter((above) => positions.has(above));
  const at = written.length === 0 ? -1 : positions.of(path).line - 1;
  const [, start, , comment = ""] = /^([^=[#]+=\s*)(.*?)(\s+#[^"']*?)?\r?\n?$/.exec(lines[at] ?? "") ?? [];
  if (start === undefined) {
    const table = written.at(-1) ?? [];
    // At the top, a new key goes behind the last one before the first table.
    const header = lines.findIndex((line) => line.trimStart().startsWith("["));
    const behind = at >= 0 ? at : lines.findLastIndex((line, n) => (header < 0 || n < header) && /^\s*[^#\s]/.test(line));
    if (value === undefined || table.length === path.length) return undefined;
    const line = `${lines[behind]?.endsWith("\n") === false ? end : ""}${keyText(path.slice(table.length))} = ${inlineToml(value)}${end}`;
    return lines.toSpliced(behind + 1, 0, line).join("");
  }
  const own = written.find((above) => positions.of(above).line - 1 === at) ?? path;
  const changed = withValue(valueAt(tree, own), path.slice(own.length), value);
  return lines.toSpliced(at, 1, changed === undefined ? "" : `${start}${inlineToml(changed)}${comment}${end}`).join("");
}

function withValue(tree: unknown, [key, ...rest]: Path, value: unknown): unknown {
  if (key === undefined) return value;
  if (Array.isArray(tree)) return tree.map((item: unknown, at) => (at === key ? withValue(item, rest, value) : item));
  const table = isTable(tree) ? tree : {};
  return Object.fromEntries(
    Object.entries({ ...table, [key]: withValue(table[key], rest, value) }).filter(([, inner]) => inner !== undefined),
  );
}

/** The whole file, from an export. Null: it is deleted. Undefined: that would lose something, such as the other stages of a blueprint. */
function rewrite(
  text: string,
  { document: { file }, path }: FileObject,
  live: ObjectShown | undefined,
): string | null | undefined {
  const document = parse(file, text);
  const exported = exportObjects(live === undefined ? [] : [live]);
  if (document === undefined || exported.faults.length > 0 || "stages" in document.tree) return undefined;
  const own = exported.files[0]?.text;
  if (kindOf(document) !== "fleet file") return own ?? null;
  const tree = withValue(document.tree, path, own === undefined ? undefined : valueAt(parse("export.toml", own)?.tree, path));
  return `${(/\.json$/i.test(file) ? JSON.stringify(tree, null, 2) : stringify(tree)).trimEnd()}\n`;
}

/** A unified diff with one hunk, from the first to the last line that differs. */
export function formatDiff(file: string, before: string, after: string | null): string {
  if (before === after) return "";
  const linesOf = (text: string): readonly string[] => text.match(/[^\n]*\n|[^\n]+/g) ?? [];
  const was = linesOf(before);
  const will = linesOf(after ?? "");
  let head = 0;
  let tail = 0;
  while (head < Math.min(was.length, will.length) && was[head] === will[head]) head++;
  while (head + tail < Math.min(was.length, will.length) && was.at(-1 - tail) === will.at(-1 - tail)) tail++;
  const from = Math.max(0, head - 3);
  const context = Math.min(3, tail);
  const marked = (mark: string, lines: readonly string[]): string =>
    lines.map((line) => `${mark}${line}${line.endsWith("\n") ? "" : "\n\\ No newline at end of file\n"}`).join("");
  const range = ({ length }: readonly string[]): string => `${length === 0 ? 0 : from + 1},${length - tail + context - from}`;
  const name = (side: string): string => (/["\\\p{Cc}]/u.test(file) ? JSON.stringify(`${side}/${file}`) : `${side}/${file}`);
  return [
    `--- ${name("a")}\n+++ ${after === null ? "/dev/null" : name("b")}\n@@ -${range(was)} +${range(will)} @@\n`,
    marked(" ", was.slice(from, head)),
    marked("-", was.slice(head, was.length - tail)),
    marked("+", will.slice(head, will.length - tail)),
    marked(" ", was.slice(was.length - tail, was.length - tail + context)),
  ].join("");
}
