/** A machine made of folders, with a firmware and an initramfs that do what the real ones do. An image is a JSON file of paths and texts. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { blankParameters, findParameters, installedGeneration, trialManagerFile } from "../../../../../host/boot/generations.ts";
import { runProgram, type Host } from "../../../../../host/boot/host.ts";
import type { FoundDisk } from "../../../../../host/hardware/disks.ts";
import type { RemoteSystem } from "../../../system-transfer/stage.ts";
import type { OrderFor } from "../../driver.ts";
import { ImageDriver } from "../driver.ts";
import { findInstallation } from "../installation.ts";

const espUuid = "5f27865c-9c76-4424-870f-8565f54fc39e";
const rootName = "aether-root-eb85d7aa";
const vendor = "8be4df61-93ca-11d2-aa0d-00e098032b8c";
const ukiOf = (parameters: string): string => `MZ stub quiet ${parameters} kernel END`;

/** Systems are named by one hex digit. "0" is the installed one. */
export const digestOf = (name: string): string => `sha256:${(name === "0" ? "e" : name).repeat(64)}`;
export const call = { signal: new AbortController().signal, progress: () => undefined };

export const orderFor = (name: string, changes: Partial<OrderFor<"image">> = {}): OrderFor<"image"> => ({
  system: { driver: "image", id: digestOf(name), artifact: { name: "debian", version: name, sha256: "", size: 1_000 } },
  activation: "reboot",
  confirmWithinMs: 900_000,
  rollback: true,
  probes: [],
  allowOlder: false,
  ...changes,
});

