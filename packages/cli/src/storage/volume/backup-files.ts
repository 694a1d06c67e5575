import type { BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { checkedVolume, withBackups } from "./backup-api.ts";
import { checkedPath, readBackup } from "./backup-stream.ts";
import { chooseBackup } from "./choose-backup.ts";

/** `aether volume backup show ID [PATH]`. A backup may have millions of files, so each is printed as it comes, and columns have fixed widths. */
export const run = withBackups(async (session) => {
  const { call, shell } = session;
  const id = checkedVolume(call.arg("volume"));
  const path = checkedPath(call.args["path"] ?? "");
  const choice = await chooseBackup(session, id);
  const isJson = call.output === "json";
  if (!isJson) shell.err(`${choice.what}\n`);
  // The head waits for the first file, so that a failure leaves no output.
  const head = isJson
    ? `{"volume":${JSON.stringify(choice.from)},"backup":${JSON.stringify(choice.backup)},"files":[`
    : formatRow(titles);
  const action = call.switched("recursive") ? "list-all" : "list";
  let count = 0;
  for await (const files of parseLines(readBackup(session, id, choice, { action, path }))) {
    const texts = files.map((file) => (isJson ? JSON.stringify(file) : formatRow(cellsOf(file))));
    const separator = isJson ? "," : "";
    shell.out((count === 0 ? head : separator) + texts.join(separator));
    count += files.length;
    await shell.drained();
  }
  if (isJson) shell.out(`${count === 0 ? head : ""}]}\n`);
  else if (count === 0) shell.out("it holds no files\n");
});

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
