/**
 * Gives a process a user of its own, as DynamicUser= does for a service of systemd: docs/internals/workloads.md. The user id is
 * its application's. A tenant's process has its tenant's group, by which it is confined further: docs/internals/workloads.md.
 */
import { hash } from "node:crypto";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { ownUserIds, type Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runPath } from "./launcher.ts";
import { listFileMounts, type Mount } from "./mount-table.ts";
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

export const passageMountOf = (task: Place): Mount => ({ source: dataDirOf(task), target: passageOf(task), options: ["bind"] });

/** They must come before the stable paths, which may hide the data folder. */
export const listOwnUserMounts = (task: Place): readonly Mount[] => [...listFileMounts(userFilesOf(task)), passageMountOf(task)];

/** They come after all other mounts, whose sources may lie in what these hide. */
export function listHidingMounts(task: Task): readonly Mount[] {
  // nscd would answer in place of the task's /etc/passwd, and does not know its user.
  const hidden = ["/run/nscd", ...(isConfined(task) ? [dataDirOf(task), ...hiddenFolders] : [])];
  const stablePaths = Object.values(task.paths?.volumes ?? {});
  const holdsNoVolume = (folder: string): boolean => stablePaths.every((path) => !path.startsWith(`${folder}/`));
  const ownFolder = behindPassage(task, tmpFolderOf(task));
  return [
    ...hidden.map((target): Mount => ({ source: { type: "tmpfs" }, target, options: ["ro", "mode=755"], ifPresent: true })),
    ...temporaryFolders
      .filter(holdsNoVolume)
      .map((target) => ({ source: ownFolder, target, options: ["bind"], ifPresent: true })),
  ];
}

/** It may fail: Linux before 5.8 lacks `hidepid=invisible`. Others' command lines are then visible, as they are to every user. */
export const ownProcMount: Mount = {
  source: { type: "proc" },
  target: "/proc",
  options: ["nosuid", "nodev", "noexec", "hidepid=invisible"],
};
