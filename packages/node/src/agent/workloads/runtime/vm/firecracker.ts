/** Firecracker, over its API socket (testing/firecracker-api.ts). It has no user network: ports and shells go through vsock. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { request, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";
import { Channel } from "./channel.ts";
import { guestNeeds, seedLine, withConsoleWatch } from "./console-watch.ts";
import { dataDisks, rootDisk } from "./disks.ts";
import { macAddress } from "../mac-address.ts";
import { artifactPath, cpuCount, kernelArguments, memoryMiB, portForwards } from "./hardware.ts";
import { engineCommand, type EngineFile } from "./jail.ts";
import { kvmWorks } from "./kvm.ts";
import { MachineRuntime, type Engine, type Plan } from "./machine-runtime.ts";
import { relayCommands } from "./port-relay.ts";
import { qemu } from "./qemu-command.ts";
import { seedFile } from "./seed.ts";

/** The vsock port of the guest's shell. The ports below it stand for the guest's TCP ports. */
const shellPort = 65_536;

/** Firecracker drops connections past 1,023 (MAX_CONNECTIONS of its vsock device). The rest is for commands, which take two each. */
const portConnectionsMax = 1_000;
const lingerMs = 10_000;
const seedMs = 300_000;

export const firecrackerRuntime = (dataDir: string, launcher: Launcher): MachineRuntime =>
  new MachineRuntime(launcher, new Firecracker(dataDir));

export class Firecracker implements Engine {
  readonly #dataDir: string;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  async probe(): Promise<string | null> {
    const missing =
      (await failureMessage(runTool("firecracker", ["--version"]))) ?? (await failureMessage(runTool(qemu, ["--version"])));
    return missing ?? ((await kvmWorks(this.#dataDir)) ? null : "Firecracker needs KVM, which runs no guest on this node");
  }

  ping = (runFolder: string, signal: AbortSignal): Promise<void> => call(runFolder, "/", undefined, signal);
  askToStop = (runFolder: string, signal: AbortSignal): Promise<void> =>
    call(runFolder, "/actions", { action_type: "SendCtrlAltDel" }, signal);

  async plan(task: Task, runFolder: string, tap: string | null): Promise<Plan> {
    const forwards = portForwards(task);
    const files = listFiles(task);
    const requests = bootRequests(task, files, tap);
    const engine = await engineCommand(task, runFolder, files, ["--api-sock", "api", "--level", "Warning"]);
    // Any user of the guest can reach its vsock ports, so the shell asks for a key.
    const key = randomBytes(16).toString("hex");
    await writeFile(join(runFolder, "shell-key"), key);
    const { command, vm } = task.template;
    // The user's arguments may have taken the console away.
    const mustShowSeed = command.length > 0 && !/\b(?:console=|8250\.)/.test(vm?.kernelArgs ?? "");
    const listen = (port: number, target: string): string =>
      `setsid socat VSOCK-LISTEN:${port},fork,backlog=128 ${target} 2>/dev/null &`;
    return {
      before: [
        ...(engine.lack === null
          ? []
          : [`printf '%s\\n' ${quoted(`aether: Firecracker runs without its jailer: ${engine.lack}`)}`]),
        ...relayCommands({ host: task.host, forwards, target: { vsock: "vsock", lingerMs }, connectionsMax: portConnectionsMax }),
      ],
      command: withConsoleWatch(engine.command, {
        seedMs: mustShowSeed ? seedMs : null,
        quietMs: 2_000,
      }),
      guest: {
        atBoot: [
          `echo ${seedLine}`,
          `echo 'read -r key && [ "$key" = ${key} ] && exec setsid sh' >private/shell`,
          listen(shellPort, "'EXEC:sh private/shell,nofork'"),
          ...forwards.map(({ to }) => listen(to, `TCP:127.0.0.1:${to}`)),
        ],
        powerOff: "reboot",
      },
      async boot(signal) {
        for (const [path, body] of Object.entries(requests)) await call(runFolder, path, body, signal);
      },
    };
  }

  async openShell(runFolder: string, signal: AbortSignal): Promise<Channel> {
    const channel = await Channel.open(join(runFolder, "vsock"), signal);
    channel.socket.write(`CONNECT ${shellPort}\n`);
    if (!(await channel.line().catch(() => "")).startsWith("OK "))
      throw new Error(`the guest does not listen on vsock: wait for the machine to boot; ${guestNeeds}`);
    channel.socket.write(`${await readFile(join(runFolder, "shell-key"), "utf8")}\n`);
    return channel;
  }
}

/** The disks are in the order in which the guest finds them. */
function listFiles(task: Task): readonly EngineFile[] {
  const { kernel, initrd } = task.template.vm ?? {};
  if (kernel === undefined) throw new Error('Firecracker needs a kernel: add kernel = "./vmlinux"');
  const devices = Object.values(task.volumes).flatMap(({ type, path }) => (type === "device" ? path : []));
  const disks = [rootDisk(task) ?? [], dataDisks(task)].flat();
  return [
    { name: "kernel", path: artifactPath(task, kernel), use: "read" },
    ...(initrd === undefined ? [] : [{ name: "initrd", path: artifactPath(task, initrd), use: "read" } as const]),
    ...disks.map(
      ({ file }, at) => ({ name: `disk${at}`, path: file, use: devices.includes(file) ? "device" : "write" }) as const,
    ),
    { name: `disk${disks.length}`, path: seedFile, use: "secret" },
  ];
}

/** The API requests that configure and start the machine, in order. No drive is the "root device", or Firecracker would override `root=`. */
function bootRequests(task: Task, files: readonly EngineFile[], tap: string | null): Record<string, object> {
  const { initrd, balloon } = task.template.vm ?? {};
  const disks = files.filter(({ use }) => use !== "read");
  const drives = disks.map(({ name, use }) => ({
    drive_id: name,
    path_on_host: name,
    is_root_device: false,
    is_read_only: use === "secret",
    // The default ignores the guest's flushes.
    cache_type: "Writeback",
  }));
  return {
    "/machine-config": { vcpu_count: cpuCount(task), mem_size_mib: memoryMiB(task) },
    "/boot-source": {
      kernel_image_path: "kernel",
      initrd_path: initrd && "initrd",
      boot_args: kernelArguments(task, ["reboot=k", "i8042.noaux", "i8042.nomux", "i8042.dumbkbd"]),
    },
    ...Object.fromEntries(drives.map((drive) => [`/drives/${drive.drive_id}`, drive])),
    ...(tap !== null && {
      "/network-interfaces/tenant": { iface_id: "tenant", host_dev_name: tap, guest_mac: macAddress(task, "tenant") },
    }),
    ...(balloon === true && { "/balloon": { amount_mib: 0, deflate_on_oom: true, free_page_reporting: true } }),
    "/vsock": { guest_cid: 3, uds_path: "vsock" },
    "/actions": { action_type: "InstanceStart" },
  };
}

async function call(runFolder: string, path: string, body: object | undefined, signal: AbortSignal): Promise<void> {
  const method = body === undefined ? "GET" : "PUT";
  const headers = { "Content-Type": "application/json" };
  const sent = request({ socketPath: join(runFolder, "api"), method, path, headers, signal, agent: false }).on("error", () => {});
  const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
  const answer = await text(response);
  if (response.statusCode !== 200 && response.statusCode !== 204)
    throw new Error(`Firecracker refused ${method} ${path}: ${answer}`);
}
