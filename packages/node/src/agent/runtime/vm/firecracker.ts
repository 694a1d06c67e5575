/** Firecracker, over its API socket (fixtures/firecracker). It has no user network: ports and shells go through vsock. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { request, type IncomingMessage } from "node:http";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { quoted } from "@aether/core/text/shell-quote";
import type { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { obstacleOf, runTool } from "../tool.ts";
import { Channel } from "./channel.ts";
import { dataDisks, rootDisk } from "./disks.ts";
import { macAddress } from "../mac-address.ts";
import { artifactPath, cpuCount, kernelArguments, memoryMiB, portForwards } from "./hardware.ts";
import { kvmWorks } from "./kvm.ts";
import { MachineRuntime, type Engine, type Plan } from "./machine-runtime.ts";
import { qemu } from "./qemu-command.ts";
import { seedFile } from "./seed.ts";

/** The vsock ports below it stand for the guest's TCP ports. */
const shellPort = 65_536;

/** Joins the connection on its standard input with the vsock port $1. Handshake: Firecracker's docs/vsock.md. */
const forwardScript = `exec 8<&0
exec socat UNIX-CONNECT:vsock SYSTEM:"echo CONNECT $1; read ok && exec socat - 8",nofork`;

export const firecrackerRuntime = (dataDir: string, launcher: Launcher): MachineRuntime =>
  new MachineRuntime(launcher, new Firecracker(dataDir));

export class Firecracker implements Engine {
  readonly #dataDir: string;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  async probe(): Promise<string | null> {
    const missing =
      (await obstacleOf(runTool("firecracker", ["--version"]))) ??
      (await obstacleOf(runTool("socat", ["-V"]))) ??
      (await obstacleOf(runTool(qemu, ["--version"])));
    return missing ?? ((await kvmWorks(this.#dataDir)) ? null : "Firecracker needs KVM, which runs no guest on this node");
  }

  ping = (runFolder: string, signal: AbortSignal): Promise<void> => call(runFolder, "/", undefined, signal);
  askToStop = (runFolder: string, signal: AbortSignal): Promise<void> =>
    call(runFolder, "/actions", { action_type: "SendCtrlAltDel" }, signal);

  async plan(task: Task, runFolder: string, tap: string | null): Promise<Plan> {
    const [forwards, requests] = [portForwards(task), bootRequests(task, tap)];
    // Any user of the guest can reach its vsock ports, so the shell asks for a key.
    const key = randomBytes(16).toString("hex");
    await writeFile(join(runFolder, "shell-key"), key);
    await writeFile(join(runFolder, "forward"), forwardScript);
    const address = quoted(isIPv6(task.host) ? `pf=ip6,bind=[${task.host}]` : `bind=${task.host}`);
    const listen = (port: number, target: string): string =>
      `setsid socat VSOCK-LISTEN:${port},fork,backlog=128 ${target} 2>/dev/null &`;
    return {
      before: [
        "rm -f api vsock",
        ...forwards.map(
          ({ from, to }) =>
            `{ socat TCP-LISTEN:${from},${address},fork,reuseaddr,backlog=128 'EXEC:sh forward ${to},nofork'; kill $$; } &`,
        ),
      ],
      command: ["firecracker", "--api-sock", "api", "--level", "Warning"],
      guest: {
        atBoot: [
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
      throw new Error(
        "the guest does not listen on vsock: wait for the machine to boot, or install socat and cloud-init in its image",
      );
    channel.socket.write(`${await readFile(join(runFolder, "shell-key"), "utf8")}\n`);
    return channel;
  }
}

/** By path, in order. No drive is the "root device", because Firecracker would then override the user's `root=`. */
function bootRequests(task: Task, tap: string | null): Record<string, object> {
  const { kernel, initrd, balloon } = task.template.vm ?? {};
  if (kernel === undefined) throw new Error('Firecracker needs a kernel: add kernel = "./vmlinux"');
  const cpus = cpuCount(task);
  const drives = [rootDisk(task) ?? [], dataDisks(task), { file: seedFile }].flat().map(({ file }, at) => ({
    drive_id: `disk${at}`,
    path_on_host: file,
    is_root_device: false,
    is_read_only: file === seedFile,
    // The default ignores the guest's flushes.
    cache_type: "Writeback",
  }));
  return {
    "/machine-config": { vcpu_count: cpus === 1 ? 1 : cpus + (cpus % 2), mem_size_mib: memoryMiB(task) },
    "/boot-source": {
      kernel_image_path: artifactPath(task, kernel),
      initrd_path: initrd && artifactPath(task, initrd),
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
