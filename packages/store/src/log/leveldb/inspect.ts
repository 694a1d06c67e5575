/**
 * Checks the files of a LevelDB database before it is opened. LevelDB verifies no checksum of a table on read, leaves out
 * write-ahead records that do not verify without an error, and ends the process when a compaction meets keys out of order; so
 * whatever is altered must be found here.
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { orMissing } from "../folder.ts";
import { readFiles } from "./files.ts";
import { type FileState, readRecords } from "./records.ts";
import { tableFault } from "./table.ts";
import { VarintReader } from "./varint.ts";

/**
 * The worst state of the database's files: whole, torn (a crash has cut the last record short) or damaged. The file CURRENT names the
 * manifest, which lists the tables and write-ahead logs in use. Rejects when the folder itself cannot be read.
 */
export async function inspectDatabase(folder: string): Promise<FileState> {
  const names = await readdir(folder);
  const current = (await readFile(join(folder, "CURRENT"), "utf8").catch(orMissing)) ?? "";
  if (!/^MANIFEST-\d+\n$/.test(current)) return damaged("CURRENT", "it names no manifest");
  const manifest = await readFile(join(folder, current.trim())).catch(orMissing);
  if (manifest === undefined) return damaged(current.trim(), "it is gone");
  const live: Live = { tables: new Set(), log: 0 };
  let worst = named(
    current.trim(),
    readRecords(manifest, (record) => applyEdit(live, record)),
  );
  if (worst.state === "damaged") return worst;
  // An older log or a table outside the manifest is what a crash left of work that was done again or never finished.
  const inUse = names.toSorted().filter((name) => {
    const number = Number.parseInt(name, 10);
    return name.endsWith(".log") ? number >= live.log : /\.(ldb|sst)$/.test(name) && live.tables.delete(number);
  });
  for await (const { name, bytes } of readFiles(folder, inUse)) {
    const state = named(name, name.endsWith(".log") ? readRecords(bytes, () => undefined) : inspectTable(bytes));
    if (state.state === "damaged") return state;
    if (state.state === "torn") worst = state;
  }
  // Each table that was found has been deleted from the set, so any that is left is missing.
  const [gone] = live.tables;
  return gone === undefined ? worst : damaged(`table ${gone}`, "it is gone");
}

const damaged = (name: string, detail: string): FileState => ({ state: "damaged", detail: `${name}: ${detail}` });

/** Puts the file's name before what was found in it. */
const named = (name: string, found: FileState): FileState =>
  found.state === "whole" ? found : { state: found.state, detail: `${name}: ${found.detail}` };

function inspectTable(file: Buffer): FileState {
  const detail = tableFault(file);
  return detail === undefined ? { state: "whole" } : { state: "damaged", detail };
}

interface Live {
  readonly tables: Set<number>;
  /** Write-ahead logs with a lower number are wholly in tables. */
  log: number;
}

const tag = {
  comparator: 1,
  log: 2,
  nextFile: 3,
  lastSequence: 4,
  pointer: 5,
  deletedTable: 6,
  newTable: 7,
  previousLog: 9,
} as const;

/**
 * Applies one manifest record to `live`: which tables come and go. Other fields are read only to skip them: a pointer has a level and a
 * key, a deleted table a level and its number, and a new table a level, its number, its size, and its first and last key. Throws RangeError
 * on a tag of another LevelDB.
 */
function applyEdit(live: Live, record: Buffer): void {
  const edit = new VarintReader(record);
  while (!edit.done) {
    const kind = edit.number();
    if (kind === tag.comparator) edit.string();
    else if (kind === tag.log) live.log = edit.number();
    else if (kind === tag.nextFile || kind === tag.lastSequence || kind === tag.previousLog) edit.number();
    else if (kind === tag.pointer) {
      edit.number();
      edit.string();
    } else if (kind === tag.deletedTable) {
      edit.number();
      live.tables.delete(edit.number());
    } else if (kind === tag.newTable) {
      edit.number();
      live.tables.add(edit.number());
      edit.number();
      edit.string();
      edit.string();
    } else throw new RangeError(`the manifest holds an edit of kind ${kind}`);
  }
}
