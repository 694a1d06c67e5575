/** QEMU as the engine of a virtual machine. The command line is in qemu-command.ts. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Launcher } from "../launcher.ts";
import { withResolver } from "../resolver-mounts.ts";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";
import { portOf } from "./bridge/port.ts";
import { guardCommands } from "./bridge/rules.ts";
import { Channel } from "./channel.ts";
import { noteMonitor, pluggedDisks, preparePlugged } from "./disks.ts";
import { admitEngine, type EngineUser } from "./engine-user.ts";
import { prepareUefi, tpmCommands } from "./firmware.ts";
import { plugDisk, unplugDisk } from "./hot-plug.ts";
import { identityOptions, portForwards } from "./hardware.ts";
import { heldMarker } from "./hold.ts";
import { continueGuest, incomingOptions, migrationOptions, pausedStates } from "./incoming.ts";
import { kvmWorks } from "./kvm.ts";
import { MachineRuntime, type Engine, type Pause, type Plan } from "./machine-runtime.ts";
import { probeQemu } from "./machine-record.ts";
import { withMonitor } from "./monitor.ts";
import { relayCommands } from "./port-relay.ts";
import { qemu, qemuCommand, relayedAddress, shellPorts } from "./qemu-command.ts";
import { userOptions, withUser } from "./qemu-user.ts";
import { askGuestAgent, askMonitor, readGuestPorts } from "./qmp.ts";
import { fullDiskState, growDisks, retryFullDisks } from "./running-disks.ts";
import { virtiofsCommands } from "./virtiofs.ts";

/** The limit of the port relay. Each connection takes memory from the engine's allowance. */
const connectionsMax = 4_096;

const attachScript = embed(import.meta.url, "./guest/attach-shell.sh");

export const qemuRuntime = (dataDir: string, launcher: Launcher): MachineRuntime =>
  new MachineRuntime(launcher, new Qemu(dataDir));

export class Qemu implements Engine {
  readonly #dataDir: string;
  readonly #network: "isolated" | undefined;
  /** By run folder: the last `openShell` in that machine's queue. */
  readonly #queues = new Map<string, Promise<unknown>>();
  #hasKvm: Promise<boolean> | undefined;

  /** `network` overrides the node's setting AETHER_VM_NETWORK. */
  constructor(dataDir: string, network?: "isolated") {
    this.#dataDir = dataDir;
    this.#network = network;
  }

  probe = (): Promise<string | null> => failureMessage(runTool(qemu, ["-action", "panic=exit-failure", "--version"]));
  ping = (runFolder: string, signal: AbortSignal): Promise<unknown> => askMonitor(runFolder, "query-status", signal);
  askToStop = (runFolder: string, signal: AbortSignal): Promise<unknown> => askMonitor(runFolder, "system_powerdown", signal);
  resume = (runFolder: string, signal: AbortSignal): Promise<void> => withMonitor(runFolder, "qmp", signal, continueGuest);
  /** A guest that is held for a snapshot goes on by itself. */
  async whyPaused(runFolder: string, signal: AbortSignal): Promise<Pause | null> {
    if (existsSync(heldMarker(runFolder))) return null;
    const { status } = (await this.ping(runFolder, signal)) as { readonly status: string };
    if (status === fullDiskState) return "full-disk";
    return pausedStates.includes(status) ? "migration" : null;
  }

  growDisks = growDisks;
  retryFullDisks = retryFullDisks;

  async plug(task: Task, runFolder: string, volume: string): Promise<void> {
    for (const disk of pluggedDisks(task).filter((each) => each.volume === volume))
      await plugDisk(runFolder, disk, () => preparePlugged(task, disk).then(() => noteMonitor(task, runFolder)));
  }

  async unplug(task: Task, runFolder: string, volume: string, force: boolean): Promise<void> {
    for (const disk of pluggedDisks(task).filter((each) => each.volume === volume)) await unplugDisk(runFolder, disk, force);
  }

  async plan(task: Task, runFolder: string, tap: string | null, user: EngineUser | null, node = ""): Promise<Plan> {
    // A target's probe is kept for `incomingOptions`.
    const [ofUser] = await Promise.all([
      user && userOptions(user),
      admitEngine(runFolder, user),
      task.incoming && probeQemu(this.#dataDir),
    ]);
    if (task.incoming === undefined) for (const disk of pluggedDisks(task)) await preparePlugged(task, disk);
    await noteMonitor(task, runFolder);
    await rm(heldMarker(runFolder), { force: true });
    const hasKvm = await (this.#hasKvm ??= kvmWorks(this.#dataDir).finally(() => (this.#hasKvm = undefined)));
    const cpuKilohertz = 1000 * Number(/^cpu MHz\s*: (\d+)/m.exec(textIn("/proc/cpuinfo"))?.[1] ?? 2400);
    const uefi = await prepareUefi(task);
    const network = this.#network ?? process.env["AETHER_VM_NETWORK"];
    const host = { hasKvm, cpuKilohertz, tap, isIsolated: network === "isolated", isRelayed: network === "relayed", uefi };
    const loopback = relayedAddress(task, host);
    const forwards = portForwards(task).filter(({ protocol }) => protocol === "tcp");
    const inGroup = task.engineGid === undefined ? [] : ["setpriv", `--regid=${task.engineGid}`, "--keep-groups"];
    const command = [...qemuCommand(task, host), ...identityOptions(task, node), ...migrationOptions(task, hasKvm)];
    if (task.incoming !== undefined) command.push(...(await incomingOptions(this.#dataDir, command, task.incoming.machine)));
    return {
      before: [
        ...(hasKvm ? [] : ["echo aether: this node has no working KVM, so the machine is emulated"]),
        ...(task.nic === undefined ? [] : guardCommands(portOf(task, task.nic))),
        ...virtiofsCommands(task),
        ...tpmCommands(task, user),
        ...(loopback === null ? [] : relayCommands({ host: task.host, forwards, target: { loopback }, connectionsMax })),
      ],
      // The user network passes the guest's queries to the first nameserver in resolv.conf.
      command: withResolver(task, [...inGroup, ...(ofUser === null ? command : withUser(command, ofUser))]),
      guest: { atBoot: [], powerOff: "poweroff" },
    };
  }

  /** One at a time for each machine. */
  openShell(runFolder: string, signal: AbortSignal): Promise<Channel> {
    const opened = (this.#queues.get(runFolder) ?? Promise.resolve()).then(() => attachShell(runFolder, signal));
    const done: Promise<unknown> = failureMessage(opened).then(
      () => this.#queues.get(runFolder) === done && this.#queues.delete(runFolder),
    );
    this.#queues.set(runFolder, done);
    return opened;
  }
}

async function attachShell(runFolder: string, signal: AbortSignal): Promise<Channel> {
  const { hasGuestAgent, freePorts } = await readGuestPorts(runFolder, signal);
  if (!hasGuestAgent)
    throw new Error("the guest agent is not running: wait for the machine to boot, or install qemu-guest-agent in its image");
  const port = freePorts.find((label) => shellPorts.includes(label));
  if (port === undefined)
    throw new Error(`a machine runs at most ${shellPorts.length / 2} commands at a time: wait for one to end`);
  // QEMU leaves a port throttled if a failed write told it that the last client had gone. Only the next close resets that.
  (await Channel.open(join(runFolder, port), signal)).socket.destroy();
  const channel = await Channel.open(join(runFolder, port), signal);
  await askGuestAgent(runFolder, "guest-exec", { path: "/bin/sh", arg: ["-c", attachScript, port] }, signal);
  return channel;
}
