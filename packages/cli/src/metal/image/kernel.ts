/** Debian's kernels, and which of their drivers an image gets. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { copyFile, mkdir, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { listTree } from "@aether/system/internal/list-tree";
import type { Debian } from "./debian.ts";
import type { Entries } from "./initramfs.ts";
import type { Tools } from "./tools.ts";

export type KernelName = "full" | "lab";
/** `boot`: what finds a root file system. `installer`: that, and networks. `system`: what an installed system has. */
export type DriverSet = "boot" | "installer" | "system";

interface Flavour {
  readonly package: string;
  readonly firmware: readonly string[];
  readonly console: string;
  /** Further words of the kernel's command line. */
  readonly options: string;
  /** How long no new device must have appeared. USB and SAS find theirs in the background. */
  readonly settleSeconds: number;
  /** Patterns for the start of paths below kernel/. Each set includes the one before it. */
  readonly drivers: Readonly<Record<DriverSet, readonly string[]>>;
}

/** Drivers that mount a system from an image file, and that give its trial boot a watchdog and a record of a kernel panic. */
const trialDrivers = ["drivers/block/loop", "fs/overlayfs/", "drivers/watchdog/softdog", "drivers/firmware/efi/efi-pstore"];

/** The watchdog drivers of servers, each listed after the drivers that find its device. A driver binds only where its device exists. */
export const hardwareWatchdogs = ["wdat_wdt", "hpwdt", "lpc_ich", "i2c-i801", "iTCO_wdt", "sp5100_tco", "i6300esb", "xen_wdt"];

const installerDrivers = ["fs/(fat|efivarfs)/", "fs/nls/nls_(cp437|ascii)", "net/8021q/", "drivers/net/(bonding/|virtio_net)"];

/** The memory test reads their counters. */
const eccDrivers = "drivers/edac/";

const flavours: Readonly<Record<KernelName, Flavour>> = {
  full: {
    package: "linux-image-amd64",
    firmware: ["firmware-bnx2", "firmware-bnx2x", "firmware-misc-nonfree", "firmware-qlogic", "firmware-realtek"],
    console: "tty0",
    options: "scsi_mod.scan=sync",
    settleSeconds: 3,
    drivers: {
      boot: [
        "drivers/(ata|block|message/fusion|mmc|nvme/host|pci/controller|scsi|ufs|usb/host|usb/storage|virtio)/",
        "drivers/hid/(hid-generic|usbhid/)",
        "fs/ext4/",
        "(arch/x86/)?crypto/crc32c",
        ...trialDrivers,
        `drivers/(watchdog|mfd|i2c/busses)/(${hardwareWatchdogs.join("|")})\\.ko`,
      ],
      installer: [
        ...installerDrivers,
        "drivers/net/(ethernet|hyperv|mdio|phy|usb|vmxnet3)/",
        "drivers/net/xen-netfront",
        eccDrivers,
      ],
      system: [""],
    },
  },
  // no_timer_check: that check fails on a busy host. norandmaps: without random addresses QEMU translates each program only once.
  // OPENSSL_ia32cap: QEMU emulates vector instructions more slowly than OpenSSL does without them.
  lab: {
    package: "linux-image-cloud-amd64",
    firmware: [],
    console: "ttyS0",
    options: "no_timer_check mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests OPENSSL_ia32cap=0:0",
    settleSeconds: 0,
    drivers: {
      boot: [
        "drivers/virtio/virtio_pci",
        "drivers/block/virtio_blk",
        "drivers/scsi/(virtio_scsi|sd_mod)",
        "drivers/char/hw_random/virtio",
        ...trialDrivers,
      ],
      installer: installerDrivers,
      system: [
        "drivers/(md/dm-(mod|snapshot|thin-pool)|net/(tun|veth))",
        "fs/(autofs|fuse)/",
        "net/(bridge/(bridge|br_netfilter)|netfilter/(nf|x)[_t]|ipv[46]/netfilter/)",
      ],
    },
  },
};

