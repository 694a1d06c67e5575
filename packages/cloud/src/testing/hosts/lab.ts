/**
 * Machines to log in to: Debian roots with their own systemd and sshd, on a network of their own. All of it is in namespaces that end with this
 * process; this computer's network, users, /etc and ~/.ssh stay as they are. Programs reach the machines through {@link HostsLab.wrap}.
 */
import { execFile, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { lastWords, startProgram, type Program } from "@aether/system/internal/start-program";
import { containerRoot, engineScript } from "./container-hosts.ts";
import { debianRoot } from "./debian-root.ts";
import { addressOf, networkScript, outsiderScript, type LabMachine } from "./lab-network.ts";
import { aptSourceScript, nodeLibrarySource } from "./package-source.ts";

const path = `${process.env["PATH"] ?? "/usr/bin:/bin"}:/usr/sbin:/sbin`;
const tell = (script: string): string => spawnSync("sh", ["-c", script], { env: { PATH: path }, encoding: "utf8" }).stdout.trim();
/** The machines' groups lie below this process's own. */
const ownCgroup = '"$(findmnt -n -f -t cgroup2 -o TARGET || echo /none)$(sed -n "s/^0:://p" /proc/self/cgroup)"';

/** Why there can be no lab on this computer, or null. */
export const labObstacle = (): string | null =>
  tell(`[ "$(id -u)" = 0 ] || { echo it needs root; exit; }
for tool in ssh mmdebstrap ip nft; do command -v $tool >/dev/null || { echo it needs $tool; exit; }; done
unshare --net --mount --pid --cgroup --fork true || { echo it needs namespaces; exit; }
[ -w ${ownCgroup} ] || echo it needs a writable cgroup2`) || null;

/** Holds the namespaces until its input ends, then removes what is outside of them. */
const keeper = `group=$2
mkdir "$group"
unshare --net --mount --pid --fork sh -c 'read -r pid _ </proc/self/stat
  mount -t proc proc /proc && mount -t tmpfs tmpfs /run && echo "pid $pid" && cat >/dev/null'
find "$group" -depth -type d -delete
rm -rf --one-file-system "$1"`;

export class HostsLab {
  readonly folder: string;
  /** For PATH. Has `ssh`, with the lab's configuration, and `machine NAME on|soft|off|status|run COMMAND`. */
  readonly bin: string;
  readonly #keeper: Program;
  readonly #pid: string;
  readonly #enter: readonly string[];

  private constructor(folder: string, held: Program, pid: string) {
    this.folder = folder;
    this.bin = join(folder, "bin");
    this.#keeper = held;
    this.#pid = pid;
    this.#enter = ["--target", pid, "--net"];
  }

  /** Resolves when every machine takes logins of root, admin, careful and guest, with a known host key. `delayMs`: one way. */
  static async open(machines: readonly LabMachine[], delayMs = 0): Promise<HostsLab> {
    const root = await (machines.some(({ engine }) => engine !== undefined) ? containerRoot() : debianRoot());
    return HostsLab.openWithRoot(root, machines, delayMs);
  }

  /** `root`: the Debian that all machines start from. */
  static async openWithRoot(root: string, machines: readonly LabMachine[], delayMs = 0): Promise<HostsLab> {
    const folder = mkdtempSync(join(tmpdir(), "aether-lab-"));
    symlinkSync(root, join(folder, "debian"));
    const group = join(tell(`echo ${ownCgroup}`), basename(folder));
    const held = startProgram("sh", ["-c", keeper, "sh", folder, group], { PATH: path });
    const pid = /\d+/.exec((await held.prints(/pid \d+\n/)) ?? "")?.[0];
    if (pid === undefined) throw new Error(`the lab did not open: ${lastWords(await held.ended)}`);
    const lab = new HostsLab(folder, held, pid);
    try {
      await lab.#build(machines, group, delayMs);
      await Promise.all(machines.map(({ name }) => lab.powerOn(name)));
      return lab;
    } catch (error) {
      await lab.close();
      throw error;
    }
  }

  get env(): { readonly PATH: string } {
    return { PATH: `${this.bin}:${path}` };
  }

  /** The operator's, in place of those in ~/.ssh. */
  get sshFiles(): { readonly config: string; readonly knownHosts: string } {
    return { config: join(this.folder, "ssh_config"), knownHosts: join(this.folder, "known_hosts") };
  }

  /** Puts a program of this name into `bin` that runs `command` on the operator's computer of the lab. */
  wrap(name: string, command: readonly string[]): void {
    const names = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', join(this.folder, "hosts")];
    this.#writeProgram(name, ["nsenter", ...this.#enter, ...names, ...command]);
  }

  /** Runs a script beside the machines, where `ip -n NAME` is a machine's network. */
  async sh(script: string): Promise<string> {
    const args = [...this.#enter, "--mount", "--pid", "sh", "-euc", `cd ${quoted(this.folder)}\n${script}`];
    return (await promisify(execFile)("nsenter", args, { env: { PATH: path }, timeout: 120_000 })).stdout;
  }

  /** Runs a script as root at a machine's console, and resolves with its output. */
  on(name: string, script: string): Promise<string> {
    return this.sh(`sh machine.sh ${name} run ${quoted(script)}`);
  }

  /**
   * Connects a computer that belongs to no cluster, such as a visitor's, as 192.0.2.LAST and 2001:db8::LAST. Resolves with the path
   * of its namespace, for `nsenter --net=PATH`.
   */
  async connectOutsider(name: string, last: number): Promise<string> {
    await this.sh(outsiderScript(name, last));
    return this.networkOf(name);
  }

  /** The path of the namespace of a machine or an outsider. */
  networkOf(name: string): string {
    return `/proc/${this.#pid}/root/run/netns/${name}`;
  }

  /** Makes an empty disk for a machine with loop devices, and resolves with its path. Its device is freed when the lab closes. */
  async addDisk(sizeGiB: number): Promise<string> {
    const device = await this.sh(`file=$(mktemp -p machines); truncate --size ${sizeGiB}G "$file"
device=$(losetup --find --show "$file")
exec 3<"$device"
setsid sleep infinity <&3 >/dev/null 2>&1 &
losetup --detach "$device"
echo "$device"`);
    return device.trim();
  }

  async powerOn(name: string): Promise<void> {
    await this.sh(`sh machine.sh ${name} on
for _ in $(seq 600); do [ -z "$(ip netns exec ${name} ss -Hltn sport 22)" ] || exit 0; sleep 0.1; done
cat machines/${name}/console >&2; exit 1`);
  }

  /** Without a shutdown. */
  async powerOff(name: string): Promise<void> {
    await this.sh(`sh machine.sh ${name} off`);
  }

  async close(): Promise<void> {
    this.#keeper.child.stdin.end();
    await this.#keeper.ended;
  }

  #writeProgram(name: string, words: readonly string[]): void {
    writeFileSync(join(this.bin, name), `#!/bin/sh\nexec ${words.map(quoted).join(" ")} "$@"\n`, { mode: 0o755 });
  }

  async #build(machines: readonly LabMachine[], group: string, delayMs: number): Promise<void> {
    const { folder, sshFiles } = this;
    mkdirSync(this.bin);
    const names = machines.map((machine, at) => `${addressOf(machine, at)} ${machine.name}.lab ${machine.name}\n`);
    writeFileSync(join(folder, "hosts"), `127.0.0.1 localhost\n${names.join("")}`);
    writeFileSync(join(folder, "machine.sh"), readFileSync(join(import.meta.dirname, "machine.sh")));
    const settings = [
      `IdentityFile ${folder}/key`,
      "IdentityAgent none",
      `UserKnownHostsFile ${sshFiles.knownHosts}`,
      "GlobalKnownHostsFile none",
    ];
    writeFileSync(sshFiles.config, `${settings.join("\n")}\n`);
    this.wrap("ssh", [tell("command -v ssh"), "-F", sshFiles.config]);
    this.#writeProgram("machine", ["nsenter", ...this.#enter, "--mount", "--pid", "sh", join(folder, "machine.sh")]);
    await this.sh(`umask 022; pwd >/run/lab-folder; echo ${quoted(group)} >/run/lab-cgroup
ssh-keygen -q -t ed25519 -N '' -f key
mkdir machines
ln -s ${quoted(await nodeLibrarySource())} node-library
[ "$(stat -f -c %T .)" != overlayfs ] || mount -t tmpfs tmpfs machines
${machines.map(diskScript).join("\n")}
${networkScript(machines, delayMs)}`);
  }
}

