/** From the paths of `aether apply FILE` to parsed files. */
import { readFileSync, realpathSync, statSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { decodeClearText } from "@aether/core/internal/kernel/text/sops-text";
import { parseDocument, type Document, type PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import { isForeign, isForeignBySize, type ForeignFile } from "@aether/core/internal/sources/file/foreign";
import { composeNames } from "@aether/node/internal/delivery/compose/read/file-names";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage, type ExitCode } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath, readTextFile, unreadable } from "../../base/terminal/text-file.ts";

const filesMax = 2_500;
const bytesMax = 2 * 2 ** 20;
const faultsShown = 20;

/** `onForeign` gets each file of a folder that is left out as another tool's. */
export async function readDocuments(
  paths: readonly string[],
  onForeign: (file: ForeignFile) => void = () => undefined,
): Promise<readonly (Document & { readonly text: string })[]> {
  // By its real path, so that a file that is named twice is read once.
  const files = new Map<string, string>();
  for (const path of paths) for (const file of await filesAt(homePath(path), onForeign)) files.set(realPathOf(file), file);
  if (files.size > filesMax) throw usage(`these are ${files.size} files`, `name at most ${filesMax}`);
  const parsed: ((Document | PlacedFault) & { readonly text: string })[] = [];
  let characters = 0;
  const how = { what: "the file", hint: "see docs/concepts/files.md", bytesMax };
  for (const file of files.values()) {
    const nix = /\.nix$/i.test(file) ? await import("./evaluate-nix.ts") : null;
    const text = await (nix === null ? readTextFile(file, how) : nix.evaluateNix(file));
    if ((characters += text.length) > bytesMax) throw usage(`the files are longer than ${bytesMax} bytes together`, "name fewer");
    const parse = nix?.parseEvaluated ?? parseDocument;
    parsed.push({ ...parse(file === "-" ? "standard input" : file, text), text });
  }
  const faults = parsed.filter((each) => "message" in each);
  if (faults.length > 0) throw faultsFailure(faults);
  return parsed.filter((each) => "tree" in each);
}

export function realPathOf(file: string): string {
  try {
    return realpathSync.native(file);
  } catch {
    // Reading it will name the cause.
    return file;
  }
}

export const isDocumentName = (name: string): boolean => /^[^.].*\.(?:toml|(?<!\.sops\.)json)$/i.test(name);

/** Of a folder: its TOML and JSON files, but no hidden ones, no SOPS files, none of other tools, and none of folders in it. */
async function filesAt(path: string, onForeign: (file: ForeignFile) => void): Promise<readonly string[]> {
  if (/\.ya?ml$/i.test(path))
    throw usage(`${printable(path)} is YAML`, "only a git source decrypts a SOPS file; see: aether secret set --help");
  if (path === "-" || (await stat(path).catch(() => null))?.isDirectory() !== true) return [path];
  const names = await readdir(path).catch((error: unknown) => {
    throw unreadable(`the folder ${path}`, error);
  });
  const candidates = names.filter(isDocumentName).toSorted();
  const files: string[] = [];
  for (const file of candidates.map((name) => join(path, name))) {
    const foreign = readIfForeign(file);
    if (foreign === undefined) files.push(file);
    else onForeign(foreign);
  }
  if (files.length > 0) return files;
  const compose = composeNames.find((name) => names.includes(name));
  throw usage(
    `${printable(path)} has no .toml or .json file${candidates.length > 0 ? " of Aether's" : ""}`,
    compose === undefined
      ? "folders inside it are not searched: name each of them"
      : `a Compose file is read only if it is named: ${printable(join(path, compose))}`,
  );
}

/** Undefined also for a file that cannot be read: reading it as Aether's then names the cause. It blocks, as a folder may have thousands. */
export function readIfForeign(file: string): ForeignFile | undefined {
  let bytes: Buffer;
  try {
    const found = statSync(file);
    if (!found.isFile()) return undefined;
    if (isForeignBySize(file, found.size)) return { file, text: "" };
    if (found.size > 4 * bytesMax) return undefined;
    bytes = readFileSync(file);
  } catch {
    return undefined;
  }
  const decoded = decodeClearText(bytes);
  return "text" in decoded && isForeign({ file, text: decoded.text }) ? { file, text: decoded.text } : undefined;
}

const placeText = (fault: PlacedFault): string =>
  "attribute" in fault ? `${fault.file}: ${String(fault.attribute)}` : `${fault.file}:${fault.line}:${fault.column}`;

export function faultsFailure(
  faults: readonly (PlacedFault | Pick<PlacedFault, "message" | "hint">)[],
  code: ExitCode = exit.usage,
  page = "docs/reference/fleet-toml.md",
): Failure {
  const lines = faults
    .slice(0, faultsShown)
    .flatMap((fault) => [`  ${"file" in fault ? `${placeText(fault)}: ` : ""}${fault.message}`, `    ${fault.hint}`]);
  const more = faults.length > faultsShown ? [`  and ${faults.length - faultsShown} more`] : [];
  const all = [`${counted(faults.length, "fault")}:`, ...lines, ...more].map(printable).join("\n");
  return new Failure(code, all, `${page} has every key; nothing was changed`);
}
