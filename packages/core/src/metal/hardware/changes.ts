/** What differs between two inventories of one machine, and the digest that changes only when the hardware does. */
import { hash } from "node:crypto";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import { diskIds, normaliseIdentity } from "./identity.ts";
import { isFixedDisk, isTableSignature, memoryGiB } from "./facts.ts";
import type { Disk, MachineInventory, Nic } from "./inventory.ts";

export interface InventoryChange {
  /** "memory", "disk serial:S1", "nic 52:54:00:00:00:01 switch port". */
  readonly what: string;
  /** Null: it was not there, or is not there any more. */
  readonly before: string | null;
  readonly after: string | null;
  /** It changes the digest. The others are firmware, cabling and what the disks hold. */
  readonly hardware: boolean;
}

/**
 * 64 hex digits. Blind to device names, order, addresses, links, LLDP, firmware, CPU flags, what the disks hold, removable disks and the
 * boot medium. Rows and plans hold it: a change of `hardwareFacts` makes every machine look changed.
 */
export const inventoryDigest = (inventory: MachineInventory): string =>
  hash("sha256", JSON.stringify([...hardwareFacts(inventory)].toSorted(([a], [b]) => (a < b ? -1 : 1))));

export const diffInventories = (before: MachineInventory, after: MachineInventory): readonly InventoryChange[] => [
  ...differences(hardwareFacts(before), hardwareFacts(after), true),
  ...differences(otherFacts(before), otherFacts(after), false).filter(
    (change) => change.before !== null && change.after !== null,
  ),
];

export function changeText({ what, before, after }: InventoryChange): string {
  if (before === null) return `${what} is new: ${after}`;
  if (after === null) return `${what} is gone: ${before}`;
  return `${what}: ${before} -> ${after}`;
}

type Facts = ReadonlyMap<string, string>;

const differences = (before: Facts, after: Facts, hardware: boolean): InventoryChange[] =>
  [...new Set([...before.keys(), ...after.keys()])]
    .toSorted()
    .filter((what) => before.get(what) !== after.get(what))
    .map((what) => ({ what, before: before.get(what) ?? null, after: after.get(what) ?? null, hardware }));

function hardwareFacts(inventory: MachineInventory): Facts {
  const { dmi, cpu, disks, nics } = inventory;
  const { uuid, serial } = normaliseIdentity({ ...inventory.identity, macs: [] });
  return groupFacts([
    ["uuid", uuid ?? ""],
    ["serial", serial ?? ""],
    ["product", `${dmi.vendor} ${dmi.product}`.trim()],
    ["board", `${dmi.boardVendor} ${dmi.boardName} ${dmi.boardSerial}`.trim()],
    ["cpu", `${cpu.count} x ${cpu.model} (${cpu.architecture})`],
    ["memory", `${memoryGiB(inventory)} GiB`],
    ...disks
      .filter(isFixedDisk)
      .map((disk) => [diskName(disk), `${disk.model} ${bytesText(disk.bytes)} (${disk.bytes} bytes)`.trim()] as const),
    ...nics.map(({ mac }) => [`nic ${mac}`, "network card"] as const),
  ]);
}

const otherFacts = ({ firmware, dmi, disks, nics }: MachineInventory): Facts =>
  groupFacts([
    ["firmware", `${firmware.vendor} ${firmware.version} ${firmware.date}`.trim()],
    ["boot mode", firmware.secureBoot ? `${firmware.mode} with Secure Boot` : firmware.mode],
    ["asset tag", dmi.assetTag || "none"],
    ...disks.filter(isFixedDisk).map((disk) => [`${diskName(disk)} content`, contentText(disk)] as const),
    ...nics.map((nic) => [`nic ${nic.mac} switch port`, switchPort(nic)] as const),
  ]);

/** Empty values are left out. Those of one name, such as two disks without an id, are joined. */
const groupFacts = (pairs: readonly (readonly [string, string])[]): Facts =>
  new Map(
    Array.from(
      Map.groupBy(
        pairs.filter(([, value]) => value !== ""),
        ([what]) => what,
      ),
      ([what, same]) => [
        what,
        same
          .map(([, value]) => value)
          .toSorted()
          .join("; "),
      ],
    ),
  );

const diskName = (disk: Disk): string => `disk ${diskIds(disk)[0] ?? "without an id"}`;
const switchPort = ({ lldp }: Nic): string => (lldp === null ? "" : `${lldp.systemName || lldp.chassisId} ${lldp.portId}`.trim());

/** "empty", or 'gpt, vfat, ext4 "home"'. */
export function contentText({ content: { state, table, signatures } }: Disk): string {
  const found = signatures
    .filter((each) => !isTableSignature(each))
    .map(({ type, label }) => `${type || "partition"}${label === "" ? "" : ` ${JSON.stringify(label)}`}`);
  return [...(table === null ? [] : [table]), ...found].join(", ") || state;
}
