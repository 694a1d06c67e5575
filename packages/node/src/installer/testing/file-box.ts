/** A machine made of files, and a cluster that grants one plan. Real programs write the disks; mtools and debugfs stand in for mounts. */
import { hash, randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { zstdCompressSync } from "node:zlib";
import { defaultDiskPolicy } from "@aether/core/internal/metal/objects/objects";
import type { Order } from "@aether/core/internal/metal/install-protocol/calls";
import type { InstallPlan } from "@aether/core/internal/metal/install-protocol/objects";
import type { Host, Volume } from "../../host/boot/host.ts";
import { BootVariables } from "../../host/boot/efi-variables.ts";
import { FakeRoot, has } from "../../host/hardware/testing/fake-root.ts";
import type { Bench } from "../attempt.ts";
import { mib } from "../disk/layout.ts";
import { install } from "../install-order.ts";
import type { Origin } from "../origin.ts";

export const hasDiskTools = has("sfdisk", "mke2fs", "debugfs", "mkfs.vfat", "mcopy");
export const mac = "52:54:00:00:00:01";
export const fromMedium: Origin = { image: Buffer.from("the installer"), esp: null, access: null };

export interface TableEntry {
  readonly node: string;
  readonly start: number;
  readonly size: number;
  readonly name?: string;
  readonly uuid: string;
  readonly type: string;
}

export class FileBox extends FakeRoot implements Host {
  /** Called after each program, mount and piece of a download. If it throws, that is a power cut. */
  afterEach = (): void => undefined;
  readonly calls: { readonly name: string; readonly request: Record<string, unknown> }[] = [];
  readonly reported: Bench["reported"] = [];
  readonly printed: string[] = [];
  readonly variables = new BootVariables(this.root);

  /** Disks vda and vdb, with the serial numbers A and B. */
  constructor(diskBytes = 80 * mib) {
    super();
    this.put("sys/firmware/efi/efivars", {});
    this.addCard("eth0", mac);
    this.addDisk("vda", diskBytes, "pci0000:00/0000:00:03.0/virtio1", { serial: "A" });
    this.addDisk("vdb", diskBytes, "pci0000:00/0000:00:04.0/virtio2", { serial: "B" });
  }

  async run(command: readonly string[], input?: string): Promise<string> {
    // A file has no partitions to read again.
    const output = command[0] === "blockdev" ? "" : this.tool(command, input);
    this.afterEach();
    return output;
  }

  async withDevice<T>({ disk, partition: { start, bytes } }: Volume, work: (path: string) => Promise<T>): Promise<T> {
    const dd = ["dd", "bs=1M", "iflag=skip_bytes,count_bytes", "oflag=seek_bytes"];
    this.tool([...dd, `if=dev/${disk}`, "of=partition", `skip=${start}`, `count=${bytes}`, "conv=sparse"]);
    try {
      return await work(this.at("partition"));
    } finally {
      this.tool(["fallocate", "--punch-hole", "-o", `${start}`, "-l", `${bytes}`, `dev/${disk}`]);
      this.tool([...dd, "if=partition", `of=dev/${disk}`, `seek=${start}`, "conv=sparse,notrunc"]);
    }
  }

  async mounted<T>(volume: Volume, type: "vfat" | "ext4", mode: "ro" | "rw", work: (folder: string) => Promise<T>): Promise<T> {
    const disk = `dev/${volume.disk}`;
    const { start } = volume.partition;
    const fat = ["-i", `${disk}@@${start}`];
    const ext = `${disk}?offset=${start}`;
    const folder = mkdtempSync(this.at("mount-"));
    if (type === "ext4") this.tool(["e2fsck", "-fn", ext]);
    this.tool(type === "vfat" ? ["mcopy", ...fat, "-s", "::", folder] : ["debugfs", "-R", `rdump / ${folder}`, ext]);
    const before = readdirSync(folder).map((name) => `::${name}`);
    const result = await work(folder);
    const after = readdirSync(folder).map((name) => `${folder}/${name}`);
    if (mode === "rw" && type === "vfat") {
      if (before.length > 0) this.tool(["mdeltree", ...fat, ...before]);
      if (after.length > 0) this.tool(["mcopy", ...fat, "-s", ...after, "::"]);
    } else if (mode === "rw") {
      const blocks = /^Block count: +(\d+)/m.exec(this.tool(["dumpe2fs", "-h", ext]))?.[1] ?? "";
      this.tool(["mke2fs", "-qF", "-t", "ext4", "-b", "4096", "-E", `offset=${start},nodiscard`, "-d", folder, disk, blocks]);
    }
    rmSync(folder, { recursive: true });
    this.afterEach();
    return result;
  }

  /** As sfdisk reads it, in sectors. */
  table(disk: string): readonly TableEntry[] {
    try {
      return (JSON.parse(this.tool(["sfdisk", "--json", `dev/${disk}`])) as { partitiontable: { partitions: TableEntry[] } })
        .partitiontable.partitions;
    } catch {
      return [];
    }
  }

  /** A file of a FAT partition, or null. */
  fatFile(disk: string, { start }: TableEntry, file: string): string | null {
    try {
      return this.tool(["mtype", "-i", `dev/${disk}@@${start * 512}`, `::${file}`]);
    } catch {
      return null;
    }
  }

  /** What firmware could start, as "vda: the first words of the file". */
  bootable = (): readonly string[] =>
    ["vda", "vdb"].flatMap((disk) =>
      this.table(disk)
        .filter(({ type }) => type.startsWith("C12A7328"))
        .flatMap((esp) =>
          ["EFI/aether/installer.efi", "EFI/BOOT/BOOTX64.EFI"].flatMap((file) => this.fatFile(disk, esp, file) ?? []),
        )
        .map((text) => `${disk}: ${text.split(" ").slice(0, 2).join(" ")}`),
    );

  digestOf = (disk: string): string => hash("md5", readFileSync(this.at("dev", disk)));

  /** A system of Aether's format, whose boot loader says "NAME system". */
  system(name = "new"): Buffer {
    this.put("build", {
      "tree/etc/os-release": name,
      "tree/noise": randomBytes(300_000),
      "aether-system.json": JSON.stringify({ format: 1, rootBytes: 8 * mib }),
      "boot.efi": `${name} system aether.root=aether-root-00000000 quiet`,
    });
    rmSync(this.at("build/root"), { force: true });
    this.tool(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-d", "build/tree", "build/root", "8M"]);
    this.put("build", { "root.ext4.zst": zstdCompressSync(readFileSync(this.at("build/root"))) });
    this.tool(["tar", "--format=ustar", "-C", "build", "-cf", "system", "aether-system.json", "boot.efi", "root.ext4.zst"]);
    return readFileSync(this.at("system"));
  }

  bench(artifact: Buffer = Buffer.alloc(0), origin = fromMedium): Bench {
    const credentials = { name: "worker-1", clusterId: "c", origin: "c", generation: 0, ca: "CA", certificate: "CERTIFICATE" };
    const call = async (name: string, request: Record<string, unknown>): Promise<object> => {
      this.calls.push({ name, request });
      return name === "certify" ? credentials : { attempt: 1 };
    };
    const afterEach = (): void => this.afterEach();
    async function* download(): AsyncGenerator<Buffer> {
      const third = Math.ceil(artifact.length / 3);
      for (let at = 0; at < artifact.length; at += third, afterEach()) yield artifact.subarray(at, at + third);
    }
    const inform = (line: string): void => void this.printed.push(line);
    return {
      box: this,
      cluster: { call: call as Bench["cluster"]["call"], download },
      inform,
      origin,
      reported: this.reported,
      addresses: ["192.0.2.1:8401"],
    };
  }

  install(artifact: Buffer, plan = planFor(artifact), origin = fromMedium, trust?: object): Promise<void> {
    const order = { order: "install", plan, trust, assignment: { node: "worker-1" }, secrets: { installToken: "token" } };
    return install(this.bench(artifact, origin), order as Order & { order: "install" });
  }
}

export function planFor(
  artifact: Buffer,
  serial = "A",
  more: Partial<InstallPlan> = {},
  contents: "aether" | "cloud-init" = "aether",
): InstallPlan {
  return {
    action: "install",
    digest: "d".repeat(64),
    cluster: "c",
    machine: "box-1",
    nonce: "",
    inventory: "",
    assignment: "",
    profile: "debian",
    system: { driver: "image", artifact: "debian", digest: `sha256:${hash("sha256", artifact)}`, contents },
    systemBytes: artifact.length,
    root: `serial:${serial}`,
    wipes: [{ id: `serial:${serial}`, wipe: "metadata" }],
    diskPolicy: { ...defaultDiskPolicy, root: { serial: `s== ${serial}` }, layout: { espBytes: 36 * mib, partitions: [] } },
    network: { cards: [mac], bondMode: null, vlan: null, mtu: null, static: null, dns: [], search: [] },
    sshKeys: ['ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA ada\'s "key": ü 🔑'],
    ...more,
  };
}
