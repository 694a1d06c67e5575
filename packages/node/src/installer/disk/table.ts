/** Writes a GUID partition table with sfdisk(8). */
import type { Host } from "../../host/boot/host.ts";
import type { FoundDisk } from "../../host/hardware/disks.ts";
import type { Partition } from "../../host/hardware/gpt.ts";

/** Only the table is written, with its backup at the disk's end. The kernel then knows the new partitions. */
export async function writeTable(host: Host, disk: FoundDisk, partitions: readonly Partition[], uuid: string): Promise<void> {
  const command = ["sfdisk", "--quiet", "--wipe", "never", "--wipe-partitions", "never", disk.path];
  await host.run(command, sfdiskScript(partitions, disk.sectorBytes, uuid));
}

function sfdiskScript(partitions: readonly Partition[], sectorBytes: number, tableUuid: string): string {
  const lines = partitions.map(({ number, start, bytes, type, uuid, name, attributes }) => {
    const bits = Array.from({ length: 64 }, (_, bit) => bit).filter((bit) => ((attributes >> BigInt(bit)) & 1n) === 1n);
    const attrs = bits.flatMap((bit) => attributeNames[bit] ?? (bit >= 48 ? `GUID:${bit}` : []));
    const place = `start=${start / sectorBytes}, size=${bytes / sectorBytes}, type=${type}, uuid=${uuid}`;
    return `p${number} : ${place}${name && `, name="${escaped(name)}"`}${attrs.length > 0 ? `, attrs="${attrs.join(" ")}"` : ""}\n`;
  });
  // By default sfdisk keeps the first MiB free, and an image may begin earlier.
  const firstSector = 2 + (128 * 128) / sectorBytes;
  return `label: gpt\nlabel-id: ${tableUuid}\nunit: sectors\nfirst-lba: ${firstSector}\n\n${lines.join("")}`;
}

const attributeNames = ["RequiredPartition", "NoBlockIOProtocol", "LegacyBIOSBootable"];
const escaped = (name: string): string =>
  name.replaceAll(/[^\w .-]+/gu, (text) => Buffer.from(text).toString("hex").replaceAll(/../g, "\\x$&"));
