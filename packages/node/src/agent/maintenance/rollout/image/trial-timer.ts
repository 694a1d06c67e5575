/** The trial of a system whose initramfs has no watchdog is ended by a unit in that system. */
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

export const timerUnit = "aether-trial.service";
const unitFile = `etc/systemd/system/${timerUnit}`;
const link = `etc/systemd/system/sysinit.target.wants/${timerUnit}`;

const unitText = (seconds: number): string => `[Unit]
Description=Go back to the confirmed system unless this one is confirmed
DefaultDependencies=no

[Service]
ExecStart=/bin/sh -c 'sleep ${seconds} && systemctl reboot --force --force'
`;

/** Nothing is synced. */
export async function addTrialTimer(root: string, seconds: number): Promise<void> {
  await mkdir(dirname(join(root, link)), { recursive: true });
  await writeFile(join(root, unitFile), unitText(seconds));
  await symlink(`../${timerUnit}`, join(root, link));
}

export async function removeTrialTimer(root: string): Promise<void> {
  for (const path of [link, unitFile]) await rm(join(root, path), { force: true });
}
