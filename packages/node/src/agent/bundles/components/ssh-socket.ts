/**
 * A host on which ssh.socket listens, and not sshd. A reload of sshd then changes no port. From Ubuntu 24.04 on a generator makes the socket's
 * addresses of sshd's settings; elsewhere only the socket's own unit counts.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { LauncherHost } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";
import { observeUnit } from "../launcher/observe-unit.ts";

type Host = Pick<LauncherHost, "root" | "run">;

const generator = "usr/lib/systemd/system-generators/sshd-socket-generator";
/** Sessions survive it, because ssh.service kills only its main process. */
export const restartSocket = ["sh", "-c", "systemctl daemon-reload && systemctl restart ssh.socket"] as const;

/** Whether the socket must be restarted, so that it listens at `wanted`. Rejects if that would not help. Both are sshd's `listenaddress`. */
export async function needsSocketRestart(host: Host, present: readonly string[], wanted: readonly string[]): Promise<boolean> {
  if (present.join() === wanted.join() || !(await observeUnit(host, "ssh.socket")).isRunning) return false;
  if (existsSync(join(host.root, generator))) return true;
  await expectPorts(host, wanted);
  return false;
}

export async function moveSocket(host: Host, wanted: readonly string[]): Promise<void> {
  await runChecked(host, restartSocket);
  await expectPorts(host, wanted);
}

async function expectPorts(host: Host, addresses: readonly string[]): Promise<void> {
  const shown = await runChecked(host, ["systemctl", "show", "--property=Listen", "ssh.socket"]);
  const listening: readonly string[] = shown.match(/\d+(?= \(Stream\))/g) ?? [];
  const missing = addresses.map((address) => address.replace(/^.*:/, "")).find((port) => !listening.includes(port));
  if (missing === undefined) return;
  throw new LauncherFault(
    "component",
    `ssh.socket listens for sshd on this host, and not at the port ${missing}`,
    `add ListenStream=${missing} by systemctl edit ssh.socket, and restart it; or disable ssh.socket and enable ssh.service`,
  );
}
