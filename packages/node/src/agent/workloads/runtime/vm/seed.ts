/** The NoCloud seed: the user's cloud-init as it is, and a script that sets up the template (docs/internals/workloads/virtual-machines.md). */
import { readFile, writeFile } from "node:fs/promises";
import { join, posix } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { startCommand } from "../init.ts";
import type { Inputs, Task } from "../runtime.ts";
import { fileSystemId, mountedDisks } from "./disks.ts";
import { exitLine } from "./exit.ts";
import { instanceName } from "./hardware.ts";
import { iso9660 } from "./iso9660.ts";

export const seedFile = "seed.iso";

/** Shell commands that differ by engine. */
export interface GuestCommands {
  readonly atBoot: readonly string[];
  readonly powerOff: string;
}

// cloud-init copies vendor data to the guest's disk, so it only points to the script that holds the secrets.
// It tries the disks, because busybox may not read the label.
// The kernel may number the user's CD, or an attached volume that holds an ISO, after the seed.
const seedCandidates = { virtio: "$(ls -r /dev/vd?)", sata: "/dev/sr?" };
const mountSeed = (bus: keyof typeof seedCandidates): string => `for disk in ${seedCandidates[bus]}; do
  mount -t iso9660 -o ro $disk /run/aether/private/seed 2>/dev/null || continue
  [ -f /run/aether/private/seed/vendor-data ] && break
  umount $disk
done`;
const vendorData = ({ template }: Task): string => `#cloud-boothook
#!/bin/sh
mkdir -m 711 /run/aether || exit 0
mkdir -m 700 /run/aether/private /run/aether/private/seed
${mountSeed(template.vm?.diskBus === "sata" ? "sata" : "virtio")}
sh /run/aether/private/seed/aether >/dev/console 2>&1
`;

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
    return `${write(`file${at}`, await readFile(source, "utf8"))}
chmod ${mode.toString(8)} file${at}
mkdir -p ${quoted(posix.dirname(target))}
ln -sfT /run/aether/file${at} ${quoted(target)}`;
  });
  return `set -e
trap '[ $? = 0 ] || { echo "aether: the volumes, mounts or files could not be set up"; echo "${exitLine}125"; ${powerOff} -f; }' EXIT
cd /run/aether
umask 022
${[...(await mountCommands(task)), ...(await Promise.all(files)), ...atBoot].join("\n")}
${write("environment", exportsOf(inputs.environment))}
${hostsScript(task)}${write("start", hostsScript(task) + startScript(startCommand(task), powerOff))}
${write("stop", stopScript(task.template.stop.signal))}
if [ -d /run/systemd/system ]; then
  printf %s ${quoted(unit)} >/run/systemd/system/aether-workload.service
  systemctl start --no-block aether-workload.service
elif command -v cloud-init >/dev/null; then
  setsid sh -c 'cloud-init status --wait; exec sh /run/aether/start' >/dev/null &
fi
`;
}

const write = (file: string, text: string): string => `umask 077; printf %s ${quoted(text)} >${file}; umask 022`;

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

/** `dmesg -n 1` keeps kernel messages out of the middle of the exit line. */
const startScript = (command: readonly string[], powerOff: string): string =>
  command.length === 0
    ? ""
    : `exec </dev/null >/dev/console 2>&1
cd /
sh -c 'echo $$ >/run/aether/pid; . /run/aether/environment; exec "$@"' sh ${command.map(quoted).join(" ")}
code=$?
dmesg -n 1
echo "${exitLine}$code"
rm /run/aether/pid
[ -e /run/aether/stopping ] || ${powerOff}
`;

const stopScript = (signal: string): string => `cd /run/aether
: >stopping
[ -e pid ] && kill -s ${signal.slice("SIG".length)} "$(cat pid)" || exit 0
while [ -e pid ]; do sleep 0.1; done
`;
