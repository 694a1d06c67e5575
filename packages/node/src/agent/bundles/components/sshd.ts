/** What sshd itself says that its settings are, and whether they let a user in. */
import { existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { matchesList } from "@aether/core/internal/identity/signature/trust";
import { listGroupsOf, readPasswordState, refusesLogin, type User } from "../launcher/accounts.ts";
import type { LauncherHost } from "../launcher/component.ts";
import { lastLines } from "../launcher/host.ts";

/** Lines of `sshd -T`: a keyword in lower case, and a value. */
export type SshdSettings = readonly string[];

/** No `Match User` names it. */
export const anyUser = "-";

/** A text says why sshd cannot tell. The connection comes from the address of the operator's session, if that is known. */
export async function askSshd(
  host: Pick<LauncherHost, "run" | "root">,
  user: string,
  file = "/etc/ssh/sshd_config",
): Promise<SshdSettings | string> {
  const [address = "192.0.2.1", , local = "192.0.2.2", port = "22"] = process.env["SSH_CONNECTION"]?.split(" ") ?? [];
  const words = ["-f", file, "-C", `user=${user},host=${address},addr=${address},laddr=${local},lport=${port}`];
  const tested = await host.run(["sshd", "-T", ...words]);
  // A server that its socket starts has no /run/sshd until then. -G, from OpenSSH 9.3 on, does not need it.
  const lacksRunFolder = tested.code !== 0 && !existsSync(join(host.root, "run/sshd"));
  const { code, stdout } = lacksRunFolder ? await host.run(["sshd", "-G", ...words]) : tested;
  if (code !== 0) return lastLines(tested.stderr);
  // Newer releases of OpenSSH print capitals in keywords.
  return stdout
    .trim()
    .split("\n")
    .map((line) => line.replace(/^\S+/, (keyword) => keyword.toLowerCase()));
}

export const valuesOf = (settings: SshdSettings, keyword: string): readonly string[] =>
  settings.filter((line) => line.startsWith(`${keyword} `)).flatMap((line) => line.split(" ").slice(1));

/** Files that are about to change, with their new text. */
export type ComingFiles = ReadonlyMap<string, string>;

/** Whether the user has a key or a password that these settings accept, and then gets a shell. */
export async function canLogIn(root: string, user: User, settings: SshdSettings, coming: ComingFiles): Promise<boolean> {
  const values = (keyword: string): readonly string[] => valuesOf(settings, keyword);
  const is = (keyword: string, ...wanted: string[]): boolean => wanted.includes(values(keyword)[0] ?? wanted[0] ?? "");
  // Of USER@HOST only the user counts: where the operator will come from is not known.
  const names = (keyword: string, own: readonly string[]): boolean =>
    own.some((name) => values(keyword).some((pattern) => matchesList(name, pattern.replace(/@.*/, ""))));
  const passes = (kind: "users" | "groups", own: readonly string[]): boolean =>
    !names(`deny${kind}`, own) && (values(`allow${kind}`).length === 0 || names(`allow${kind}`, own));
  const getsShell = is("forcecommand", "none") && is("chrootdirectory", "none") && is("refuseconnection", "no");
  const hasRoom = values("maxsessions")[0] !== "0" && values("maxauthtries")[0] !== "0";
  const isPermitted = user.uid !== 0 || is("permitrootlogin", "yes", "without-password", "prohibit-password");
  if (refusesLogin(user.shell) || !getsShell || !hasRoom || !isPermitted) return false;
  if (!passes("users", [user.name]) || !passes("groups", await listGroupsOf(root, user))) return false;
  const password = await readPasswordState(root, user.name);
  // Without PAM, sshd takes an account whose password begins with ! for locked, also for keys.
  if (password !== "usable" && user.uid !== 0 && is("usepam", "no")) return false;
  const hasPassword = password === "usable" && (user.uid !== 0 || is("permitrootlogin", "yes"));
  const hasOtherKeys = !is("authorizedkeyscommand", "none") || !is("trustedusercakeys", "none");
  const methods: Readonly<Record<string, boolean>> = {
    publickey: is("pubkeyauthentication", "yes") && (hasOtherKeys || (await hasKeys(root, user, settings, coming))),
    password: is("passwordauthentication", "yes") && hasPassword,
    "keyboard-interactive": is("kbdinteractiveauthentication", "yes") && is("usepam", "yes") && hasPassword,
  };
  const lists = is("authenticationmethods", "any") ? Object.keys(methods) : values("authenticationmethods");
  return lists.some((list) => list.split(",").every((method) => methods[method.replace(/:.*/, "")] === true));
}

async function hasKeys(root: string, user: User, settings: SshdSettings, coming: ComingFiles): Promise<boolean> {
  const tokens: Readonly<Record<string, string>> = { "%h": user.home, "%u": user.name, "%U": `${user.uid}`, "%%": "%" };
  for (const written of valuesOf(settings, "authorizedkeysfile")) {
    const path = resolve(
      user.home,
      written.replaceAll(/%./g, (token) => tokens[token] ?? token),
    );
    const bytes = coming.get(path)?.length ?? (await stat(join(root, path)).catch(() => null))?.size ?? 0;
    if (bytes > 0) return true;
  }
  return false;
}