/** A machine lacks Node's library, as a rented one does. Its package source has only that, until `offerPackages`. */
function diskScript(machine: LabMachine, at: number): string {
  const { name, network, engine, diskGiB } = machine;
  const etc = `machines/${name}/disk/etc`;
  const known = [`${name}.lab`, name, addressOf(machine, at), addressOf({ name, network: "ipv6" }, at)];
  const ownDisk = `mkdir machines/${name}; mount -t tmpfs -o size=${diskGiB}G,mode=755 tmpfs machines/${name}`;
  return `${diskGiB === undefined ? "" : ownDisk}
mkdir -p ${etc}/ssh machines/${name}/work machines/${name}/root
${machine.hasLoopDevices ? `touch machines/${name}/loop-devices` : ""}
mkdir -p machines/${name}/disk/var/local/packages
cp node-library/Packages node-library/libatomic1.deb node-library/gcc-*-base.deb machines/${name}/disk/var/local/packages/
(cd machines/${name}/disk; ${aptSourceScript("file:/var/local/packages")})
cp hosts ${etc}/; cp key.pub ${etc}/ssh/authorized_keys; echo ${name} >${etc}/hostname
ssh-keygen -q -t ed25519 -N '' -f ${etc}/ssh/ssh_host_ed25519_key
echo "${known.map((one) => (network === "nat" ? `[${one}]:2222` : one)).join(",")} $(cat ${etc}/ssh/ssh_host_ed25519_key.pub)" >>known_hosts
${engine === undefined ? "" : engineScript(`machines/${name}`, engine)}`;
}