export function put(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

const imageOf = (name: string): Record<string, string> => ({
  "etc/release": name,
  "etc/passwd": "root:x:0:0::/root:/bin/sh\n",
  "etc/group": "root:x:0:\n",
  "etc/shadow": "root:*:1:0\n",
  "etc/gshadow": "root:*::\n",
  "opt/aether/aetherd.js": `of ${name}`,
  ...(name !== "0" && { "usr/sbin/fsck.fat": `of ${name}` }),
});

export class FolderMachine {
  readonly folder = mkdtempSync(join(tmpdir(), "aether-generations-"));
  readonly partition = join(this.folder, "partition");
  readonly esp = join(this.folder, "esp");
  readonly #variables = join(this.folder, "efivars");
  /** What the running system sees as `/`, and where its changes are written. */
  root = this.partition;
  upper = this.partition;
  /** The running system's watchdog, or the timer of one that 0.5.0 installed. */
  trialSeconds = 0;
  rootBytes = 1_000;
  findsDrift = false;
  readonly fetched: string[] = [];

  /** As 0.5.0 has installed it. */
  constructor() {
    const machineFile = JSON.stringify({ system: digestOf("0"), esp: espUuid });
    put(this.partition, { ...imageOf("0"), "etc/hostname": "box", "etc/ssh/ssh_host_ed25519_key": "secret" });
    put(this.partition, { "etc/aether/machine.json": machineFile });
    put(this.esp, { "EFI/BOOT/BOOTX64.EFI": ukiOf(`aether.root=${rootName}`) });
    put(this.#variables, { [`Timeout-${vendor}`]: "" });
  }

  read = (path: string): string | null =>
    existsSync(join(this.root, path)) ? readFileSync(join(this.root, path), "utf8") : null;
  remove = (): void => rmSync(this.folder, { recursive: true });

  /** As a program in the running system would. */
  write(files: Readonly<Record<string, string>>): void {
    for (const folder of new Set([this.root, this.upper])) put(folder, files);
  }

  /** The files of the firmware's entries, in its order. */
  bootOrder = (): readonly string[] => this.#numbers("BootOrder").map((number) => this.#fileOf(number));

  /** Throws if the firmware starts something that is not whole. */
  boot(): Promise<ImageDriver> {
    const files = [...this.#numbers("BootNext").map((next) => this.#fileOf(next)), ...this.bootOrder(), "EFI/BOOT/BOOTX64.EFI"];
    rmSync(join(this.#variables, `BootNext-${vendor}`), { force: true });
    const uki = files
      .filter((file) => existsSync(join(this.esp, file)))
      .map((file) => readFileSync(join(this.esp, file), "latin1"))
      .find((text) => text.endsWith("END"));
    const found = findParameters(uki ?? "");
    if (uki === undefined || found?.root !== rootName) throw new Error("the machine starts nothing");
    this.#mount(found.generation, found.hasTrials);
    const timer = /sleep (\d+)/.exec(this.read("etc/systemd/system/sysinit.target.wants/aether-trial.service") ?? "");
    this.trialSeconds = found.trialSeconds || Number(timer?.[1] ?? 0);
    put(this.root, { "proc/cmdline": uki });
    if (found.trialSeconds > 0)
      put(this.root, { "run/initramfs/watchdogs/watchdog0": "", "dev/watchdog0": "", [trialManagerFile]: "" });
    mkdirSync(join(this.root, "sys/firmware/efi"), { recursive: true });
    if (!existsSync(join(this.root, "sys/firmware/efi/efivars")))
      symlinkSync(this.#variables, join(this.root, "sys/firmware/efi/efivars"));
    return this.openDriver();
  }

  /** As after a restart of the agent. */
  async openDriver(): Promise<ImageDriver> {
    const partitions = [{ uuid: espUuid, number: 1, start: 2 ** 20, bytes: 2 ** 28 }, { name: rootName }];
    const disks = [{ name: "sda", sectorBytes: 512, contents: { partitions } }] as unknown as FoundDisk[];
    const host: Host = {
      root: this.root,
      run: (command, input) => this.#run(command, input),
      withDevice: (_, work) => work("/dev/sda2"),
      mounted: (_volume, _type, _mode, work) => work(this.esp),
    };
    const manifest = { trial: true, bootBytes: 100, rootBytes: this.rootBytes, builtAt: "2026-01-01T00:00:00Z" };
    return new ImageDriver(
      {
        host,
        log: { info: () => undefined, warn: () => undefined },
        readSystem: async (digest) => ({ digest, manifest, manifestDigest: digestOf("f") }) as RemoteSystem,
        stageSystem: async ({ digest }, { root, boot }) => {
          this.fetched.push(`${digest.at(-1)} from ${root.reuse.join().replace(this.root, "")}`);
          await writeFile(boot.path, ukiOf(blankParameters));
          await writeFile(root.path, JSON.stringify(imageOf(digest.at(-1) ?? "")));
          return { fetchedBytes: 10 };
        },
      },
      await findInstallation(this.root, async () => disks),
    );
  }

  #mount(generation: string, hasTrials: boolean): void {
    const folder = join(this.partition, "aether/systems", generation);
    if (hasTrials && !existsSync(join(folder, "started"))) put(folder, { started: "its-boot\n", console: "Linux version\n" });
    this.root = this.partition;
    this.upper = this.partition;
    if (generation === installedGeneration) return;
    this.root = join(this.folder, "overlay");
    this.upper = join(folder, "upper");
    rmSync(this.root, { recursive: true, force: true });
    put(this.root, JSON.parse(readFileSync(join(folder, "root.ext4"), "utf8")) as Record<string, string>);
    cpSync(this.upper, this.root, { recursive: true, verbatimSymlinks: true });
    if (!existsSync(join(folder, "prepared"))) put(folder, { prepared: "" });
    mkdirSync(join(this.root, "run/initramfs"), { recursive: true });
    symlinkSync(this.partition, join(this.root, "run/initramfs/disk"));
  }

  async #run(command: readonly string[], input = ""): Promise<string> {
    if (command[0] === "find" && this.findsDrift) return runProgram(command);
    if (command[0] !== "debugfs") return "";
    const image = JSON.parse(readFileSync(command.at(-1) ?? "", "utf8")) as Record<string, string>;
    for (const [, from = "", to = ""] of input.matchAll(/^dump (?:-p )?\/(\S+) "(.+)"$/gm))
      await writeFile(to, image[from] ?? "");
    return "";
  }

  #variable(name: string): Buffer {
    const path = join(this.#variables, `${name}-${vendor}`);
    return existsSync(path) ? readFileSync(path).subarray(4) : Buffer.alloc(0);
  }

  #numbers(name: string): readonly number[] {
    const bytes = this.#variable(name);
    return Array.from({ length: bytes.length / 2 }, (_, at) => bytes.readUInt16LE(2 * at));
  }

  #fileOf(number: number): string {
    const option = this.#variable(`Boot${String(number).padStart(4, "0")}`).toString("utf16le");
    return /EFI\\[\w\\.]+/.exec(option)?.[0].replaceAll("\\", "/") ?? "none";
  }
}