export class Kernel {
  readonly name: KernelName;
  readonly flavour: Flavour;
  readonly folder: string;
  /** 6.1.0-59-amd64. */
  readonly release: string;
  readonly #tools: Tools;

  static async unpack(debian: Debian, tools: Tools, name: KernelName): Promise<Kernel> {
    const flavour = flavours[name];
    const all = await debian.resolve([flavour.package, ...flavour.firmware]);
    // Of all that they depend on, only the kernel itself and the firmware are unpacked.
    const packages = all.filter((one) => /^(?:linux-image-\d|firmware-)/.test(one));
    return new Kernel(name, await debian.unpack(`kernel-${name}`, packages), tools);
  }

  private constructor(name: KernelName, folder: string, tools: Tools) {
    this.#tools = tools;
    this.folder = folder;
    this.flavour = flavours[name];
    this.name = name;
    this.release = readdirSync(join(folder, "lib/modules")).join("");
  }

  get image(): Buffer {
    return readFileSync(join(this.folder, "boot", `vmlinuz-${this.release}`));
  }

  commandLine(console: string | undefined): string {
    return `console=${console ?? this.flavour.console} quiet panic=10 ${this.flavour.options}`;
  }

  /** Copies the modules into `root`/lib, with those that they depend on, their firmware and their indexes. */
  async install(set: DriverSet, root: string): Promise<void> {
    const base = `lib/modules/${this.release}`;
    const { boot, installer, system } = this.flavour.drivers;
    const patterns = { boot, installer: [...boot, ...installer], system: [...boot, ...installer, ...system] }[set];
    const isWanted = new RegExp(`^${base}/kernel/(?:${patterns.join("|")})`);
    const modules = (await filesBelow(this.folder, base)).filter((path) => path.endsWith(".ko"));
    const byName = new Map(modules.map((path) => [moduleName(basename(path, ".ko")), path]));
    const chosen = new Set(modules.filter((path) => isWanted.test(path)));
    const others = new Set(["builtin", "builtin.modinfo", "order"].map((name) => `${base}/modules.${name}`));
    // The loop also visits what it adds, so it finds indirect dependencies. For a name that is no module it adds `path`, which changes nothing.
    for (const path of chosen) {
      const info = moduleInfo(readFileSync(join(this.folder, path)));
      for (const name of info.needs) chosen.add(byName.get(name) ?? path);
      for (const name of info.firmware) others.add(`lib/firmware/${name}`);
    }
    for (const path of [...chosen, ...others].filter((one) => existsSync(join(this.folder, one)))) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      await copyFile(join(this.folder, path), join(root, path));
    }
    await this.#tools.depmod(root, this.release);
  }

  /** What {@link install} would copy, as entries of an initramfs. */
  async entries(set: DriverSet): Promise<Entries> {
    await using root = await mkdtempDisposable(join(tmpdir(), "aether-modules-"));
    await this.install(set, root.path);
    const paths = await filesBelow(root.path, "lib");
    return Object.fromEntries(paths.map((path) => [path, { bytes: readFileSync(join(root.path, path)) }]));
  }
}

const moduleName = (name: string): string => name.replaceAll("-", "_");

const filesBelow = async (root: string, folder: string): Promise<readonly string[]> =>
  (await listTree(join(root, folder)))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)));

/** The section .modinfo is KEY=VALUE texts that end in a zero byte. A match elsewhere in the file names nothing that exists. */
function moduleInfo(module: Buffer): Record<"needs" | "firmware", readonly string[]> {
  const valuesOf = (key: string): readonly string[] => {
    const values: string[] = [];
    for (let at = module.indexOf(key); at !== -1; at = module.indexOf(key, at + 1))
      values.push(module.toString("latin1", at + key.length, module.indexOf(0, at)));
    return values.filter((value) => /^[\w ,:./+-]+$/.test(value));
  };
  const needs = [...valuesOf("depends="), ...valuesOf("softdep=")].flatMap((value) => value.split(/[, ]/));
  return { needs: needs.map(moduleName), firmware: valuesOf("firmware=") };
}
