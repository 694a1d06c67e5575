/** Keeps a tenant's process from all that is not the tenant's, as DynamicUser= does for a service of systemd: docs/internals/workloads/tenancy.md. */
import { hash } from "node:crypto";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runPath } from "./launcher.ts";
import type { Account, Task } from "./runtime.ts";

type Place = Pick<Task, "folder">;

/** No distribution, container manager or directory service hands these out (systemd's "Users, Groups, UIDs and GIDs"). */
export const tenantUids = { from: 0x70_00_00_00, to: 0x7f_ef_ff_ff } as const;
export const isTenantUid = (uid = 0): boolean => tenantUids.from <= uid && uid <= tenantUids.to;
export const isConfined = ({ account }: Pick<Task, "account">): boolean => isTenantUid(account?.uid);

const hiddenFolders = ["/home", "/root", "/run/user"];
const userFiles = ["passwd", "group"] as const;

/** The same on every node, so that a volume that moves keeps its owner. Only an operator of the cluster can name a `user` instead. */
export function tenantAccountOf({ tenant, template }: Pick<Assignment, "tenant" | "template">): Account | undefined {
  if (tenant === null || template.kind !== "process" || template.user !== undefined || process.getuid?.() !== 0) return undefined;
  return { name: null, uid: tenantIdOf(tenant), gid: tenantIdOf(tenant) };
}

/** The tenant's uid, which is also its gid. */
export const tenantIdOf = (tenant: string): number =>
  tenantUids.from + (hash("sha256", tenant, "buffer").readUInt32BE() % (tenantUids.to - tenantUids.from + 1));

export const tenantUserName = ({ tenant }: Pick<Task, "tenant">): string => `aether-${tenant}`;

export const dataDirOf = ({ folder }: Place): string => dirname(dirname(folder));
/** Its /tmp and /var/tmp, as the node sees them. */
export const tmpFolderOf = ({ folder }: Place): string => join(folder, "tmp");
/** Where the data folder is mounted again in the task's mount namespace, since its real path is hidden there. Only root can enter it. */
export const passageOf = (task: Place): string => join(runPath(task), "agent", "data");

/** Where root finds a path of the agent's data folder in the mount namespace of a confined task. */
export const behindPassage = (task: Place, path: string): string => join(passageOf(task), relative(dataDirOf(task), path));

/** Before each start. Programs such as initdb and ssh refuse a user that has no name. */
export async function prepareConfinement(task: Task, { uid }: Account, home: string): Promise<void> {
  await mkdir(passageOf(task), { recursive: true, mode: 0o700 });
  await mkdir(tmpFolderOf(task), { recursive: true });
  await chmod(tmpFolderOf(task), 0o1777);
  const name = tenantUserName(task);
  const entries = { passwd: `${name}:x:${uid}:${uid}::${home}:/bin/sh`, group: `${name}:x:${uid}:` };
  for (const file of userFiles) {
    await writeFile(join(task.folder, file), `${textIn(`/etc/${file}`).trimEnd()}\n${entries[file]}\n`);
    await chmod(join(task.folder, file), 0o644);
  }
}

/** Shell commands for root in the task's mount namespace. They must come after all other mounts, whose sources may lie in what these hide. */
export const confinementLines = (task: Place): readonly string[] => [
  ...userFiles.map((file) => `mount -n --bind -o ro ${quoted(join(task.folder, file))} /etc/${file}`),
  `mount -n --bind ${quoted(dataDirOf(task))} ${quoted(passageOf(task))}`,
  ...[dataDirOf(task), ...hiddenFolders]
    .map(quoted)
    .map((path) => `[ ! -d ${path} ] || mount -n -t tmpfs -o ro,mode=755 hidden ${path}`),
  ...["/tmp", "/var/tmp"].map(
    (path) => `[ ! -d ${path} ] || mount -n --bind ${quoted(behindPassage(task, tmpFolderOf(task)))} ${path}`,
  ),
  // Linux before 5.8 lacks `hidepid=invisible`. Others' command lines are then visible, as they are to every user.
  "mount -n -t proc -o nosuid,nodev,noexec,hidepid=invisible proc /proc 2>/dev/null || :",
];
