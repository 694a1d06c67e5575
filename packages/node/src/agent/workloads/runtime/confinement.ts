/**
 * Gives a process a user of its own, as DynamicUser= does for a service of systemd: docs/internals/workloads.md. The user id is
 * its application's. A tenant's process has its tenant's group, by which it is confined further: docs/internals/workloads.md.
 */
import { hash } from "node:crypto";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { ownUserIds, type Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runPath } from "./launcher.ts";
import type { Account, Task } from "./runtime.ts";

type Place = Pick<Task, "folder">;

/** No distribution, container manager or directory service hands these out (systemd's "Users, Groups, UIDs and GIDs"). */
export const tenantUids = { from: 0x70_00_00_00, to: 0x7f_ef_ff_ff } as const;
/** Whether Aether has made up this user or group, for an application or a tenant. */
export const isGeneratedId = (id = 0): boolean => ownUserIds.from <= id && id <= tenantUids.to;
export const hasOwnUser = ({ account }: Pick<Task, "account">): boolean => isGeneratedId(account?.uid);
export const isConfined = (task: Pick<Task, "account">): boolean =>
  hasOwnUser(task) && (task.account?.gid ?? 0) >= tenantUids.from;

export const sharedUserName = "nobody";
const hiddenFolders = ["/home", "/root", "/run/user"];
const temporaryFolders = ["/tmp", "/var/tmp"];
const userFiles = ["passwd", "group"] as const;

/** The same on every node, so that a volume that moves keeps its owner. */
export function ownAccountOf({
  tenant,
  template,
  userId,
}: Pick<Assignment, "tenant" | "template" | "userId">): Account | undefined {
  if (template.kind !== "process" || template.user !== undefined || process.getuid?.() !== 0) return undefined;
  if (tenant !== null) return { name: null, uid: userId ?? tenantIdOf(tenant), gid: tenantIdOf(tenant) };
  // Any other default user is an operator's choice, or that of a local cluster.
  if (userId === undefined || process.env["AETHER_WORKLOAD_USER"] !== sharedUserName) return undefined;
  return { name: null, uid: userId, gid: userId };
}

/** The tenant's gid. It is also the uid of a process whose placement has no user id. */
export const tenantIdOf = (tenant: string): number =>
  tenantUids.from + (hash("sha256", tenant, "buffer").readUInt32BE() % (tenantUids.to - tenantUids.from + 1));

/** Programs write their user's name into their data, as initdb does. So it must outlast a rename, and a restore as another application. */
export const ownUserName = ({ tenant }: Pick<Task, "tenant">): string => (tenant === null ? sharedUserName : `aether-${tenant}`);

export const dataDirOf = ({ folder }: Place): string => dirname(dirname(folder));
/** Its /tmp and /var/tmp, as the node sees them. */
export const tmpFolderOf = ({ folder }: Place): string => join(folder, "tmp");
/** Where the data folder is mounted again in the task's mount namespace, since its real path is hidden there. Only root can enter it. */
export const passageOf = (task: Place): string => join(runPath(task), "agent", "data");

/** Where root finds a path of the agent's data folder in the mount namespace of a task that has the passage. */
export const behindPassage = (task: Place, path: string): string => join(passageOf(task), relative(dataDirOf(task), path));

/** For each file in /etc, the file to mount over it. */
export const userFilesOf = ({ folder }: Place): Readonly<Record<string, string>> =>
  Object.fromEntries(userFiles.map((file) => [`/etc/${file}`, join(folder, file)]));

/** Before each start. Programs such as initdb and ssh refuse a user that has no name. */
export async function prepareOwnUser(task: Task, { uid, gid }: Account, home: string): Promise<void> {
  await mkdir(passageOf(task), { recursive: true, mode: 0o700 });
  await mkdir(tmpFolderOf(task), { recursive: true });
  await chmod(tmpFolderOf(task), 0o1777);
  const name = ownUserName(task);
  const entries = { passwd: `${name}:x:${uid}:${gid}::${home}:/bin/sh`, group: `${name}:x:${gid}:` };
  for (const file of userFiles) {
    // The first entry of a name counts, and the node has a `nobody` too.
    await writeFile(join(task.folder, file), `${entries[file]}\n${textIn(`/etc/${file}`)}`);
    await chmod(join(task.folder, file), 0o644);
  }
}

/** Shell commands for root in the task's mount namespace. They must come before the stable paths, which may hide the data folder. */
export const ownUserLines = (task: Place): readonly string[] => [
  ...Object.entries(userFilesOf(task)).map(([path, source]) => `mount -n --bind -o ro ${quoted(source)} ${path}`),
  `mount -n --bind ${quoted(dataDirOf(task))} ${quoted(passageOf(task))}`,
];

/** The same, after all other mounts, whose sources may lie in what these hide. */
export function hidingLines(task: Task): readonly string[] {
  // nscd would answer in place of the task's /etc/passwd, and does not know its user.
  const hidden = ["/run/nscd", ...(isConfined(task) ? [dataDirOf(task), ...hiddenFolders] : [])];
  const stablePaths = Object.values(task.paths?.volumes ?? {});
  const holdsNoVolume = (folder: string): boolean => stablePaths.every((path) => !path.startsWith(`${folder}/`));
  const ownFolder = quoted(behindPassage(task, tmpFolderOf(task)));
  return [
    ...hidden.map(quoted).map((path) => `[ ! -d ${path} ] || mount -n -t tmpfs -o ro,mode=755 hidden ${path}`),
    ...temporaryFolders.filter(holdsNoVolume).map((path) => `[ ! -d ${path} ] || mount -n --bind ${ownFolder} ${path}`),
    // Linux before 5.8 lacks `hidepid=invisible`. Others' command lines are then visible, as they are to every user.
    "mount -n -t proc -o nosuid,nodev,noexec,hidepid=invisible proc /proc 2>/dev/null || :",
  ];
}
