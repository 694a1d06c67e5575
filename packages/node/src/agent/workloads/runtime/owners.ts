/** Changes who owns a volume's files. Child processes do the work, because a file server can hang whoever asks it. */
import { refuseMountsInside } from "@aether/system/internal/mounts";
import { slow } from "../../storage/drivers/content.ts";
import { isGeneratedId } from "./confinement.ts";
import { runTool } from "./tool.ts";

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export const ownerText = ({ uid, gid }: Owner): string => `${uid}:${gid}`;

export function parseOwner(text: string): Owner {
  const [uid, gid] = text.split(":");
  return { uid: Number(uid), gid: Number(gid) };
}

export const readOwner = async (folder: string): Promise<Owner> =>
  parseOwner(await runTool("stat", ["-L", "-c", "%u:%g", "--", folder], { timeout: 30_000 }));

/**
 * Gives `next` the top folder, and the files of `previous`. Other users keep their files, and a file with another group keeps that. It can be
 * repeated after a crash, because the top's user changes last. chown follows no link.
 */
export async function handOverFiles(folder: string, previous: Owner, next: Owner): Promise<void> {
  await refuseMountsInside(folder);
  const top = `${folder}/`;
  if (previous.gid !== next.gid)
    await runTool("chown", ["-hRP", `--from=+${previous.uid}:+${previous.gid}`, `:+${next.gid}`, "--", top], slow);
  if (previous.uid !== next.uid) await runTool("chown", ["-hRP", `--from=+${previous.uid}`, `+${next.uid}`, "--", top], slow);
  await runTool("chown", [`+${next.uid}:+${next.gid}`, "--", top], slow);
}

const nobodyId = 65_534;
/** Whether a process that names no user may have run with this user or group. */
const isDefaultId = (id: number): boolean => id === nobodyId || isGeneratedId(id);

/** A failure of find would be lost in the pipe, so it becomes a line. */
const listOwnersScript = `{ find "$1/" -xdev -ignore_readdir_race -printf '%U:%G\\n' || echo unreadable; } | sort -u`;

/**
 * Gives `next` the files that any process without a `user` has written, wherever they lie in the folder. A restore of single paths mixes such
 * owners, and a folder that all may write to does not belong to its writer. It can be repeated after a crash. chown follows no link.
 */
export async function takeOverFiles(folder: string, next: Owner): Promise<void> {
  const lines = (await runTool("sh", ["-c", listOwnersScript, "sh", folder], slow)).split("\n");
  if (lines.includes("unreadable")) throw new Error(`cannot read all of ${folder}; check its disk`);
  const earlier = lines.map(parseOwner).filter(({ uid }) => uid !== next.uid && isDefaultId(uid));
  if (earlier.length > 0) await refuseMountsInside(folder);
  for (const { uid, gid } of earlier) {
    const owner = `+${next.uid}:+${isDefaultId(gid) ? next.gid : gid}`;
    await runTool("chown", ["-hRP", `--from=+${uid}:+${gid}`, owner, "--", `${folder}/`], slow);
  }
}
