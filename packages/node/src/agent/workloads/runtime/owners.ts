/** Changes who owns a volume's files. Child processes do the work, because a file server can hang whoever asks it. */
import { refuseMountsInside } from "@aether/system/internal/mounts";
import { slow } from "../../storage/drivers/content.ts";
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
