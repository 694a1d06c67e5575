/** The lab's Ethernet switch. A cable is a stream in QEMU's framing: four bytes of length, then a frame without its checksum. */
import type { Duplex } from "node:stream";

export interface Port {
  readonly name: string;
  /** The VLAN tag that frames on this port must have; null for untagged. Other frames are dropped. */
  readonly vlan: number | null;
  isUp: boolean;
  /** Frames from the machine that were passed on, and those that had the wrong tag. */
  forwarded: number;
  dropped: number;
}

export const switchName = "lab-switch";
const switchMac = Buffer.from("02ae7e000001", "hex");
const frameBytesMax = 65_536;
const queuedBytesMax = 4 << 20;
const addressesMax = 1_024;
const tagType = 0x81_00;

export class EthernetSwitch {
  readonly #cables = new Map<Port, Duplex>();
  readonly #learnt = new Map<number, Port>();

  /** Until the cable closes. */
  plug(port: Port, cable: Duplex): void {
    this.#cables.set(port, cable);
    let unread: Buffer = Buffer.alloc(0);
    cable.on("error", () => undefined);
    cable.on("close", () => this.#cables.get(port) === cable && this.#cables.delete(port));
    cable.on("data", (chunk: Buffer) => {
      unread = unread.length === 0 ? chunk : Buffer.concat([unread, chunk]);
      for (const other of this.#cables.values()) other.cork();
      while (unread.length >= 4 && !cable.destroyed) {
        const end = 4 + unread.readUInt32BE(0);
        if (end > frameBytesMax) cable.destroy();
        if (unread.length < end) break;
        this.#receive(port, unread.subarray(4, end));
        unread = unread.subarray(end);
      }
      for (const other of this.#cables.values()) other.uncork();
    });
  }

  /** Sends LLDP on every port. */
  announce(): void {
    for (const port of this.#cables.keys()) this.#write(port, [lldpFrame(port)]);
  }

  #receive(from: Port, frame: Buffer): void {
    // No bridge forwards 01:80:c2:00:00:0X, the addresses of LLDP and LACP.
    if (!from.isUp || frame.length < 18 || Math.floor(frame.readUIntBE(0, 6) / 16) === 0x01_80_c2_00_00_0) return;
    const vlan = frame.readUInt16BE(12) === tagType ? frame.readUInt16BE(14) & 0xf_ff : null;
    if (vlan !== from.vlan) return void (from.dropped += 1);
    from.forwarded += 1;
    if (this.#learnt.size >= addressesMax) this.#learnt.clear();
    this.#learnt.set(frame.readUIntBE(6, 6), from);
    const addresses = frame.subarray(0, 12);
    const rest = frame.subarray(vlan === null ? 12 : 16);
    const known = this.#learnt.get(frame.readUIntBE(0, 6));
    for (const to of known?.isUp === true ? [known] : this.#cables.keys())
      if (to !== from) this.#write(to, to.vlan === null ? [addresses, rest] : [addresses, words(tagType, to.vlan), rest]);
  }

  #write(port: Port, parts: readonly Buffer[]): void {
    const cable = this.#cables.get(port);
    if (!port.isUp || cable?.writable !== true || cable.writableLength > queuedBytesMax) return;
    cable.write(
      Buffer.concat([
        words(
          0,
          parts.reduce((sum, part) => sum + part.length, 0),
        ),
        ...parts,
      ]),
    );
  }
}

/** Encodes 16-bit big-endian words. */
const words = (...values: readonly number[]): Buffer => Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));

/** IEEE 802.1AB: chassis by MAC address, port by name, time to live, system name. The VLAN's name is a TLV of 802.1Q, annex D. */
function lldpFrame({ name, vlan }: Port): Buffer {
  const tlv = (type: number, ...parts: readonly (Buffer | string)[]): Buffer => {
    const value = Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part, "latin1") : part)));
    return Buffer.concat([words((type << 9) | value.length), value]);
  };
  return Buffer.concat([
    Buffer.from("0180c200000e", "hex"),
    switchMac,
    words(0x88_cc),
    tlv(1, "\x04", switchMac),
    tlv(2, "\x05", name),
    tlv(3, words(120)),
    tlv(5, switchName),
    ...(vlan === null ? [] : [tlv(127, "\x00\x80\xc2\x03", words(vlan), "\x03lab")]),
    tlv(0),
  ]);
}
