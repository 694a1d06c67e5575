/** The component `ssh`. All settings are one file, which changes in one rename and is read before the host's other drop-ins. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sshSettings, type SshSettings } from "@aether/core/internal/bundles/components/ssh";
import { listFolder } from "@aether/system/internal/durable-file";
import type { HostChange, LauncherHost, Planner, Step } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";
import { observeUnit } from "../launcher/observe-unit.ts";
import { inNameOrder, planEach, planText, readSettings, withHeader } from "../launcher/steps.ts";
import { refuseLockout, withTrialFile } from "./lockout.ts";
import { moveSocket, needsSocketRestart, restartSocket } from "./ssh-socket.ts";
import { anyUser, askSshd, valuesOf, type ComingFiles } from "./sshd.ts";
import { hasSystemd } from "./units.ts";

const configurationPath = "/etc/ssh/sshd_config.d/00-aether-bundle.conf";

/** Not in the users' homes: root must not write where a user can lay links, and the keys there are the user's own. */
const keysFolder = "/etc/ssh/aether-bundle";

export const planSsh: Planner = async (component, host) => {
  const settings = readSettings(sshSettings, component);
  const present = await askSshd(host, anyUser);
  const text = render(settings, typeof present === "string" ? [] : valuesOf(present, "authorizedkeysfile"));
  const keys = Object.entries(settings.users).map(
    ([user, { authorized_keys: lines = [] }]) => [user, withHeader(lines)] as const,
  );
  const stale = (await listFolder(join(host.root, keysFolder))).map((user) => [user, ""] as const);
  const files = new Map([...stale, ...keys].map(([user, lines]) => [`${keysFolder}/${user}`, lines]));
  // Keys come before the settings that may make them the only way in, and go after those that end that.
  const entries = [...files.entries()];
  const ordered = [
    ...entries.filter(([, lines]) => lines !== ""),
    [configurationPath, text] as const,
    ...entries.filter(([, lines]) => lines === ""),
  ];
  const writes = await planEach(ordered, ([path, content]) => planText(host, path, content));
  if (writes.length === 0) return planEffect(host, text);
  const apply = async (change: HostChange): Promise<void> => {
    const { had, has } = await guard(host, text, files);
    const movesSocket = hasSystemd(host) && (await needsSocketRestart(host, had, has));
    const isRunning = hasSystemd(host) && (await observeUnit(host, "ssh.service")).isRunning;
    if (movesSocket) await change.undo(restartSocket);
    else if (isRunning) await change.undo(["systemctl", "reload-or-restart", "ssh.service"]);
    for (const write of writes) await write.apply(change);
    if (movesSocket) await moveSocket(host, has);
    else if (isRunning) await reload(host);
    else change.note("systemd runs no sshd now: the settings hold from its next start");
  };
  const tryOut = async (before: LauncherHost): Promise<LauncherHost> => (await guard(before, text, files)).trial;
  return [{ text: writes.map((write) => write.text).join("; "), tryOut, apply }];
};

/** A Match block lasts until the next one, so the settings for everybody of all drop-ins come first. */
function render({ users, drop_ins: dropIns }: SshSettings, hostKeyFiles: readonly string[]): string {
  const pieces = inNameOrder(dropIns).map(splitBlocks);
  const general = pieces.map(([first = ""]) => first);
  // The setting replaces the list, so the list that holds for everybody is repeated.
  const keyFiles = /^\s*AuthorizedKeysFile[\s=]+(.*)$/im.exec(general.join("\n"))?.[1] ?? hostKeyFiles.join(" ");
  const blocks = Object.entries(users).flatMap(([name, { password_authentication: password, authorized_keys: keys = [] }]) => [
    `Match User ${name}`,
    ...(password === undefined ? [] : [`  PasswordAuthentication ${password ? "yes" : "no"}`]),
    ...(keys.length === 0 ? [] : [`  AuthorizedKeysFile ${keysFolder}/${name} ${keyFiles.replace(/^none$/, "")}`.trimEnd()]),
  ]);
  return withHeader([...general, ...blocks, ...pieces.flatMap((piece) => piece.slice(1))]);
}

/** What precedes the first Match, then each Match block. */
const splitBlocks = (text: string): readonly string[] =>
  `\n${text}`.split(/\n(?=[ \t]*match[\s=])/i).map((block) => block.trim());

/** Resolves with the trial host, and the addresses at which sshd listens, before and after. */
async function guard(host: LauncherHost, text: string, keys: ComingFiles) {
  await makeRunFolder(host);
  const trial = await withTrialFile(host, configurationPath, text, 0o644);
  const before = await askSshd(host, anyUser);
  const after = await askSshd(trial, anyUser);
  if (typeof after === "string")
    throw new LauncherFault("component", `sshd refuses the new settings: ${after}`, "correct that line; they were not applied");
  const had = typeof before === "string" ? [] : valuesOf(before, "listenaddress");
  const has = valuesOf(after, "listenaddress");
  if (had.length > 0 && !had.some((address) => has.includes(address))) {
    const hint = "add the new port beside the old one, and drop the old one in a later bundle";
    throw new LauncherFault("component", `sshd would no longer listen on ${had.join(" or ")}`, hint);
  }
  await refuseLockout(host, trial, keys);
  return { trial, had, has };
}

/** `sshd -T` needs it, and systemd removes it when sshd stops. */
const makeRunFolder = (host: LauncherHost): Promise<unknown> =>
  mkdir(join(host.root, "run/sshd"), { recursive: true, mode: 0o755 });

/** sshd reloads by starting anew after the signal, and ends if it then cannot listen. */
async function reload(host: LauncherHost): Promise<void> {
  await runChecked(host, ["systemctl", "reload", "ssh.service"]);
  await sleep(500);
  if ((await observeUnit(host, "ssh.service")).isRunning) return;
  throw new LauncherFault("component", "sshd ended when it read the new settings", "see journalctl -u ssh.service");
}

/** The first value of a keyword wins, without a warning. So what sshd makes of this file alone must be in what it makes of all. */
async function planEffect(host: LauncherHost, text: string): Promise<readonly Step[]> {
  const overridden: string[] = [];
  for (const [at, block] of (text === "" ? [] : splitBlocks(text)).entries()) {
    const keywords = [...block.matchAll(/^[ \t]*([a-z]\w+)/gim)].map(([, keyword = ""]) => keyword.toLowerCase());
    const users = at === 0 ? [anyUser] : (/^match[ \t]+user[ \t]+([\w,.-]+)[ \t]*(?:\n|$)/i.exec(block)?.[1]?.split(",") ?? []);
    for (const user of users) {
      const all = await askSshd(host, user);
      const own = await askSshd(host, user, configurationPath);
      if (typeof all === "string")
        return [{ text: `sshd cannot read its settings (${all})`, apply: async () => void (await makeRunFolder(host)) }];
      const wanted = typeof own === "string" ? [] : own.filter((line) => keywords.includes(line.split(" ")[0] ?? ""));
      overridden.push(
        ...wanted.filter((line) => !all.includes(line)).map((line) => `"${line}"${at === 0 ? "" : ` for ${user}`}`),
      );
    }
  }
  if (overridden.length === 0) return [];
  const cause = `sshd does not use ${overridden.join(", ")}: an earlier line of the host's own files wins`;
  const hint = 'remove that line; /etc/ssh/sshd_config must begin with "Include /etc/ssh/sshd_config.d/*.conf"';
  return [{ text: cause, apply: () => Promise.reject(new LauncherFault("component", cause, hint)) }];
}
