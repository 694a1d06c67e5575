/** IPv4 and IPv6 addresses as numbers. */

export interface Ip {
  readonly bits: 32 | 128;
  readonly value: bigint;
}

export interface Subnet extends Ip {
  readonly prefix: number;
}

export function parseIp(text: string): Ip | null {
  if (/^(?:(?:0|[1-9]\d{0,2})\.){3}(?:0|[1-9]\d{0,2})$/.test(text)) {
    const bytes = text.split(".").map(BigInt);
    return bytes.some((byte) => byte > 255n) ? null : { bits: 32, value: bytes.reduce((sum, byte) => (sum << 8n) | byte) };
  }
  const [head = [], tail, ...more] = text.split("::", 3).map((half) => (half === "" ? [] : half.split(":")));
  const missing = 8 - head.length - (tail?.length ?? 0);
  if (more.length > 0 || (tail === undefined ? missing !== 0 : missing < 1)) return null;
  const groups = [...head, ...Array.from({ length: missing }, () => "0"), ...(tail ?? [])];
  if (!groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group))) return null;
  return { bits: 128, value: BigInt(`0x${groups.map((group) => group.padStart(4, "0")).join("")}`) };
}

/** IPv6 in the form of RFC 5952. */
export function ipText({ bits, value }: Ip): string {
  if (bits === 32) return [24n, 16n, 8n, 0n].map((shift) => (value >> shift) & 255n).join(".");
  const full = Array.from({ length: 8 }, (_, at) => ((value >> BigInt(112 - 16 * at)) & 0xff_ffn).toString(16)).join(":");
  const [zeros] = Array.from(full.matchAll(/(?:^|:)0(?::0)+(?::|$)/g)).toSorted(
    (a, b) => b[0].split("0").length - a[0].split("0").length,
  );
  return zeros === undefined ? full : `${full.slice(0, zeros.index)}::${full.slice(zeros.index + zeros[0].length)}`;
}

/** "10.0.0.0/24". Bits of the host are cleared. */
export function parseSubnet(text: string): Subnet | null {
  const [, address = "", length] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  const ip = parseIp(address);
  const prefix = Number(length);
  if (ip === null || prefix > ip.bits) return null;
  const hostBits = BigInt(ip.bits - prefix);
  return { bits: ip.bits, value: (ip.value >> hostBits) << hostBits, prefix };
}

export const lastOf = ({ bits, value, prefix }: Subnet): bigint => value + (1n << BigInt(bits - prefix)) - 1n;

export const isInSubnet = (ip: Ip | null, subnet: Subnet): boolean =>
  ip !== null && ip.bits === subnet.bits && ip.value >= subnet.value && ip.value <= lastOf(subnet);

export const subnetsOverlap = (a: Subnet | null, b: Subnet | null): boolean =>
  a !== null && b !== null && (isInSubnet(a, b) || isInSubnet(b, a));

/** An address counts as the subnet that has only that address. */
export function parseIpOrSubnet(text: string): Subnet | null {
  const ip = parseIp(text);
  return ip === null ? parseSubnet(text) : { ...ip, prefix: ip.bits };
}
