/** The NoCloud seed: the user's cloud-init as it is, and a script that sets up the template (docs/internals/workloads.md). */
import { readFile, writeFile } from "node:fs/promises";
import { join, posix } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { startCommand } from "../init.ts";
import type { Inputs, Task } from "../runtime.ts";
import { fileSystemId, mountedDisks } from "./disks.ts";
import { exitLine } from "./exit.ts";
import { instanceName } from "./hardware.ts";
import { iso9660 } from "./iso9660.ts";

const boothookSource = embed(import.meta.url, "./guest/boothook.sh");
const bootSource = embed(import.meta.url, "./guest/boot.sh");
const startSource = embed(import.meta.url, "./guest/start.sh");
const stopSource = embed(import.meta.url, "./guest/stop.sh");

export const seedFile = "seed.iso";

/** Shell commands that differ by engine. */
export interface GuestCommands {
  readonly atBoot: readonly string[];
  readonly powerOff: string;
}

const vendorData = ({ template }: Task): string =>
  `#cloud-boothook\n${fillScript(boothookSource, { is_sata: template.vm?.diskBus === "sata" })}`;

const unit = `[Unit]
Description=Aether workload
After=cloud-final.service
[Service]
ExecStart=/bin/sh /run/aether/start
ExecStop=/bin/sh /run/aether/stop
TimeoutStopSec=infinity
IgnoreSIGPIPE=no
`;

export async function writeSeed(runFolder: string, task: Task, inputs: Inputs, commands: GuestCommands): Promise<void> {
  const name = instanceName(task);
  const hostName = name.replaceAll(".", "-").slice(0, 63);
  const networkConfig = task.template.vm?.networkConfig;
  const seed = iso9660("cidata", {
    "meta-data": `instance-id: ${JSON.stringify(name)}\nlocal-hostname: ${JSON.stringify(hostName)}\n`,
    "user-data": inputs.userData ?? "#cloud-config\n{}\n",
    "vendor-data": vendorData(task),
    ...(networkConfig === undefined ? {} : { "network-config": networkConfig }),
    aether: await bootScript(task, inputs, commands),
  });
  await writeFile(join(runFolder, seedFile), seed, { mode: 0o600 });
}

export const exportsOf = (environment: Inputs["environment"]): string =>
  Object.entries({ HOME: "/root", ...environment })
    .map(([name, value]) => `export ${quoted(`${name}=${value}`)}\n`)
    .join("");

async function bootScript(task: Task, inputs: Inputs, { atBoot, powerOff }: GuestCommands): Promise<string> {
  const files = inputs.files.map(async ({ path, source, mode }, at) => {
    const target = posix.resolve("/", path);
    const words = [`file${at}`, await readFile(source, "utf8"), mode.toString(8), posix.dirname(target), target];
    return ["place_file", ...words.map(quoted)].join(" ");
  });
  return fillScript(bootSource, {
    exit_line: exitLine,
    power_off: powerOff,
    unit,
    environment: exportsOf(inputs.environment),
    start_script: hostsScript(task) + startScript(startCommand(task, inputs), powerOff),
    stop_script: stopScript(task.template.stop.signal),
    mount_folders: await mountCommands(task),
    place_files: await Promise.all(files),
    engine_commands: atBoot,
    update_hosts: hostsScript(task),
  });
}

/**
 * Puts the services' names into the guest's /etc/hosts, in place of those of the last start. It runs at boot and again before the command,
 * because cloud-init may rewrite the file in between.
 */
function hostsScript({ hosts }: Task): string {
  if (hosts === undefined) return "";
  const lines = Object.entries(hosts).map(([name, address]) => `${address} ${name} # aether\n`);
  return `{ sed -i '/ # aether$/d' /etc/hosts; printf %s ${quoted(lines.join(""))} >>/etc/hosts; } 2>/dev/null || :\n`;
}

/** Outer folders first. */
async function mountCommands(task: Task): Promise<string[]> {
  const volumes = mountedDisks(task).map(async (disk) => ({
    path: disk.path,
    what: `-t ext4 $(findfs UUID=${await fileSystemId(disk)})`,
    // The volume may have grown. Only the guest may touch its file system.
    after: `\nresize2fs $(findfs UUID=${await fileSystemId(disk)}) >/dev/null 2>&1 || :`,
  }));
  const shares = task.template.mounts.map(({ path, readOnly }, at) => ({
    path,
    what: `-t virtiofs -o ${readOnly ? "ro" : "rw"} mount${at}`,
    after: "",
  }));
  return [...(await Promise.all(volumes)), ...shares]
    .map((mount) => ({ ...mount, path: posix.resolve("/", mount.path) }))
    .toSorted((a, b) => a.path.length - b.path.length)
    .map(({ path, what, after }) => `mkdir -p ${quoted(path)}\nmount ${what} ${quoted(path)}${after}`);
}

const startScript = (command: readonly string[], powerOff: string): string =>
  command.length === 0 ? "" : fillScript(startSource, { exit_line: exitLine, power_off: powerOff, command });

const stopScript = (signal: string): string => fillScript(stopSource, { signal: signal.slice("SIG".length) });
