/**
 * Packs a folder that a browser has opened, to the bytes that `aether apply` gives for it (node/src/workloads/artifacts/pack-folder.ts).
 * A browser tells no modes, links or empty folders: a file is executable if it begins as a script or an ELF program does.
 */
import { ignoreFile, leftOutByDefault } from "@aether/core/internal/workloads/spec/archives";
import ignore, { type Ignore } from "ignore";

type Files = ReadonlyMap<string, Blob>;
type Part = Blob | Uint8Array<ArrayBuffer>;
type Rules = readonly { readonly prefix: string; readonly patterns: Ignore }[];

const encoder = new TextEncoder();
const patternsOf = (lines: string | readonly string[]): Ignore =>
  ignore({ ignorecase: false, allowRelativePaths: true }).add(lines);

/** `files`: by their paths within the folder. Null if all are ignored. */
export async function packFolder(files: Files): Promise<Blob | null> {
  const parts: Part[] = [];
  await packInto(parts, files, "", [{ prefix: "", patterns: patternsOf(leftOutByDefault) }]);
  return parts.some((part) => part instanceof Blob) ? new Blob([...parts, new Uint8Array(1_024)]) : null;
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
      parts.push(...headersOf(path, "5", 0o755, 0));
      // The library hides all below a folder that its patterns ignore, also when nearer ones have brought that folder back.
      const literal = (from: string): string => `!/${path.slice(from.length).replaceAll(/[\\*?[\] ]/g, "\\$&")}/`;
      const inner = rules.map((each, at) =>
        verdicts[at]!.ignored ? { ...each, patterns: patternsOf([]).add(each.patterns).add(literal(each.prefix)) } : each,
      );
      await packInto(parts, new Map(byName.get(name)), `${path}/`, inner);
      continue;
    }
    const head = await file.slice(0, 4).text();
    parts.push(
      ...headersOf(path, "0", head.startsWith("#!") || head === "\u007FELF" ? 0o755 : 0o644, file.size),
      file,
      padding(file.size),
    );
  }
}

const padding = (bytes: number): Part => new Uint8Array((512 - (bytes % 512)) % 512);

/** ustar, with a pax header for a path that it cannot hold. */
function headersOf(path: string, type: string, mode: number, size: number): Part[] {
  if (size >= 8 ** 11) throw new Error(`${path} is too large for a packed folder`);
  let cut = -1;
  while (path.length - cut - 1 > 100 && path.includes("/", cut + 1)) cut = path.indexOf("/", cut + 1);
  if (encoder.encode(path).length === path.length && path.length - cut - 1 <= 100 && cut <= 155)
    return [header(path.slice(cut + 1), path.slice(0, Math.max(0, cut)), type, mode, size)];
  const line = ` path=${path}\n`;
  const bytes = encoder.encode(line).length;
  const record = encoder.encode(`${bytes + String(bytes + String(bytes).length).length}${line}`);
  return [
    header("PaxHeader", "", "x", mode, record.length),
    record,
    padding(record.length),
    header("PaxHeader", "", type, mode, size),
  ];
}

function header(name: string, prefix: string, type: string, mode: number, size: number): Part {
  const block = new Uint8Array(512);
  const octal = (number: number, digits = 6): string => `${number.toString(8).padStart(digits, "0")} `;
  const fields = { 0: name, 100: octal(mode), 108: octal(0), 116: octal(0), 124: octal(size, 11), 136: octal(0, 11), 156: type };
  for (const [at, text] of Object.entries({ ...fields, 257: "ustar\u000000", 329: octal(0), 337: octal(0), 345: prefix }))
    block.set(encoder.encode(text), Number(at));
  // The checksum counts its own eight bytes as spaces.
  block.set(encoder.encode(octal(block.reduce((sum, byte) => sum + byte, 8 * 32))), 148);
  return block;
}
