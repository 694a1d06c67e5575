/**
 * Runs a process as another user than the agent's (docs/internals/workloads.md, "Users").
 * That user cannot pass through the agent's data folder. So the process gets a mount namespace of its own, in which its working folder and
 * volumes are bound into its run folder, a folder in memory. confinement.ts has the users that Aether makes up.
 */
import { chmod, mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import { hasOwnUser, listHidingMounts, listOwnUserMounts, ownAccountOf, ownProcMount, prepareOwnUser } from "./confinement.ts";
import { runPath } from "./launcher.ts";
import { withGuardedVolumes } from "./guarded-volumes.ts";
import { listFileMounts, optionalMountLines, requiredMountLines, type Mount } from "./mount-table.ts";
import { withResolver } from "./resolver-mounts.ts";
import type { Account, Task } from "./runtime.ts";
import { systemPath, type Program } from "./shim.ts";
import { isInMountFolder, listStableSteps, prepareStableMounts, type StableMount } from "./stable-paths.ts";
import { failureMessage, runTool, ToolError } from "./tool.ts";
import { workFolderOf } from "./work-folder.ts";
import { hasLowPort } from "./own-interface.ts";
import { pinLinkLines } from "./pin-link.ts";
import { handOverFiles, ownerText, readOwner } from "./owners.ts";

/** The exit code of getent(1) for a key that does not exist. */
const notFound = 2;
/**
 * What has worked under this agent is not tried again before each start. Should it stop working, the same call fails in front of the
 * workload, which then does not run.
 */
const proven = { canMount: false, accounts: new Set<string>() };

/** `user` is USER[:GROUP], by name or number. Undefined: the agent's own. */
export async function resolveAccount(user = process.env["AETHER_WORKLOAD_USER"] ?? ""): Promise<Account | undefined> {
  if (user === "") return undefined;
  const [login = "", group] = user.split(":");
  const [name = null, , uid = login, ownGid = login] = await lookUpEntry("passwd", login);
  const gid = group === undefined ? ownGid : ((await lookUpEntry("group", group))[2] ?? group);
  if (Number(uid) === process.getuid?.() && (group === undefined || Number(gid) === process.getgid?.())) return undefined;
  if (process.getuid?.() !== 0) throw new Error(`the user ${user} needs an agent that runs as root`);
  return { name, uid: Number(uid), gid: Number(gid) };
}

/** The user that the assignment's process runs as; undefined for the agent's own. Rejects for a tenant's process that cannot be confined. */
export async function accountFor(assignment: Assignment): Promise<Account | undefined> {
  const own = ownAccountOf(assignment);
  if (own === undefined) return assignment.template.kind === "process" ? resolveAccount(assignment.template.user) : undefined;
  // For other processes the runtime's probe has tried that.
  if (assignment.tenant === null || proven.accounts.has(ownerText(own))) return own;
  const why = await whyCannotSwitchUser(own);
  if (why !== null)
    throw new Error(`this node cannot confine a tenant's process (${why}); use a container, or let an operator name its user`);
  proven.accounts.add(ownerText(own));
  return own;
}

/** Why no process can run as this user, or null. */
export const lackOfUser = (user?: string): Promise<string | null> =>
  failureMessage(resolveAccount(user).then((account) => account && trySwitchUser(account)));

export const whyCannotSwitchUser = (account: Account): Promise<string | null> => failureMessage(trySwitchUser(account));

const trySwitchUser = (account: Account) => runTool("unshare", ["--mount", "setpriv", ...setprivOptions(account), "true"]);

/**
 * Whether a process of root is "open": it gets its folder at a path that children which drop privileges can pass, as nginx's workers do. That
 * path exists only in its own mount namespace. Workloads of earlier releases may hand their path to a daemon of the node, so they keep the real
 * one.
 */
export async function opensFolder({ kind, references, unpack }: Template): Promise<boolean> {
  return kind === "process" && (references ?? unpack) !== undefined && (await canMount());
}

/** Whether the agent can give a process a mount namespace. */
export async function canMount(): Promise<boolean> {
  if (process.getuid?.() !== 0) return false;
  proven.canMount ||= (await failureMessage(runTool("unshare", ["--mount", "true"]))) === null;
  return proven.canMount;
}

/**
 * Whether the volume is bind-mounted into the run folder. An open task needs that only for one with an owner or mode: any other volume is
 * closed to other users anyway, and keeps its real path.
 */
const isMountedForUser = ({ account, isOpen, template }: Task, name: string): boolean =>
  account !== undefined ||
  (isOpen === true && template.volumes.some((each) => each.name === name && (each.owner ?? each.mode) !== undefined));

/** A volume that is mounted at a stable path may hide the real paths of the others. So if one needs that, all get it. */
function isMounted(task: Task, name: string): boolean {
  if (isMountedForUser(task, name)) return true;
  return task.template.volumes.some((each) => {
    const path = volumePathOf(task, each.name);
    if (isInMountFolder(path)) return each.name === name;
    return path !== realPathOf(task, each.name) || isMountedForUser(task, each.name);
  });
}

const realPathOf = (task: Task, name: string): string => task.volumes[name]?.path ?? "";
const mountPointOf = (task: Task, name: string): string => join(runPath(task), `volume-${name}`);
const ownHomeOf = (task: Task): string => (task.account || task.isOpen ? join(runPath(task), "work") : workFolderOf(task));
const ownPathOf = (task: Task, name: string): string =>
  isMountedForUser(task, name) ? mountPointOf(task, name) : realPathOf(task, name);

/** The working folder and the volumes as the process sees them. Another user cannot pass through the agent's data folder. */
export const homeOf = (task: Task): string => task.paths?.folder ?? ownHomeOf(task);
export const volumePathOf = (task: Task, name: string): string => task.paths?.volumes[name] ?? ownPathOf(task, name);

/** Where the volume's link in the working folder leads. */
export const linkTargetOf = (task: Task, name: string): string =>
  task.paths?.mayMeetOlderAgent === true ? ownPathOf(task, name) : volumePathOf(task, name);

/**
 * Gives the user its folders, and makes their mount points. A tree whose top is the user's already is left alone. That is safe after a
 * crash, because chown changes the top of a tree last. It follows no link.
 */
export async function handOver(task: Task, account: Account, runFolder: string): Promise<void> {
  const { uid, gid } = account;
  await chmod(runFolder, 0o711);
  if (hasOwnUser(task)) await prepareOwnUser(task, account, homeOf(task));
  for (const { folder, mountPoint, isOwned } of listMounts(task)) {
    await mkdir(mountPoint, { recursive: true });
    if (isOwned ?? (await stat(folder)).uid === uid) continue;
    if (folder === workFolderOf(task)) await runTool("chown", ["-hRP", `+${uid}:+${gid}`, "--", `${folder}/`]);
    else await handOverFiles(folder, await readOwner(folder), account);
  }
  await prepareStableMounts(task, listStableMounts(task));
}

/** Makes the mount points of an open task. */
export async function openUp(task: Task, runFolder: string): Promise<void> {
  await chmod(runFolder, 0o711);
  for (const { mountPoint } of listMounts(task)) await mkdir(mountPoint, { recursive: true });
  await prepareStableMounts(task, listStableMounts(task));
}

/** Wraps the command of an open task. The programs are named by absolute paths, because PATH may be the workload's. */
function inOpenFolder(task: Task, command: readonly string[]): readonly string[] {
  if (task.isOpen !== true) return command;
  const lines = [
    ...pinLinkLines(task),
    ...requiredMountLines(task, [...listBinds(task), ...listStableSteps(task, listStableMounts(task))]),
    `cd ${quoted(homeOf(task))}; unset OLDPWD`,
    'exec "$@"',
  ];
  return ["/usr/bin/unshare", "--mount", "--propagation=slave", ...shell(lines), ...command];
}

/**
 * Wraps the program so that it gets its mounts as root, and then runs as the task's user. Until then its variables are named AETHER__N, so
 * that PATH or LD_PRELOAD cannot steer what still runs as root. A task without an account keeps the agent's user, and only gets its mounts.
 */
export function asAccount(task: Task, program: Program): Program {
  const { account } = task;
  if (account === undefined)
    return withGuardedVolumes(task, { ...program, command: withResolver(task, inOpenFolder(task, program.command)) });
  const variables = Object.entries(program.environment);
  // Without this capability, only root can listen on a port below 1024.
  const capabilities = hasLowPort(task) ? ["--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service"] : [];
  const asRoot = [
    ...pinLinkLines(task),
    ...optionalMountLines(task, [...listFileMounts(task.resolver?.files), ...(hasOwnUser(task) ? [ownProcMount] : [])]),
    ...requiredMountLines(task, [
      ...listBinds(task),
      ...(hasOwnUser(task) ? listOwnUserMounts(task) : []),
      ...listStableSteps(task, listStableMounts(task), `setpriv ${setprivOptions(account).join(" ")}`),
      ...(hasOwnUser(task) ? listHidingMounts(task) : []),
    ]),
    // Only the owner of a pipe or terminal can open it again, as /dev/stdout or /dev/stderr.
    "if [ -p /proc/self/fd/1 ] || [ -t 1 ]; then streams=/proc/self/fd/1; fi",
    'if [ -p /proc/self/fd/2 ]; then streams="$streams /proc/self/fd/2"; fi',
    `[ -z "$streams" ] || chown +${account.uid} $streams`,
    `exec setpriv ${[...setprivOptions(account), ...capabilities].join(" ")} "$@"`,
  ];
  const asUser = [
    `cd ${quoted(homeOf(task))}; unset OLDPWD`,
    ...variables.map(([name], at) => `export ${quoted(name)}="$AETHER__${at}"; unset AETHER__${at}`),
    'exec "$@"',
  ];
  return {
    command: ["unshare", "--mount", "--propagation=slave", ...shell(asRoot), ...shell(asUser), ...program.command],
    environment: { PATH: systemPath, ...Object.fromEntries(variables.map(([, value], at) => [`AETHER__${at}`, value])) },
    cwd: "/",
  };
}

/** The words before a command of root's task that make it run as this user. `setpriv` has an absolute path, because PATH may be the workload's. */
export function switchUser({ account }: Task, user: Omit<Account, "name"> | undefined): readonly string[] {
  if (user === undefined || account !== undefined || process.getuid?.() !== 0) return [];
  return ["/usr/bin/setpriv", ...setprivOptions({ ...user, name: null })];
}

const shell = (lines: readonly string[]): readonly string[] => ["/bin/sh", "-ec", lines.join("\n"), "sh"];

/** `nodev`: root unpacks artifacts and restores backups, which may bring a device file that opens the node's disk to this user. */
const listBinds = (task: Task): readonly Mount[] =>
  listMounts(task).map(({ folder, mountPoint, readOnly }) => {
    // A share that an operator has mounted in a volume comes along. It would stay writable in a read-only one.
    const bind = readOnly || folder === workFolderOf(task) ? "bind" : "rbind";
    const options = [bind, ...(readOnly ? ["ro"] : []), ...(task.account === undefined ? [] : ["nodev", "nosuid"])];
    return { source: folder, target: mountPoint, options };
  });

const listMounts = (task: Task) => [
  { folder: workFolderOf(task), mountPoint: ownHomeOf(task), path: homeOf(task), isOwned: undefined, readOnly: false },
  ...task.template.volumes
    .filter(({ name }) => isMounted(task, name))
    .map(({ name, readOnly = false }) => {
      const { path: folder = "", isOwned } = task.volumes[name] ?? {};
      return { folder, mountPoint: mountPointOf(task, name), path: volumePathOf(task, name), isOwned, readOnly };
    }),
];

const listStableMounts = (task: Task): readonly StableMount[] =>
  task.paths === undefined ? [] : listMounts(task).map(({ mountPoint, path }) => ({ source: mountPoint, path }));

const setprivOptions = ({ name, uid, gid }: Account): readonly string[] => [
  `--reuid=${uid}`,
  `--regid=${gid}`,
  name === null ? "--clear-groups" : "--init-groups",
  "--no-new-privs",
];

/**
 * The fields of a user's or group's entry; none for a number that has no entry. The limit of nine digits rules out 2^32 - 1, which tells the
 * kernel to change nothing.
 */
async function lookUpEntry(database: "passwd" | "group", key: string): Promise<readonly string[]> {
  // Reading the file first saves most starts the child process of getent.
  const local = textIn(`/etc/${database}`)
    .split("\n")
    .find((line) => line.startsWith(`${key}:`));
  try {
    return (local ?? (await runTool("getent", [database, "--", key], { timeout: 10_000 }))).split(":");
  } catch (error) {
    if (!(error instanceof ToolError) || error.exitCode !== notFound) throw error;
    if (/^\d{1,9}$/.test(key)) return [];
    throw new Error(`the node has no ${database === "group" ? "group" : "user"} ${key}`, { cause: error });
  }
}
