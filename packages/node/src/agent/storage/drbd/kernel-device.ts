/**
 * A volume's DRBD resource `aether-ID`. Its data is the logical volume `aether.drbd_ID`, and its metadata `aether.drbdmd_ID`: outside
 * the data, so that this stays a plain disk or file system, which can be read without DRBD.
 */
import { createHmac } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { resourcePrefix, type DrbdOrder, type DrbdReport } from "@aether/core/internal/storage/drbd/order";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import type { DrbdEvent } from "../../../host/drbd.ts";
import { runTool, tolerateIf } from "../../workloads/runtime/tool.ts";
import { noData, refuseOverfill, slow, type Disk } from "../drivers/content.ts";
import { DataNotes } from "../drivers/data-notes.ts";
import { markFolder, ownThreads } from "../drivers/epoch-mark.ts";
import { volumeFolder } from "../drivers/folder.ts";
import { isMounted, type LvmDriver } from "../drivers/lvm.ts";
import { forgetPromotion, lostPromotions, notePromotion } from "../drivers/promotion-note.ts";
import { checkType, wholeMiB } from "../drivers/shape.ts";
import * as lines from "./command-lines.ts";
import { findSlot, isIdle, listPaths, nodeIdOf, parseConnection, type Ends } from "./connections.ts";
import type { Action, Connection, Device, DeviceState } from "./device.ts";
import { drbdsetup, readEvents, refuseHelper, type DrbdHost } from "./kernel.ts";
import { readMetadataNodeId, readResourceNodeId } from "./node-ids.ts";
import { refuseMountsInside } from "@aether/system/internal/mounts";

export interface DevicePorts {
  readonly host: DrbdHost;
  readonly dataDir: string;
  readonly lvm: LvmDriver;
  readonly orderOf: (id: string) => VolumeOrder | undefined;
}

export const dataOf = (id: string): string => `drbd_${id}`;
const metadataOf = (id: string): string => `drbdmd_${id}`;

const disks: Readonly<Record<string, DrbdReport["disk"]>> = {
  UpToDate: "usable",
  Consistent: "usable",
  Outdated: "outdated",
  Diskless: "missing",
  Failed: "missing",
  Detaching: "missing",
};

/** Minors that this process has chosen. Those below the first are left to others. */
const chosenMinors = new Set<number>();
const firstMinor = 1_000;

export class KernelDevice implements Device {
  connectionChanges = 0;
  /** Of DRBD's version. */
  readonly major: number;
  readonly #ports: DevicePorts;
  readonly #id: string;
  readonly #notes: DataNotes;
  #minor: number | undefined;
  #type: Disk["type"] | undefined;
  /** The addresses of 8.4's connection, which its events lack. */
  #ends: Ends | undefined;

  constructor(ports: DevicePorts, id: string) {
    this.#ports = ports;
    this.#id = id;
    this.major = parseInt(ports.host.version);
    this.#notes = new DataNotes({ place: volumeFolder(ports.dataDir, id), files: ownThreads });
  }

