/**
 * A small Debian under QEMU's emulation, for what a test machine's own kernel does not allow: cgroup v2 limits, podman, LVM, VLANs.
 * Its disk is built once and never written. Its network reaches only the ports of this computer's loopback that it is given.
 */
import { execFile, spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { build } from "esbuild";
import { embedPrograms } from "../../base/build/embed-programs.ts";

export interface Guest {
  /** Runs a script as root in /payload, one at a time. Resolves with its output, and rejects with it when a command fails. */
  run(script: string): Promise<string>;
  close(): Promise<void>;
}

export interface GuestOptions {
  /** A temporary folder. Its files appear in /payload. */
  readonly folder: string;
  /** TypeScript programs, each bundled as /payload/NAME.mjs. */
  readonly programs?: readonly string[];
  /** Ports of 127.0.0.1 here that also answer at 127.0.0.1 there. */
  readonly ports?: readonly number[];
  /** Further options of QEMU, such as disks and network cards. */
  readonly devices?: readonly string[];
  /** A script that takes longer is ended. Default: 600. */
  readonly scriptSecondsMax?: number;
}

const exec = promisify(execFile);
const relay = "10.0.2.100";

/** Why this computer cannot run the guest, or null. */
export function guestObstacle(): string | null {
  if (process.platform !== "linux" || process.arch !== "x64") return "it is not Linux on x86-64";
  const fails = (script: string) => spawnSync("sh", ["-c", script]).status !== 0;
  if (fails("command -v qemu-system-x86_64")) return "qemu-system-x86 is not installed";
  if (fails("dpkg -s busybox-static e2fsprogs")) return "busybox-static or e2fsprogs is not installed";
  return fails("grep -qx ID=debian /etc/os-release") ? "it is not Debian" : null;
}

export async function bootGuest(options: GuestOptions): Promise<Guest> {
  const { folder, programs = [], ports = [], devices = [], scriptSecondsMax = 600 } = options;
  const image = await guestImage();
  const bundles = { bundle: true, platform: "node", format: "esm", entryNames: "[name]" } as const;
  await build({
    ...bundles,
    plugins: [embedPrograms],
    entryPoints: [...programs],
    outdir: folder,
    outExtension: { ".js": ".mjs" },
    external: ["node-pty"],
    // For the CommonJS packages inside.
    banner: { js: 'import { createRequire as requireFrom } from "node:module"; const require = requireFrom(import.meta.url);' },
  });
  await exec("sh", ["-c", "tar -chf .payload *"], { cwd: folder });
  const qemu = spawn("setpriv", ["--pdeathsig", "KILL", "qemu-system-x86_64", ...machine(image, ports), ...devices], {
    cwd: folder,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(qemu, "exit");
  qemu.stdin.on("error", () => {});
  const lines = createInterface({ input: qemu.stdout })[Symbol.asyncIterator]();
  async function answer(): Promise<string> {
    const timer = setTimeout(() => qemu.kill("SIGKILL"), (scriptSecondsMax + 30) * 1_000);
    const line = await lines.next();
    clearTimeout(timer);
    if (line.done) throw new Error(`the guest has ended:\n${readFileSync(join(folder, ".console"), "utf8").slice(-4_000)}`);
    return line.value;
  }
  async function run(script: string): Promise<string> {
    qemu.stdin.write(`timeout ${scriptSecondsMax} sh -ec ${quoted(script)} </dev/null >/run/said 2>&1\n`);
    qemu.stdin.write("echo $? $(base64 -w0 /run/said; rm /run/said)\n");
    const [code, said = ""] = (await answer()).split(" ");
    const output = Buffer.from(said, "base64").toString();
    if (code !== "0") throw new Error(`\`${script}\` ended with ${code} in the guest:\n${output}`);
    return output;
  }
  await answer();
  for (const port of ports) await run(`nc -ll -p ${port} -e nc ${relay} ${port} &`);
  return {
    run,
    close: async () => {
      qemu.kill("SIGKILL");
      await ended;
    },
  };
}

/** The timer check fails on a busy host. Without random addresses QEMU translates each program only once. */
function machine(image: string, ports: readonly number[]): readonly string[] {
  const forwards = ports.map((port) => `,guestfwd=tcp:${relay}:${port}-cmd:busybox nc 127.0.0.1 ${port}`).join("");
  return [
    "-machine q35 -cpu Westmere -accel tcg,tb-size=512 -m 1536 -nodefaults -display none -no-reboot -serial file:.console".split(
      " ",
    ),
    ["-kernel", join(image, "kernel"), "-initrd", join(image, "initrd")],
    ["-append", "console=ttyS0 quiet panic=-1 no_timer_check mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests"],
    ["-drive", `if=virtio,format=raw,snapshot=on,file=${join(image, "disk")}`],
    ["-drive", "if=virtio,format=raw,readonly=on,file=.payload"],
    "-chardev stdio,id=shell -device virtio-serial-pci -device virtserialport,chardev=shell".split(" "),
    ["-netdev", `user,id=net,restrict=on,ipv6=off${forwards}`, "-device", "virtio-net-pci,netdev=net,romfile="],
  ].flat();
}

export const guestImage = (): Promise<string> => buildOnce(["build.sh", "init.sh"], process.version, process.execPath);

/** OpenZFS and udev for the guest's kernel, as an archive to unpack at its root. Compiling the module takes ten minutes of one core. */
export async function openZfsArchive(): Promise<string> {
  const kernel = readFileSync(join(await guestImage(), "kernel"), "latin1");
  const [release = ""] = /\d[\w.+-]*-cloud-amd64/.exec(kernel) ?? [];
  return buildOnce(["openzfs.sh"], release, release);
}

/** drbd-utils and iputils' ping, as an archive to unpack at the guest's root. */
export const drbdArchive = (): Promise<string> => buildOnce(["drbd.sh"], "", "");

/** systemd-networkd, as an archive to unpack at the guest's root. */
export const networkdArchive = (): Promise<string> => buildOnce(["networkd.sh"], "", "");

/** Docker, systemd and nft, as a disk to lay over /usr. */
export const dockerDisk = (): Promise<string> => buildOnce(["docker.sh"], "", "");

/** Runs the first file with a place in the cache and the argument. The place follows from the files and `version`. */
async function buildOnce(files: readonly [string, ...string[]], version: string, argument: string): Promise<string> {
  const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "aether-guest");
  mkdirSync(cache, { recursive: true });
  const recipe = createHash("sha256").update(version);
  for (const file of files) recipe.update(readFileSync(join(import.meta.dirname, file)));
  const place = join(cache, recipe.digest("hex").slice(0, 12));
  await exec("flock", [`${place}.lock`, "bash", join(import.meta.dirname, files[0]), place, argument]);
  return place;
}
