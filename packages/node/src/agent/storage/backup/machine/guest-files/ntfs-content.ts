/**
 * Finds the NTFS files whose stream is not their content. fls lists them as plain files, and icat gives zeros or cipher text without an
 * error. Only istat shows their flags and attributes.
 */

/** Runs a program of The Sleuth Kit on one address of the file system. */
export type AskSleuthKit = (program: readonly string[], address: string) => Promise<readonly string[]>;

/** By the tag that begins a reparse point ([MS-FSCC] 2.1.2.1). */
const reparseKinds: ReadonlyMap<number, string> = new Map([
  [0x8000_0013, "deduplicated"],
  [0x8000_0017, "compressed by Windows (WOF)"],
  [0x9000_001a, "managed by a cloud service"],
  [0xa000_0003, "a junction"],
  [0xa000_000c, "a link"],
]);
/** The tags of cloud files differ in these bits. */
const cloudVariantBits = 0xf000;

/** What the file is instead of plain, or null. `entry` is its number in the MFT. */
export async function findNtfsObstacle(ask: AskSleuthKit, entry: string, isFolder: boolean): Promise<string | null> {
  // Without -r it prints the number of every cluster.
  const lines = await ask(["istat", "-r"], entry);
  if (lines.some((line) => line.startsWith("Type: $REPARSE_POINT "))) {
    const [start = ""] = await ask(["icat"], `${entry}-192`);
    const tag = Buffer.from(start.padEnd(4, "\0"), "latin1").readUInt32LE();
    return reparseKinds.get((tag & ~cloudVariantBits) >>> 0) ?? "a reparse point";
  }
  // A folder's flags only tell what its new files get.
  if (isFolder) return null;
  // The first flags are those of $STANDARD_INFORMATION. Those of $FILE_NAME may be out of date.
  const flags = lines.find((line) => line.startsWith("Flags:")) ?? "";
  if (flags.includes("Encrypted") || lines.some((line) => /^Type: \$LOGGED_UTILITY_STREAM \S+ +Name: \$EFS /.test(line)))
    return "encrypted (EFS)";
  if (flags.includes("Reparse Point")) return "a reparse point";
  return flags.includes("Offline") ? "stored elsewhere" : null;
}
