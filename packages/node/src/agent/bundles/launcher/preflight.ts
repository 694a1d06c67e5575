/** Whether this host can take a bundle. Each check names a cause and a remedy, and all are told at once. */
import { existsSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { ComponentKind, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { compareVersions } from "@aether/core/internal/cluster/upgrade/versions";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { LauncherHost } from "./component.ts";
import { LauncherFault } from "./events.ts";
import { stateFolder, statePath } from "./state.ts";

export interface Candidate extends Pick<LauncherHost, "root" | "run"> {
  readonly index: RoleIndex;
  readonly launcherVersion: string;
  readonly neededBytes: number;
  readonly now: number;
}

type Finding = readonly [cause: string, remedy: string] | null;

export async function runPreflight(candidate: Candidate): Promise<void> {
  const checks = [checkRelease, checkProcessor, checkLauncher, checkSystemd, checkDisk, checkClock, checkFapolicyd];
  const findings = (await Promise.all(checks.map(async (check) => check(candidate)))).filter((finding) => finding !== null);
  if (findings.length === 0) return;
  const causes = findings.map(([cause]) => cause);
  const remedies = findings.map(([, remedy]) => remedy);
  throw new LauncherFault("preflight", causes.join("; "), remedies.join("; "));
}

async function checkRelease({ root, index }: Candidate): Promise<Finding> {
  const text = (await readIfThere(join(root, "etc/os-release"))) ?? "";
  const read = (key: string): string => new RegExp(`^${key}=["']?([^"'\\n]*)`, "m").exec(text)?.[1] ?? "unknown";
  const found = `${read("ID")} ${read("VERSION_CODENAME")}`;
  const wanted = `${index.requires.os.id} ${index.requires.os.codename}`;
  return found === wanted
    ? null
    : [`the bundle is for ${wanted}, and this host runs ${found}`, "build it for the host's release"];
}

function checkProcessor({ index: { requires } }: Candidate): Finding {
  const found = process.arch === "x64" ? "amd64" : process.arch;
  if (found === requires.architecture) return null;
  return [`the bundle is for ${requires.architecture}, and this host's processor is ${found}`, `build it for ${found}`];
}

function checkLauncher({ index: { requires }, launcherVersion }: Candidate): Finding {
  if (compareVersions(launcherVersion, requires.launcher) >= 0) return null;
  return [
    `the bundle needs Aether ${requires.launcher}, and this is ${launcherVersion}`,
    "use the launcher that the bundle carries",
  ];
}

const kindsWithServices: readonly ComponentKind[] = ["docker", "rke2", "aether"];

function checkSystemd({ root, index }: Candidate): Finding {
  const needing = index.components.find(({ kind }) => kindsWithServices.includes(kind));
  if (needing === undefined || existsSync(join(root, "run/systemd/system"))) return null;
  return [
    `the component ${needing.kind} needs systemd, which does not run here`,
    "install on a host that was booted with systemd",
  ];
}

async function checkDisk({ root, neededBytes }: Candidate): Promise<Finding> {
  let folder = statePath(root);
  while (!existsSync(folder)) folder = dirname(folder);
  const { bavail, bsize } = await statfs(folder);
  if (bavail * bsize >= neededBytes) return null;
  const cause = `the bundle needs ${bytesText(neededBytes)} at ${stateFolder}, and ${bytesText(bavail * bsize)} are free`;
  return [cause, `free ${bytesText(neededBytes - bavail * bsize)} there`];
}

/** No launcher is older. A host without a battery and a time server starts long before, and would make certificates that have expired. */
const earliestTime = Date.UTC(2026, 0, 1);

function checkClock({ now }: Candidate): Finding {
  if (now >= earliestTime) return null;
  return [`the clock says ${new Date(now).toISOString()}, which is in the past`, 'set it: date --utc --set "YYYY-MM-DD HH:MM"'];
}

async function checkFapolicyd({ root, run }: Candidate): Promise<Finding> {
  const configuration = await readIfThere(join(root, "etc/fapolicyd/fapolicyd.conf"));
  if (configuration === null || /^\s*permissive\s*=\s*1/m.test(configuration)) return null;
  if ((await run(["systemctl", "is-active", "--quiet", "fapolicyd"])).code !== 0) return null;
  const remedy = "stop it, install, add the programs with fapolicyd-cli --file add, and start it again";
  return ["fapolicyd is enforcing, and would block the programs that the bundle installs", remedy];
}
