/** The host's local users and groups, from its own files. */
import { join } from "node:path";
import { readIfThere } from "@aether/system/internal/durable-file";

export interface User {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
  readonly shell: string;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

async function readTable(root: string, name: string): Promise<readonly (readonly string[])[]> {
  const lines = ((await readIfThere(join(root, "etc", name))) ?? "").split("\n");
  return lines.filter((line) => line !== "").map((line) => line.split(":"));
}

export const readUsers = async (root: string): Promise<readonly User[]> =>
  (await readTable(root, "passwd")).map(([name = "", , uid, gid, , home = "", shell = ""]) => ({
    name,
    uid: Number(uid),
    gid: Number(gid),
    home,
    shell,
  }));

export const readGroups = async (root: string): Promise<readonly { name: string; gid: number; members: readonly string[] }[]> =>
  (await readTable(root, "group")).map(([name = "", , gid, members = ""]) => ({
    name,
    gid: Number(gid),
    members: members.split(","),
  }));

export const listGroupsOf = async (root: string, user: User): Promise<readonly string[]> =>
  (await readGroups(root)).filter(({ gid, members }) => gid === user.gid || members.includes(user.name)).map(({ name }) => name);

/** "none": it never had one. "locked": somebody has disabled the one that it has. */
export async function readPasswordState(root: string, user: string): Promise<"usable" | "locked" | "none"> {
  const hash = (await readTable(root, "shadow")).find(([name]) => name === user)?.[1] ?? "";
  if (/^[!*]*$/.test(hash)) return "none";
  return /^[!*]/.test(hash) ? "locked" : "usable";
}

/** Of USER or USER:GROUP; without a name, of this process. Null if the host lacks one of them. */
export async function findOwner(root: string, owner: string | undefined): Promise<Owner | null> {
  if (owner === undefined) return { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  const [userName, groupName] = owner.split(":");
  const user = (await readUsers(root)).find(({ name }) => name === userName);
  const group = groupName === undefined ? user : (await readGroups(root)).find(({ name }) => name === groupName);
  return user === undefined || group === undefined ? null : { uid: user.uid, gid: group.gid };
}

/** By the range of login.defs(5). */
export const isPerson = ({ uid }: User): boolean => uid >= 1_000 && uid < 60_000;

export const refusesLogin = (shell: string): boolean => /\/(?:nologin|false|true)$/.test(shell);
