/** What a failed trial's console showed, from what outlives its boot: the kernel's records in pstore, and a copy of the screen. */
import { readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inflateRawSync } from "node:zlib";
import { ifMissing, listFolder, readIfThere } from "@aether/system/internal/durable-file";

/** Part, count, time, and whether it is compressed (the kernel's efi-pstore.c). */
const recordName = /^dump-type0-(\d+)-\d+-(\d+)-([CD])-cfc8fc79-be2e-4ddc-97f0-9f98bfe298a0$/;
const attributeBytes = 4;
/** Leaves most of a receipt's text to the kernel's messages. */
const screenCharsMax = 3_000;

/**
 * Returns the text of `file`, after replacing it with the kernel's last messages if there was a panic since `armedFile` was written. The
 * firmware's copy is gone then, and this may be asked again.
 */
export async function keepPanicLog(root: string, file: string, armedFile = file): Promise<string> {
  const armedAt = (await stat(armedFile).catch(ifMissing(null)))?.mtimeMs ?? Infinity;
  const panic = (await takeFromFirmware(root, armedAt).catch(() => "")) || (await readArchived(root, armedAt).catch(() => ""));
  if (panic !== "") await writeFile(file, panic);
  return (await readIfThere(file)) ?? "";
}

/** Removes the records, because the firmware has little room. */
async function takeFromFirmware(root: string, sinceMs: number): Promise<string> {
  const folder = join(root, "sys/firmware/efi/efivars");
  const records = (await listFolder(folder))
    .map((name) => recordName.exec(name))
    .filter((record) => record !== null)
    .filter(([, , seconds]) => Number(seconds) >= Math.floor(sinceMs / 1_000));
  let text = "";
  // Part 1 has the last lines.
  for (const [name, , , form] of records.toSorted((a, b) => Number(b[1]) - Number(a[1]))) {
    const bytes = (await readFile(join(folder, name))).subarray(attributeBytes);
    text += (form === "C" ? inflateRawSync(bytes) : bytes).toString().replace(/^\w+#\d+ Part\d+\n/, "");
    await rm(join(folder, name));
  }
  return text;
}

/** systemd-pstore.service(8) empties pstore before the agent starts, whatever its backend. It joins the parts of a panic as dmesg.txt. */
async function readArchived(root: string, sinceMs: number): Promise<string> {
  const folder = join(root, "var/lib/systemd/pstore");
  let newest = { path: "", at: sinceMs };
  for (const name of await readdir(folder, { recursive: true })) {
    if (!/(?:^|\/)(?:dmesg\.txt|(?:dmesg|console)-ramoops-0)$/.test(name)) continue;
    const { mtimeMs } = await stat(join(folder, name));
    if (mtimeMs > newest.at) newest = { path: join(folder, name), at: mtimeMs };
  }
  return newest.path === "" ? "" : readFile(newest.path, "utf8");
}

/** Of a copy of /dev/vcsa: four bytes, of which the first counts the rows, then a character and its colours for each cell (vcs(4)). */
export async function readScreen(file: string): Promise<string> {
  const bytes = await readFile(file).catch(ifMissing(Buffer.alloc(0)));
  const cells = bytes.subarray(4).filter((_, at) => at % 2 === 0);
  // The header's own count of columns ends at 255.
  const columns = Math.ceil(cells.length / (bytes[0] || 1));
  const text = Buffer.from(cells).toString("latin1");
  const rows = Array.from({ length: bytes[0] ?? 0 }, (_, row) => text.slice(row * columns, (row + 1) * columns).trimEnd());
  return rows.join("\n").trim().slice(-screenCharsMax);
}
