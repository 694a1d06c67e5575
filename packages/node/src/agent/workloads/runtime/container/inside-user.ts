import { textIn } from "@aether/system/internal/read-or-empty";
import type { Owner } from "../owners.ts";

/** UID:GID of a user of the node, as the container with this process numbers it. They differ only under an engine without root. */
export function formatInsideUser(pid: number | null, { uid, gid }: Owner): string {
  return `${mapInside(`/proc/${pid}/uid_map`, uid)}:${mapInside(`/proc/${pid}/gid_map`, gid)}`;
}

/** Each line of a map has the first number inside, the first outside, and a count: user_namespaces(7). */
function mapInside(map: string, id: number): number {
  for (const line of textIn(map).trim().split("\n")) {
    const [inside = 0, outside = 0, count = 0] = line.trim().split(/\s+/).map(Number);
    if (id >= outside && id < outside + count) return inside + id - outside;
  }
  return id;
}
