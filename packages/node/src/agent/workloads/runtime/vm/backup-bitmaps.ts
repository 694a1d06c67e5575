/**
 * The dirty bitmaps of a machine's backups (docs/internals/storage.md). A bitmap marks all that was written to one
 * disk since the moment that its name has. None is ever cleared, so no failure can lose a change.
 */
import { runTool } from "../tool.ts";
import { ask } from "./disk-copy.ts";
import { listDrives, type Drive, type Monitor } from "./monitor.ts";

/** The moments between which a backup reads the changes of a disk. `since` is undefined for a backup without a parent. */
export interface Span {
  readonly since: string | undefined;
  readonly until: string;
}

/** A write marks its whole chunk. */
export const chunkBytes = 4 * 2 ** 20;

const prefix = "aether-backup-";

/** With the disk's name, because a volume can be given another place in its machine. */
export const bitmapName = (moment: string, disk: string): string => `${prefix}${moment}-${disk}`;
export const isBackupBitmap = (name = ""): boolean => name.startsWith(prefix);

interface StoredBitmap {
  readonly name: string;
  readonly flags: readonly string[];
}

/** The caller has checked the image's header. */
async function listStored(image: string): Promise<readonly StoredBitmap[]> {
  const info = JSON.parse(await runTool("qemu-img", ["info", "-U", "-f", "qcow2", "--output=json", "--", image])) as {
    readonly "format-specific"?: { readonly data: { readonly bitmaps?: readonly StoredBitmap[] } };
  };
  return (info["format-specific"]?.data.bitmaps ?? []).filter(({ name }) => isBackupBitmap(name));
}

/** A QEMU that has crashed leaves the flag `in-use`: the stored bitmap lacks its writes. */
const isComplete = ({ flags }: StoredBitmap): boolean => flags.join() === "auto";

const changeStored = (image: string, name: string, ...options: readonly string[]) =>
  runTool("qemu-img", ["bitmap", ...options, "-f", "qcow2", "--", image, name]);

/** QEMU refuses to resize an image that has such a bitmap. */
export async function dropIncompleteBitmaps(image: string): Promise<void> {
  for (const bitmap of await listStored(image)) if (!isComplete(bitmap)) await changeStored(image, bitmap.name, "--remove");
}

/** The same for a drive of a running machine. */
export async function dropIncompleteOfDrive(runFolder: string, { node, bitmaps }: Drive): Promise<void> {
  for (const { name, inconsistent } of bitmaps)
    if (isBackupBitmap(name) && inconsistent === true) await ask(runFolder, "block-dirty-bitmap-remove", { node, name });
}

/** Begins the next bitmap in a qcow2 image that is not open. Resolves with the name of the one that has the changes, if there is one. */
export async function advanceStoredBitmaps(image: string, disk: string, { since, until }: Span): Promise<string | undefined> {
  const stored = await listStored(image);
  const kept = stored.find((bitmap) => since !== undefined && bitmap.name === bitmapName(since, disk) && isComplete(bitmap));
  for (const bitmap of stored) if (bitmap !== kept) await changeStored(image, bitmap.name, "--remove");
  await changeStored(image, bitmapName(until, disk), "--add", "-g", String(chunkBytes));
  return kept?.name;
}

/**
 * Has a live migration carry the bitmaps of backups, and no others: those of a replica belong to this node. QEMU refuses to migrate one that
 * a crash has left. The target finds a node by the id of its drive, since QEMU names the nodes at random.
 * Call it before the mirrors begin, which put nodes of their own on top of the drives.
 */
export async function sendBitmapsAlong(monitor: Monitor): Promise<void> {
  const mapping = (await listDrives(monitor)).flatMap(({ id, node, bitmaps }) => {
    const complete = bitmaps.filter(({ name, inconsistent }) => isBackupBitmap(name) && inconsistent !== true);
    return complete.length === 0
      ? []
      : { "node-name": node, alias: id, bitmaps: complete.map(({ name }) => ({ name, alias: name })) };
  });
  await monitor.ask("migrate-set-capabilities", { capabilities: [{ capability: "dirty-bitmaps", state: mapping.length > 0 }] });
  if (mapping.length > 0) await monitor.ask("migrate-set-parameters", { "block-bitmap-mapping": mapping });
}
