/**
 * A unified kernel image: systemd's EFI stub with the kernel, its command line and the initramfs as further sections (systemd-stub(7)).
 * Debian 12 has no ukify. The offsets are those of Microsoft's "PE Format", for PE32+.
 */
import { blockBytes } from "@aether/core/internal/metal/system-artifact/manifest";

export interface UkiParts {
  readonly stub: Buffer;
  readonly kernel: Buffer;
  readonly commandLine: string;
  readonly initramfs: Buffer;
}

const sectionHeaderBytes = 40;
const readOnlyData = 0x40_00_00_40;

export function makeUki({ stub, kernel, commandLine, initramfs }: UkiParts): Buffer {
  const sections = {
    ".osrel": Buffer.from("ID=aether\nNAME=Aether\n"),
    ".cmdline": Buffer.from(commandLine),
    ".initrd": initramfs,
    ".linux": kernel,
  };
  const coff = stub.readUInt32LE(0x3c) + 4;
  const optional = coff + 20;
  // Each section starts on a block boundary, so that a rollout can reuse the blocks of a kernel that has not changed.
  const inMemory = stub.readUInt32LE(optional + 32);
  const inFile = Math.max(stub.readUInt32LE(optional + 36), blockBytes);
  const head = padded(stub, inFile);
  const parts = [head];
  let count = head.readUInt16LE(coff + 2);
  let address = roundUp(head.readUInt32LE(optional + 56), inMemory);
  let offset = head.length;
  for (const [name, bytes] of Object.entries(sections)) {
    const at = optional + head.readUInt16LE(coff + 16) + count * sectionHeaderBytes;
    if (at + sectionHeaderBytes > head.readUInt32LE(optional + 60)) throw new Error("the EFI stub has no room for more sections");
    const data = padded(bytes, inFile);
    head.fill(0, at, at + sectionHeaderBytes).write(name, at);
    for (const [field, value] of [bytes.length, address, data.length, offset].entries())
      head.writeUInt32LE(value, at + 8 + 4 * field);
    head.writeUInt32LE(readOnlyData, at + 36);
    parts.push(data);
    count += 1;
    address = roundUp(address + data.length, inMemory);
    offset += data.length;
  }
  head.writeUInt16LE(count, coff + 2);
  head.writeUInt32LE(address, optional + 56);
  // The stub's checksum no longer holds, and firmware needs none.
  head.writeUInt32LE(0, optional + 64);
  return Buffer.concat(parts);
}

const roundUp = (bytes: number, unit: number): number => Math.ceil(bytes / unit) * unit;
const padded = (bytes: Buffer, unit: number): Buffer => Buffer.concat([bytes], roundUp(bytes.length, unit));
