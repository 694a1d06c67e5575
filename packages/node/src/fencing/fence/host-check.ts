/** A fence device that an operator has declared may be another host's. This checks what can be checked, and marks the rest. */
import type { FenceDevice, PowerReading } from "../devices/fence-device.ts";

/** The device names another system UUID than the node's host has. */
export class WrongHost extends Error {}

/**
 * `systemUuid`: what the node's agent has read from its firmware. A device that names another system is not used at all. Where either UUID
 * is missing, the readings are `isUnverified`.
 */
export function withHostCheck(device: FenceDevice, node: string, systemUuid: string | undefined): FenceDevice {
  async function read(): Promise<PowerReading> {
    const reading = await device.read();
    if (systemUuid === undefined || reading.systemUuid === undefined) return { ...reading, isUnverified: true };
    if (isSameUuid(systemUuid, reading.systemUuid)) return reading;
    throw new WrongHost(
      `it is another host's: it has the system UUID ${reading.systemUuid}, and ${node} has ${systemUuid}; ${reading.evidence}`,
    );
  }
  return {
    ...device,
    read,
    async set(action) {
      if (systemUuid !== undefined) await read();
      return device.set(action);
    },
  };
}

/** SMBIOS stores the first three fields in little-endian order since version 2.6, and BMCs differ in whether they swap them back. */
function isSameUuid(one: string, other: string): boolean {
  const swapBytes = (field: string): string => (field.match(/../g) ?? []).toReversed().join("");
  const swapped = other.split("-").map((field, position) => (position < 3 ? swapBytes(field) : field));
  return one === other || one === swapped.join("-");
}
