/** Lists the files of one of restic's snapshots. Paths are bytes in a latin1 string, without a slash at either end. */
import { bytesOf } from "@aether/core/internal/storage/job/backup-path";
import type { Item } from "../capture/tree.ts";
import { asCount, parseMessage } from "./restic-output.ts";
import type { Restic } from "./restic.ts";
import { embed } from "@aether/core/internal/kernel/programs/embed";

export interface Entry extends Item {
  /** Its permission bits. */
  readonly mode: number;
}

const types: ReadonlyMap<unknown, Entry["type"]> = new Map([
  ["file", "file"],
  ["dir", "folder"],
  ["symlink", "link"],
] as const);

/** For printf(1), whose format is the only way to give a program an argument that is no UTF-8. */
export const octal = (bytes: string): string =>
  bytes.replaceAll(/[^]/g, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`);

const lastArgumentsScript = embed(import.meta.url, "./last-arguments.sh");

/** Has restic get these bytes as its last arguments. */
export const withLastArguments = (...all: readonly string[]) => [lastArgumentsScript, all.map(octal).join(" ")] as const;

/**
 * The entry at each path itself, unless that is the top, and then what a folder holds. restic's JSON replaces each byte that is no UTF-8, and
 * its plain list has the bytes but cannot tell a newline in a name from the end of one. Both have the same order. So from the first such
 * name on, the plain list is read alongside.
 */
export async function* listEntries(
  restic: Restic,
  id: string,
  paths: readonly string[],
  isRecursive: boolean,
): AsyncGenerator<Entry> {
  const words = ["ls", "--no-lock", "--quiet", ...(isRecursive ? ["--recursive"] : [])];
  const list = (more: readonly string[]) =>
    linesOf(restic.output([...words, ...more, id], withLastArguments(...paths.map((path) => `/${path}`))));
  const plain = list([]);
  let linesToSkip = 0;
  try {
    for await (const line of list(["--json"])) {
      const {
        struct_type: kind,
        path: name,
        type,
        size,
        mode,
        mtime,
        ctime,
      } = parseMessage(Buffer.from(line, "latin1").toString());
      if (kind !== "node" || typeof name !== "string") continue;
      const lineCount = name.split("\n").length;
      let bytes = bytesOf(name);
      if (name.includes("\uFFFD")) {
        bytes = await takeLines(plain, linesToSkip, lineCount);
        if (asciiOf(bytes) !== asciiOf(name)) throw new Error("restic's two lists of the backup differ");
        linesToSkip = 0;
      } else linesToSkip += lineCount;
      const modifiedAt = asCount(Date.parse(String(mtime)));
      yield {
        path: bytes.slice(1),
        type: types.get(type) ?? "other",
        bytes: asCount(size),
        mode: asCount(mode) % 0o1000,
        modifiedAt,
        changedAt: asCount(Date.parse(String(ctime))),
      };
    }
  } finally {
    await plain.return(undefined);
  }
}

const asciiOf = (text: string): string => text.replaceAll(/[^ -~]/g, "");

async function takeLines(lines: AsyncIterator<string>, skipped: number, count: number): Promise<string> {
  const taken: string[] = [];
  for (let at = 0; at < skipped + count; at++) {
    const next = await lines.next();
    if (at >= skipped && next.done !== true) taken.push(next.value);
  }
  return taken.join("\n");
}

/** As latin1. Only "\n" ends a line, since a name may hold "\r". */
async function* linesOf(output: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of output) {
    const lines = (rest + chunk.toString("latin1")).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
