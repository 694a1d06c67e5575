/**
 * Packs a folder that a browser has opened, to the bytes that `aether apply` gives for it (node/src/workloads/artifacts/pack-folder.ts).
 * A browser tells no modes, links or empty folders: a file is executable if it begins as a script or an ELF program does.
 */
import { ignoreFile, leftOutByDefault } from "@aether/core/internal/workloads/spec/archives";
import { endOfArchive, packedHeaders, paddingAfter } from "@aether/core/internal/workloads/spec/packed-headers";
import { holdsSecret, ignoredSecretFault } from "@aether/core/internal/workloads/spec/secret-files";
import ignore, { type Ignore } from "ignore";

type Files = ReadonlyMap<string, Blob>;
type Part = Blob | Uint8Array<ArrayBuffer>;
type Rules = readonly { readonly prefix: string; readonly patterns: Ignore }[];

/** All files of the folder that the person has opened, and the packed folder's path within that. */
interface Opened {
  readonly files: Files;
  readonly path: string;
}

export class IgnoredSecret extends Error {
  readonly hint: string;

  constructor(path: string) {
    const { message, hint } = ignoredSecretFault(path, `the folder's ${ignoreFile}`);
    super(message);
    this.hint = hint;
  }
}

const patternsOf = (lines: string | readonly string[]): Ignore =>
  ignore({ ignorecase: false, allowRelativePaths: true }).add(lines);

/** `files`: by their paths within the folder. Null if all are ignored. */
export async function packFolder(files: Files, opened: Opened = { files, path: "" }): Promise<Blob | null> {
  const parts: Part[] = [];
  await packInto(parts, files, "", [{ prefix: "", patterns: patternsOf(leftOutByDefault) }]);
  const packed = new Set(parts);
  for (const [path, file] of files)
    if (packed.has(file) && (await holdsSecret(path, file.size, () => file.text())) && (await isIgnoredByGit(opened, path)))
      throw new IgnoredSecret(path);
  return parts.some((part) => part instanceof Blob) ? new Blob([...parts, endOfArchive]) : null;
}

/** `files` are all below `prefix`. As in git, the nearest rules that match a path decide. */
async function packInto(parts: Part[], files: Files, prefix: string, above: Rules): Promise<void> {
  const own = await files.get(prefix + ignoreFile)?.text();
  const rules = own === undefined ? above : [{ prefix, patterns: patternsOf(own) }, ...above];
  const byName = Map.groupBy(files, ([path]) => path.slice(prefix.length).split("/")[0]!);
  for (const name of [...byName.keys()].toSorted()) {
    const path = prefix + name;
    const file = files.get(prefix + name);
    const verdicts = rules.map((each) => each.patterns.test(path.slice(each.prefix.length) + (file ? "" : "/")));
    if (verdicts.find(({ ignored, unignored }) => ignored || unignored)?.ignored === true) continue;
    if (file === undefined) {
      parts.push(...packedHeaders({ path, type: "folder", mode: 0o755, bytes: 0, target: "" }));
      // The library hides all below a folder that its patterns ignore, also when nearer ones have brought that folder back.
      const literal = (from: string): string => `!/${path.slice(from.length).replaceAll(/[\\*?[\] ]/g, "\\$&")}/`;
      const inner = rules.map((each, at) =>
        verdicts[at]!.ignored ? { ...each, patterns: patternsOf([]).add(each.patterns).add(literal(each.prefix)) } : each,
      );
      await packInto(parts, new Map(byName.get(name)), `${path}/`, inner);
      continue;
    }
    const head = await file.slice(0, 4).text();
    const mode = head.startsWith("#!") || head === "\u007FELF" ? 0o755 : 0o644;
    parts.push(...packedHeaders({ path, type: "file", mode, bytes: file.size, target: "" }), file, paddingAfter(file.size));
  }
}

/** By the `.gitignore` files on the way to it. A browser gives none from above the opened folder. */
async function isIgnoredByGit(opened: Opened, file: string): Promise<boolean> {
  const names = `${opened.path}/${file}`.split("/").filter((name) => name !== "");
  const rules: Rules[number][] = [];
  let prefix = "";
  for (const [at, name] of names.entries()) {
    const own = await opened.files.get(`${prefix}.gitignore`)?.text();
    if (own !== undefined) rules.unshift({ prefix, patterns: patternsOf(own) });
    const path = prefix + name + (at < names.length - 1 ? "/" : "");
    const verdicts = rules.map((each) => each.patterns.test(path.slice(each.prefix.length)));
    // git brings back nothing below an ignored folder.
    if (verdicts.find(({ ignored, unignored }) => ignored || unignored)?.ignored === true) return true;
    prefix = path;
  }
  return false;
}
