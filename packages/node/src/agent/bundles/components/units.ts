/** systemd units, for every component that has one. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { HostChange, LauncherHost, Step, Words } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";

/** As sd_booted(3). */
export const hasSystemd = ({ root }: Pick<LauncherHost, "root">): boolean => existsSync(join(root, "run/systemd/system"));

const startTimeoutMs = 600_000;

/** A service of type simple is "active" before its program has read its configuration. */
const settleMs = 500;

/** Commands for the way back run in reverse order, and this one must run before those of the units. */
const daemonReload: Words = ["systemctl", "daemon-reload"];

export const reloadSystemd = (host: LauncherHost): Step => ({
  text: "unit files change: reload systemd",
  async apply(change) {
    await change.undo(daemonReload);
    await runChecked(host, daemonReload);
  },
});

/** Makes the unit enabled and running. `isOutdated`: earlier steps change what it has read. */
export async function planUnit(host: LauncherHost, name: string, isOutdated: boolean): Promise<readonly Step[]> {
  if (!hasSystemd(host))
    throw new LauncherFault(
      "preflight",
      `${name} needs systemd, which does not run here`,
      "use a host that was booted with systemd",
    );
  const { isEnabled, isRunning, state } = await observeUnit(host, name);
  const enable: Step = {
    text: `${name} is not enabled: enable it`,
    async apply(change) {
      await change.undo(wayBack("disable", name));
      await runChecked(host, ["systemctl", "enable", name]);
    },
  };
  const start: Step = {
    text: isRunning ? `${name} runs with files that change: restart it` : `${name} is ${state}: start it`,
    async apply(change) {
      // Crashes may have used up the starts that systemd allows it.
      const reset: Words = ["systemctl", "reset-failed", name];
      if (isRunning) await change.undo(["systemctl", "restart", name]);
      await noteUndo(change, isRunning ? reset : wayBack("stop", name));
      await host.run(reset);
      // Not `start`, which leaves an old process running.
      const { code } = await host.run(["systemctl", "restart", name], { timeoutMs: startTimeoutMs });
      if (code === 0) await sleep(settleMs);
      const after = await observeUnit(host, name);
      if (code === 0 && after.isRunning) return;
      throw new LauncherFault("component", `${name} did not start: it is ${after.state}`, `see journalctl -u ${name}`);
    },
  };
  return [...(isEnabled ? [] : [enable]), ...(isRunning && !isOutdated ? [] : [start])];
}

/** For a unit that the new bundle no longer names. */
export async function planUnitEnd(host: LauncherHost, name: string): Promise<readonly Step[]> {
  const { fileState, state } = await observeUnit(host, name);
  if (fileState !== "enabled" && state !== "active") return [];
  const apply = async (change: HostChange): Promise<void> => {
    await noteUndo(change, ["systemctl", "enable", "--now", name]);
    await runChecked(host, ["systemctl", "disable", "--now", name], { timeoutMs: startTimeoutMs });
  };
  return [{ text: `${name} is no longer in the bundle: stop and disable it`, apply }];
}

/** They run when a new unit's file is gone again, which systemctl takes for an error. */
const waysBack = {
  disable: 'systemctl disable "$1" || rm -f /etc/systemd/system/*.wants/"$1"',
  stop: 'systemctl stop "$1"; systemctl reset-failed "$1"; ! systemctl is-active --quiet "$1"',
};

const wayBack = (verb: keyof typeof waysBack, name: string): Words => ["sh", "-c", waysBack[verb], "sh", name];

async function noteUndo(change: HostChange, words: Words): Promise<void> {
  await change.undo(words);
  await change.undo(daemonReload);
}

export async function observeUnit(host: Pick<LauncherHost, "run">, name: string) {
  const properties = "ActiveState,UnitFileState,Type,Result,ExecMainExitTimestampMonotonic";
  const { stdout } = await host.run(["systemctl", "show", `--property=${properties}`, name]);
  const read = (key: string): string => new RegExp(`^${key}=(.*)$`, "m").exec(stdout)?.[1] ?? "";
  const [state, fileState] = [read("ActiveState") || "unknown", read("UnitFileState")];
  // A service that runs once is inactive when it has done its work.
  const hasRun = read("Type") === "oneshot" && read("Result") === "success" && Number(read("ExecMainExitTimestampMonotonic")) > 0;
  const isEnabled = ["enabled", "static", "generated", "indirect", "alias"].includes(fileState);
  return { state, fileState, isEnabled, isRunning: state === "active" || hasRun };
}
