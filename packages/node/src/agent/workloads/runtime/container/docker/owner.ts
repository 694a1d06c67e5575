/** Gives files and empty volumes to the container's user, which podman does by itself. */
import { runTool } from "../../tool.ts";
import type { Bind } from "../binds.ts";
import { docker, ifStatus } from "./api.ts";

/** For a container that is created. `user` is NAME or NAME:GROUP, each maybe a number. It is resolved as runc does. */
export async function giveToUser(container: string, user: string, binds: readonly Bind[]): Promise<void> {
  const sources = binds.flatMap(({ source, isGiven }) => (isGiven ? source : []));
  if (sources.length === 0) return;
  const [name, group = ""] = user.split(":");
  const account = name && !(isNumber(name) && group !== "") ? await findEntry(container, "/etc/passwd", name) : undefined;
  const uid = name === "" || isNumber(name) ? name || "0" : account?.[2];
  const gid = group === "" ? (account?.[3] ?? "0") : await resolveGroup(container, group);
  if (!isNumber(uid) || !isNumber(gid))
    throw new Error(`the image does not know the user ${user}; name one that it has, or a number`);
  // With `+` a number is never taken for the name of a user of the node.
  await runTool("chown", ["-hR", `+${uid}:+${gid}`, "--", ...sources]);
}

const isNumber = (text: string | undefined): text is string => /^\d{1,10}$/.test(text ?? "");

async function resolveGroup(container: string, group: string): Promise<string | undefined> {
  if (isNumber(group)) return group;
  const entry = await findEntry(container, "/etc/group", group);
  return entry?.[2];
}

/** By name or number. The answer is a tar of that one file, whose header ends with zero bytes. */
async function findEntry(container: string, path: string, key: string): Promise<readonly string[] | undefined> {
  const tar = await docker("GET", `/containers/${container}/archive?path=${path}`).catch(ifStatus(404));
  const entries = (tar ?? "")
    .replaceAll("\0", "\n")
    .split("\n")
    .map((line) => line.split(":"));
  return entries.find((fields) => fields.length >= 4 && fields[isNumber(key) ? 2 : 0] === key);
}
