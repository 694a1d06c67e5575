/** Debian's programs for an initramfs. They run on this computer too, under their own loader and libraries. */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Debian } from "./debian.ts";
import type { Entries, Entry } from "./initramfs.ts";
import { runProgram } from "../../base/tools/programs.ts";

const installerPackages = [
  "busybox-static",
  "dosfstools",
  "e2fsprogs",
  "fdisk",
  "kmod",
  "libatomic1",
  "libstdc++6",
  "socat",
  "systemd-boot-efi",
];
const libraries = "lib/x86_64-linux-gnu";
const loader = "ld-linux-x86-64.so.2";

export class Tools {
  readonly folder: string;

  static async unpack(debian: Debian, kind = "tools", wanted: readonly string[] = installerPackages): Promise<Tools> {
    const isNeeded = (one: string): boolean => /^z?lib/.test(one) || wanted.some((name) => one.startsWith(`${name}=`));
    return new Tools(await debian.unpack(kind, (await debian.resolve(wanted)).filter(isNeeded)));
  }

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Wherever its package has put it. */
  pathOf(program: string): string {
    const path = ["bin", "sbin", "usr/bin", "usr/sbin"].map((place) => join(this.folder, place, program)).find(existsSync);
    if (path === undefined)
      throw new Failure(exit.failed, `${program} is not in ${this.folder}`, "remove that folder, and run this again");
    return path;
  }

  read(path: string): Buffer {
    return readFileSync(join(this.folder, path));
  }

  get efiStub(): Buffer {
    return this.read("usr/lib/systemd/boot/efi/linuxx64.efi.stub");
  }

  /** Writes the indexes of the modules below `root`. */
  async depmod(root: string, release: string): Promise<void> {
    await runProgram([...this.#loader(), "--argv0", "depmod", this.pathOf("kmod"), "--basedir", root, release]);
  }

  /** Busybox, modprobe and mount points, and more programs by their path in the initramfs; all with their libraries. */
  userland(more: Readonly<Record<string, string>> = {}): Promise<Entries> {
    return this.programs({ "usr/sbin/modprobe": this.pathOf("kmod"), ...more });
  }

  /** The same without modprobe. */
  async programs(programs: Readonly<Record<string, string>>): Promise<Entries> {
    const busybox = this.pathOf("busybox");
    const entries: Record<string, Entry> = { sbin: { link: "usr/sbin" } };
    for (const folder of ["dev", "proc", "sys", "run", "tmp", "mnt", "etc", "root"]) entries[folder] = "folder";
    for (const applet of (await runProgram([busybox, "--list"])).trim().split("\n"))
      entries[`bin/${applet}`] = { link: "busybox" };
    entries["bin/busybox"] = executable(busybox);
    entries[`lib64/${loader}`] = executable(this.#loaderPath());
    for (const [path, from] of Object.entries(programs)) {
      entries[path] = executable(from);
      for (const library of await this.#librariesOf(from)) entries[`${libraries}/${basename(library)}`] ??= executable(library);
    }
    return entries;
  }

  async #librariesOf(program: string): Promise<readonly string[]> {
    const listed = await runProgram([...this.#loader(), "--list", program]);
    const paths = [...listed.matchAll(/^\t[^/\s]+ => (.+) \(0x/gm)].map(([, path = ""]) => path);
    const foreign = paths.find((path) => !path.startsWith(this.folder));
    if (foreign === undefined) return paths;
    const hint = "use an official build of Node, or Aether's Debian package";
    throw new Failure(exit.failed, `${program} needs ${basename(foreign)}, which images do not have`, hint);
  }

  #loader(): readonly string[] {
    const path = [libraries, `usr/${libraries}`, "usr/lib"].map((place) => join(this.folder, place)).join(":");
    return [this.#loaderPath(), "--library-path", path];
  }

  /** From Debian 13 on it is below /usr. */
  #loaderPath(): string {
    const path = join(this.folder, libraries, loader);
    return existsSync(path) ? path : join(this.folder, "usr", libraries, loader);
  }
}

const executable = (path: string): Entry => ({ bytes: withoutSymbols(readFileSync(path)), executable: true });

/** An ELF file up to the end of its last segment, and without section headers (elf(5)). That takes 18 MB off Node. */
export function withoutSymbols(elf: Buffer): Buffer {
  const first = Number(elf.readBigUInt64LE(0x20));
  const size = elf.readUInt16LE(0x36);
  const count = elf.readUInt16LE(0x38);
  const endOf = (header: number): number => Number(elf.readBigUInt64LE(header + 8) + elf.readBigUInt64LE(header + 32));
  const end = Math.max(...Array.from({ length: count }, (_, at) => endOf(first + at * size)));
  return elf.subarray(0, end).fill(0, 0x28, 0x30).fill(0, 0x3c, 0x40);
}
