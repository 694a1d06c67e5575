/** Reads an LLDP frame: IEEE 802.1AB-2016, sections 8.4 to 8.6, and the TLVs of 802.1Q (annex D) and 802.3 (clause 79). */
import { factText } from "@aether/core/internal/metal/hardware/facts";
import type { Lldp } from "@aether/core/internal/metal/hardware/inventory";

type Neighbour = { -readonly [Key in keyof Lldp]: Lldp[Key] };

const ethernetHeaderBytes = 14;
const vlansMax = 32;

/** Walks the frame's TLVs (7 bits of type, 9 of length). A field that is damaged or unknown stays empty. */
export function parseLldp(frame: Buffer): Lldp {
  const texts = { chassisId: "", portId: "", systemName: "", portDescription: "", managementAddress: "" };
  const neighbour: Neighbour = { ...texts, vlanId: null, vlans: [], mtu: null };
  for (let at = ethernetHeaderBytes; at + 2 <= frame.length;) {
    const type = frame.readUInt16BE(at) >> 9;
    const length = frame.readUInt16BE(at) & 0x1_ff;
    const value = frame.subarray(at + 2, (at += 2 + length));
    if (type === 0 || value.length < length) break;
    if (length === 0) continue;
    if (type === 1) neighbour.chassisId = identifier(value, 4, 5);
    if (type === 2) neighbour.portId = identifier(value, 3, 4);
    if (type === 4) neighbour.portDescription = text(value);
    if (type === 5) neighbour.systemName = text(value);
    if (type === 8) neighbour.managementAddress ||= address(value.subarray(1, 1 + value.readUInt8(0)));
    if (type === 127 && length >= 6) takeExtension(neighbour, value);
  }
  return neighbour;
}

/** Organisation-specific TLVs, by OUI and subtype: the port's VLAN id, the maximum frame size, and a VLAN's name. */
function takeExtension(neighbour: Neighbour, value: Buffer): void {
  const kind = value.toString("hex", 0, 4);
  const number = value.readUInt16BE(4);
  if (kind === "0080c201" && number > 0 && number < 4095) neighbour.vlanId = number;
  if (kind === "00120f04") neighbour.mtu = number;
  if (kind === "0080c203" && number < 4095 && neighbour.vlans.length < vlansMax)
    neighbour.vlans = [...neighbour.vlans, { id: number, name: text(value.subarray(7, 7 + (value[6] ?? 0))) }];
}

/** The first byte says what the rest is. */
function identifier(value: Buffer, macSubtype: number, addressSubtype: number): string {
  const rest = value.subarray(1);
  if (value[0] === macSubtype) return hexPairs(rest);
  if (value[0] === addressSubtype) return address(rest);
  return text(rest);
}

/** The first byte is IANA's address family. */
function address(value: Buffer): string {
  const rest = value.subarray(1);
  if (value[0] === 1 && rest.length === 4) return rest.join(".");
  if (value[0] !== 2 || rest.length !== 16) return hexPairs(rest);
  return new URL(`http://[${rest.toString("hex").replaceAll(/.{4}(?!$)/g, "$&:")}]`).hostname.slice(1, -1);
}

const hexPairs = (bytes: Buffer): string => bytes.toString("hex", 0, 32).replaceAll(/..(?!$)/g, "$&:");
const text = (bytes: Buffer): string => factText(bytes.toString());
