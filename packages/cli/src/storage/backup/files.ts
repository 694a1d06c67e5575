/** The files in a backup, as `backup show` lists them. */
import type { BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Session } from "./api.ts";
import { readBackup } from "./stream.ts";
import type { BackupChoice } from "./choose.ts";

export const listFiles = (session: Session, choice: BackupChoice, path: string): AsyncIterable<readonly BackupFile[]> =>
  parseLines(readBackup(session, choice, { action: session.call.switched("recursive") ? "list-all" : "list", path }));

/** A backup may have millions of files, so each is printed as it comes, and columns have fixed widths. `origin` begins the JSON. */
export async function printFiles(
  { call, shell }: Session,
  origin: object,
  choice: Pick<BackupChoice, "backup" | "what">,
  batches: AsyncIterable<readonly BackupFile[]> | Iterable<readonly BackupFile[]>,
): Promise<void> {
  const isJson = call.output === "json";
  if (!isJson) shell.err(`${choice.what}\n`);
  // The head waits for the first file, so that a failure leaves no output.
  const head = isJson ? `${JSON.stringify({ ...origin, backup: choice.backup }).slice(0, -1)},"files":[` : formatRow(titles);
  let count = 0;
  for await (const files of batches) {
    const texts = files.map((file) => (isJson ? JSON.stringify(file) : formatRow(cellsOf(file))));
    const separator = isJson ? "," : "";
    shell.out((count === 0 ? head : separator) + texts.join(separator));
    count += files.length;
    await shell.drained();
  }
  if (isJson) shell.out(`${count === 0 ? head : ""}]}\n`);
  else if (count === 0) shell.out("it holds no files\n");
}

const titles = ["TYPE", "MODE", "SIZE", "MODIFIED", "PATH"];

const cellsOf = ({ type, mode, bytes, modifiedAt, path }: BackupFile): readonly string[] => [
  type,
  mode ?? "-",
  bytes === null ? "-" : bytesText(bytes),
  modifiedAt === null ? "-" : momentText(modifiedAt),
  path,
];

const formatRow = ([type = "", mode = "", size = "", time = "", path = ""]: readonly string[]): string =>
  `${printable([type.padEnd(8), mode.padEnd(4), size.padStart(10), time.padEnd(19), path].join("  "))}\n`;

/** The files of each chunk that has a whole line. */
async function* parseLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<readonly BackupFile[]> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    if (lines.length > 0) yield lines.map((line) => JSON.parse(line) as BackupFile);
  }
}
