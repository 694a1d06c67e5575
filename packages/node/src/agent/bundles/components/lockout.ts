/**
 * The guard of ssh and sudo. A new file is tried before it is in place: the real sshd and sudo read it in a mount namespace of their own.
 * So there is no moment, not even for a power cut, at which the host has a file that locks its operator out.
 */
import { chmod, cp, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { isPerson, readPasswordState, readUsers, refusesLogin, type User } from "../launcher/accounts.ts";
import type { LauncherHost } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";
import { makeScratch } from "../launcher/state.ts";
import { askSshd, canLogIn, type ComingFiles } from "./sshd.ts";

/** The host as its programs would see it with `text` at `path`, or without that file if `text` is empty. */
export async function withTrialFile(host: LauncherHost, path: string, text: string, mode: number): Promise<LauncherHost> {
  // Each folder has its own copy, so that one trial can build on another.
  const scratch = await makeScratch(host.root, `trial-${basename(dirname(path))}`);
  await cp(join(host.root, dirname(path)), scratch, { recursive: true, verbatimSymlinks: true });
  await chmod(scratch, 0o755);
  await rm(join(scratch, basename(path)), { force: true });
  if (text !== "") await writeFile(join(scratch, basename(path)), text).then(() => chmod(join(scratch, basename(path)), mode));
  const script = 'mount --no-mtab --bind "$1" "$2" && shift 2 && exec "$@"';
  const run: LauncherHost["run"] = (words, options) =>
    host.run(["unshare", "--mount", "sh", "-c", script, "sh", scratch, dirname(path), ...words], options);
  await runChecked({ run }, ["true"]);
  return { ...host, run };
}

interface Access {
  readonly name: string;
  readonly hasSsh: boolean;
  readonly hasPassword: boolean;
  readonly becomesRoot: boolean;
}

/** Each costs three programs. */
const usersMax = 50;

/** Throws if whoever runs the launcher would lose ssh or sudo, or if nobody would be left who can log in and become root. */
export async function refuseLockout(host: LauncherHost, trial: LauncherHost, coming: ComingFiles = new Map()): Promise<void> {
  const operator = process.env["SUDO_USER"] ?? (process.env["SSH_CONNECTION"] === undefined ? undefined : "root");
  const people = (await readUsers(host.root)).filter((user) => user.uid === 0 || (isPerson(user) && !refusesLogin(user.shell)));
  const users = people.filter(({ name }, at) => at < usersMax || name === operator);
  const before: Access[] = [];
  const after: Access[] = [];
  for (const user of users) {
    before.push(await observeAccess(host, user, new Map()));
    after.push(await observeAccess(trial, user, coming));
  }
  const refuse = (loss: string): never => {
    throw new LauncherFault(
      "component",
      `the new settings would lock ${loss}`,
      "correct them in the spec; they were not applied",
    );
  };
  const had = before.find(({ name }) => name === operator);
  const has = after.find(({ name }) => name === operator);
  if (had?.hasSsh === true && has?.hasSsh !== true) refuse(`${operator} out of ssh`);
  if (had?.becomesRoot === true && has?.becomesRoot !== true) refuse(`${operator} out of sudo`);
  const overSsh = ({ hasSsh, becomesRoot }: Access): boolean => hasSsh && becomesRoot;
  const anyhow = ({ hasSsh, hasPassword, becomesRoot }: Access): boolean => (hasSsh || hasPassword) && becomesRoot;
  for (const getsIn of [overSsh, anyhow]) {
    const names = before.filter(getsIn).map(({ name }) => name);
    if (names.length > 0 && !after.some(getsIn)) refuse(`out everybody who can log in and become root: ${someOf(names)}`);
  }
}

async function observeAccess(host: LauncherHost, user: User, coming: ComingFiles): Promise<Access> {
  const { name, uid, gid } = user;
  const settings = await askSshd(host, name);
  const hasSsh = typeof settings !== "string" && (await canLogIn(host.root, user, settings, coming));
  const hasPassword = (await readPasswordState(host.root, name)) === "usable";
  if (uid === 0) return { name, hasSsh, hasPassword, becomesRoot: true };
  const isAllowed = (await host.run(["sudo", "--list", `--other-user=${name}`, "/bin/sh"])).code === 0;
  // The user of a cloud image has no password, so a rule that asks for one is worth nothing.
  const asUser = ["setpriv", `--reuid=${uid}`, `--regid=${gid}`, "--init-groups"] as const;
  const becomesRoot =
    isAllowed && (hasPassword || (await host.run([...asUser, "sudo", "-n", "-k", "/bin/sh", "-c", ":"])).code === 0);
  return { name, hasSsh, hasPassword, becomesRoot };
}