  async read(order?: DrbdOrder): Promise<DeviceState | null> {
    // Before the state: a change between the two then counts as one that came later.
    const { connectionChanges } = this;
    const events = await readEvents(this.#name);
    const resource = events.find(({ object }) => object === "resource")?.fields;
    const device = events.find(({ object }) => object === "device")?.fields;
    if (resource === undefined || device === undefined) return null;
    this.#minor = Number(device.get("minor"));
    const isFrozen = (resource.get("suspended") ?? "no") !== "no";
    // LVM scans all block devices, and would wait for a frozen one that only this follower can resume.
    this.#type ??= order?.type ?? (isFrozen ? undefined : (await this.#ports.lvm.describe(dataOf(this.#id)))?.type);
    const links = events.filter(({ object }) => object === "connection");
    const connections: Connection[] = [];
    for (const link of links)
      if (!isIdle(link)) connections.push(parseConnection(link, events, await this.#slotOf(link, events, order)));
    // The fifth and eighth fields (Documentation/block/stat.rst).
    const stat = (await readFile(`/sys/block/drbd${this.#minor}/stat`, "utf8").catch(() => "")).trim().split(/\s+/);
    return {
      isPrimary: resource.get("role") === "Primary",
      disk: disks[device.get("disk") ?? ""] ?? "inconsistent",
      isFrozen,
      type: this.#type ?? null,
      connections,
      idleSlots: this.major < 9 ? [] : links.filter(isIdle).map(nodeIdOf),
      connectionChanges: connectionChanges === this.connectionChanges ? connectionChanges : -this.connectionChanges,
      writes: { count: Number(stat[4] ?? 0), ms: Number(stat[7] ?? 0) },
    };
  }

  async perform(action: Action): Promise<void> {
    const resource = this.#resource;
    switch (action.do) {
      case "prepare":
        return this.#prepare(action);
      case "delete":
        return this.#deleteCopy(action.trial);
      case "attach":
        // With peers only DRBD knows whether the data is whole, and a note would outlive its truth.
        await this.#notes.set("seed", null);
        return this.#attach(action.slot);
      case "configure":
        return runAll(lines.configureLines(resource, action.settings));
      case "connect":
        return this.#connect(action.settings);
      case "disconnect":
        return this.#disconnect(action.slot);
      case "forget":
        return runAll([["del-peer", resource.name, String(action.slot)]]);
      case "promote":
        await refuseHelper();
        if (action.epoch !== null) await notePromotion(this.#ports.dataDir, this.#id, action.epoch);
        return runAll([lines.roleLine(resource, "primary", action.isAlone)]);
      case "demote":
        await this.#unmount();
        return runAll([lines.roleLine(resource, "secondary")]);
      case "resume":
        return runAll([["resume-io", String(resource.minor)]]);
      case "fail":
        return this.#fail();
      default:
        return runAll([lines.peerLine(resource, action.do, action.slot)]);
    }
  }

  /**
   * Makes the only copy of a volume the primary, and makes or grows it first if a size is given. Its metadata knows of no peer, so it is made
   * again with each change below DRBD. The note `seed` says that the data is whole although new metadata calls it Inconsistent.
   */
  async promoteOnlyCopy(wanted?: { readonly sizeBytes: number; readonly type: Disk["type"] }): Promise<void> {
    const { lvm } = this.#ports;
    const id = this.#id;
    const found = await lvm.describe(dataOf(id));
    if (found === undefined && wanted === undefined) throw noData();
    if (found !== undefined && wanted !== undefined) checkType(found.type, wanted.type);
    const isTooSmall = (found?.bytes ?? 0) < wholeMiB(wanted?.sizeBytes ?? 0);
    const isSeed = (await this.#notes.values("seed")).length > 0;
    // New metadata would forget that the data is incomplete.
    if (found !== undefined && !isSeed) await this.#attachUsable();
    if (isTooSmall || isSeed) {
      await this.#takeDownOnlyCopy();
      await this.#notes.set("seed", "whole");
      await lvm.provide(dataOf(id), wanted?.sizeBytes ?? 0, wanted?.type ?? "device");
      await this.#makeMetadata();
      await this.#attachOnlyCopy();
    }
    if ((await this.read())?.isPrimary !== true) await this.perform({ do: "promote", isAlone: true, epoch: null });
    await this.#notes.set("seed", null);
  }

  /** DRBD 9 takes metadata only under the node id that it was used with. A migration's source has no order that could name that. */
  async #attachOnlyCopy(): Promise<void> {
    const ordered = this.#ports.orderOf(this.#id)?.drbdSlot ?? 0;
    await this.#attach(ordered).catch(async (error: unknown) => {
      const slot = await this.#readMetadataSlot().catch(() => undefined);
      // After `down` DRBD no longer knows which data the device has served, and would take a disk that it has just refused as stale.
      if (slot === undefined || slot === (await readResourceNodeId(this.#name))) throw error;
      await this.#down();
      await this.#attach(slot);
    });
  }

  async #readMetadataSlot(): Promise<number | undefined> {
    if (this.major < 9) return undefined;
    return readMetadataNodeId(this.#withMinor(), await this.#ports.lvm.activate(metadataOf(this.#id)));
  }

  async #attachUsable(): Promise<void> {
    if (((await this.read())?.disk ?? "missing") === "missing") await this.#attachOnlyCopy();
    const disk = (await this.read())?.disk;
    if (disk !== "usable")
      throw new Error(`DRBD calls this copy of ${this.#id} ${disk}; restore a backup, or choose another node's copy`);
  }

  /**
   * `replace` gives the logical volume other data, or fails and leaves it as it was. So data that is incomplete counts as whole only
   * afterwards. Other data is noted before, since a crash may leave the new data with metadata that does not fit it.
   */
  async replaceOnlyCopy(replace: () => Promise<void>): Promise<void> {
    const hasNoFault = !(await this.#ports.lvm.has(dataOf(this.#id))) || (await succeeds(this.#attachUsable()));
    await this.#takeDownOnlyCopy();
    if (hasNoFault) await this.#notes.set("seed", "whole");
    await replace();
    await this.#notes.set("seed", "whole");
  }

  /** A primary whose disk has failed, or catches up, goes on through its peer. Its logical volume is then no copy of the volume. */
  async refuseStaleDisk(): Promise<void> {
    if ((await this.read())?.disk !== "usable")
      throw new Error(`this node's disk lacks writes of ${this.#id}; see: aether volume show ${this.#id}`);
  }

  async #takeDownOnlyCopy(): Promise<void> {
    const state = await this.read();
    if (
      this.#ports
        .orderOf(this.#id)
        ?.drbd?.copies.some((copy) => copy.state !== "leaving" && copy.address !== this.#ports.host.address)
    )
      throw new Error(`the volume ${this.#id} has other copies, which would not see the change`);
    if (state?.isFrozen === true) throw new Error(`the volume ${this.#id} still waits for a former peer; try again`);
    await this.#down();
  }

  /** The device must be the primary. */
  async open(prefer: Disk["type"] | null): Promise<Disk> {
    const type = this.#type ?? "device";
    const device = `/dev/drbd${this.#minor}`;
    const point = this.#mountPoint;
    if (prefer !== null) checkType(type, prefer);
    if (type === "device") return { type, path: device };
    await mkdir(point, { recursive: true });
    if (!(await isMounted(point))) await runTool("mount", ["-t", "ext4", "-w", "-o", "nodev,nosuid", device, point], slow);
    if (prefer !== null) await runTool("resize2fs", [device], slow);
    // The data lies in a subfolder, because databases refuse a folder that holds lost+found.
    await mkdir(join(point, "data"), { recursive: true });
    return { type, path: join(point, "data") };
  }

  async flush(): Promise<void> {
    if (await isMounted(this.#mountPoint)) await runTool("sync", ["--file-system", this.#mountPoint], slow);
  }

  /** Takes the resource down, which frees its port, and leaves the data. */
  async release(): Promise<void> {
    // The unmount must not wait for its peers, which go down too or have gone on without it.
    const state = await this.read();
    if (state?.isPrimary === true && (state.isFrozen || state.connections.length > 0)) await this.#fail();
    await this.#down();
  }

  /** The data gets another name, and stays until a person removes it. */
  async setAside(time: string): Promise<void> {
    if (!(await this.#ports.lvm.has(dataOf(this.#id)))) return;
    await this.release();
    await this.#dropMetadata();
    await this.#ports.lvm.setAside(dataOf(this.#id), time);
  }

  async delete(): Promise<void> {
    await this.release();
    await this.#ports.lvm.delete(dataOf(this.#id));
    await this.#dropMetadata();
  }

  async #dropMetadata(): Promise<void> {
    await this.#ports.lvm.delete(metadataOf(this.#id));
    for (const key of ["seed", "trial"] as const) await this.#notes.set(key, null);
  }

  async #prepare({ sizeBytes, type, trial }: Extract<Action, { do: "prepare" }>): Promise<void> {
    const { lvm } = this.#ports;
    const id = this.#id;
    this.#refuseIfPromoted();
    if (await this.#isForeign(trial))
      throw new Error(`it has other data of the volume; if that is not needed, remove the logical volume aether.${dataOf(id)}`);
    if (trial !== undefined) await this.#notes.set("trial", String(trial));
    await this.#notes.set("seed", null);
    if (!(await lvm.has(dataOf(id)))) await refuseOverfill(lvm, sizeBytes, "a copy of the volume");
    await this.#down();
    await lvm.provide(dataOf(id), sizeBytes, type);
    await this.#makeMetadata();
  }

  async #deleteCopy(trial: number | undefined): Promise<void> {
    if (await this.#isForeign(trial)) return;
    this.#refuseIfPromoted();
    await this.delete();
    await forgetPromotion(this.#ports.dataDir, this.#id);
    await ownThreads.remove(markFolder(volumeFolder(this.#ports.dataDir, this.#id)));
  }

  async #isForeign(trial: number | undefined): Promise<boolean> {
    if (trial === undefined || (await this.#notes.values("trial")).includes(String(trial))) return false;
    return this.#ports.lvm.has(dataOf(this.#id));
  }

  /** A recovery can bring back an order from before this node's promotion. */
  #refuseIfPromoted(): void {
    const order = this.#ports.orderOf(this.#id);
    if (order !== undefined && Object.keys(lostPromotions(this.#ports.dataDir, new Map([[this.#id, order]]))).length > 0)
      throw new Error(`it was the primary of ${this.#id} later than the cluster knows; see: aether volume show ${this.#id}`);
  }

  /** A bit for each 4 KiB and peer, and the activity log. */
  async #makeMetadata(): Promise<void> {
    const { bytes = 0 } = (await this.#ports.lvm.describe(dataOf(this.#id))) ?? {};
    const device = await this.#ports.lvm.provide(metadataOf(this.#id), bytes / 16_384 + 2 ** 20, "device");
    await runTool("drbdmeta", lines.metadataLine(this.#withMinor(), device, "create-md"));
  }

  async #attach(slot: number): Promise<void> {
    const { lvm } = this.#ports;
    const id = this.#id;
    const state = await this.read();
    const data = await lvm.activate(dataOf(id));
    const metadata = await lvm.activate(metadataOf(id));
    const resource = this.#withMinor();
    if (state === null) {
      const [newResource = [], newMinor = []] = lines.resourceLines(resource, slot);
      // A crash between the two commands leaves a resource without a device.
      const hasResource = async () => (await readEvents(this.#name)).some(({ object }) => object === "resource");
      await drbdsetup(newResource).catch(tolerateIf(hasResource));
      await drbdsetup(newMinor).catch(tolerateIf(async () => (await this.read()) !== null));
    }
    await runTool("drbdmeta", lines.metadataLine(resource, metadata, "apply-al")).catch((error: unknown) => {
      const what = `DRBD ${this.#ports.host.version} cannot read the volume's metadata`;
      throw new Error(`${what}; if another version made it, load that module (${errorText(error)})`, { cause: error });
    });
    await drbdsetup(lines.attachLine(resource, data, metadata));
  }

  async #connect(settings: Extract<Action, { do: "connect" }>["settings"]): Promise<void> {
    await refuseHelper();
    this.#ends = undefined;
    // drbdsetup shows its arguments to the node's users for a moment, so each resource has a secret of its own.
    const secret = createHmac("sha256", this.#ports.host.secret).update(this.#name).digest("base64url");
    const events = this.major < 9 ? [] : await readEvents(this.#name);
    for (const peer of settings.peers)
      await runAll(lines.connectLines(this.#resource, settings, peer, secret, listPaths(events, peer.slot)));
  }

  async #disconnect(slot: number): Promise<void> {
    const peer = this.major < 9 ? await this.#readEnds() : [this.#name, String(slot < 0 ? ~slot : slot)];
    this.#ends = undefined;
    // With force, because an orderly disconnect outdates the secondary's disk and lets the primary go on.
    await drbdsetup(["disconnect", ...peer, "--force"]);
  }

  async #fail(): Promise<void> {
    const state = await this.read();
    const minor = String(this.#minor);
    for (const { slot } of state?.connections ?? []) await this.#disconnect(slot);
    // With a disk, resume-io would let the held writes succeed, and begin a history of its own: a split brain.
    if (state?.disk !== "missing") await drbdsetup(["detach", minor, "--force"]);
    await drbdsetup(["resume-io", minor]);
  }

  async #down(): Promise<void> {
    await this.#unmount();
    if ((await readEvents(this.#name)).some(({ object }) => object === "resource")) await drbdsetup(["down", this.#name]);
    chosenMinors.delete(this.#minor ?? -1);
    this.#minor = undefined;
    this.#type = undefined;
    this.#ends = undefined;
  }

  async #unmount(): Promise<void> {
    await refuseMountsInside(this.#mountPoint);
    if (await isMounted(this.#mountPoint)) await runTool("umount", [this.#mountPoint], slow);
  }

  /** In DRBD 9 the negative slot is the complement of the node id, which `disconnect` needs. */
  async #slotOf(link: DrbdEvent, events: readonly DrbdEvent[], order: DrbdOrder | undefined): Promise<number> {
    if (this.major < 9) return findSlot(order, (this.#ends ??= await this.#readEnds())) ?? -1;
    const slot = nodeIdOf(link);
    return findSlot(order, listPaths(events, slot)?.[0]) === slot ? slot : ~slot;
  }

  async #readEnds(): Promise<Ends> {
    const shown = await drbdsetup(["show", this.#name]);
    return ["_this_host", "_remote_host"].map(
      (section) => new RegExp(`${section} \\{\\s*address\\s+(\\w+) (\\S+);`).exec(shown)?.slice(1).join(":") ?? "",
    );
  }

  #withMinor(): lines.Resource {
    for (let minor = firstMinor; this.#minor === undefined; minor++)
      if (!chosenMinors.has(minor) && !existsSync(`/sys/block/drbd${minor}`)) chosenMinors.add((this.#minor = minor));
    return this.#resource;
  }

  get #resource(): lines.Resource {
    return { major: this.major, name: this.#name, minor: this.#minor ?? -1 };
  }

  get #name(): string {
    return `${resourcePrefix}${this.#id}`;
  }

  get #mountPoint(): string {
    return `/run/aether-drbd/${this.#id}`;
  }
}

async function runAll(commands: readonly (readonly string[])[]): Promise<void> {
  for (const words of commands) await drbdsetup(words);
}
