/** DHCP in Ethernet frames (RFC 2131 and 2132): reads any message, and answers a guest whose address the cluster has given. */
import type { Nic } from "@aether/core/internal/workloads/network/nic";

export const messageTypes = { discover: 1, offer: 2, request: 3, decline: 4, ack: 5, nak: 6, release: 7, inform: 8 } as const;
const codes = {
  pad: 0,
  mask: 1,
  router: 3,
  dns: 6,
  hostName: 12,
  mtu: 26,
  requested: 50,
  lease: 51,
  type: 53,
  server: 54,
  routes: 121,
  end: 255,
};
/** Offsets in a BOOTP message. */
const at = { xid: 4, flags: 10, ciaddr: 12, yiaddr: 16, chaddr: 28, cookie: 236, options: 240 };
const cookie = 0x63_82_53_63;
const ethernetBytes = 14;
const ipBytes = 20;
const udpBytes = 8;
const bootpBytesMin = 300;
export const noAddress = "0.0.0.0";
export const broadcast = "255.255.255.255";
export const infiniteLease = 0xff_ff_ff_ff;

/** What a guest is told. In the private network its subnet is a /32. */
export type Lease = Pick<Nic, "mac" | "address" | "subnet" | "gateway" | "dns"> & { readonly mtu?: number };

export interface DhcpMessage {
  readonly isReply: boolean;
  readonly type: number;
  /** Of the IP packet. */
  readonly destination: string;
  readonly clientMac: string;
  readonly clientAddress: string;
  readonly yourAddress: string;
  readonly requested: string | undefined;
  readonly leaseSeconds: number | undefined;
  readonly bootp: Buffer;
}

const readAddress = (bytes: Buffer, offset = 0): string => bytes.subarray(offset, offset + 4).join(".");
const addressBytes = (address: string): Buffer => Buffer.from(address.split(".").map(Number));
const macBytes = (mac: string): Buffer => Buffer.from(mac.replaceAll(":", ""), "hex");

/** Null for anything else. The frame comes from a guest, so no length in it is trusted. */
export function parseDhcp(frame: Buffer): DhcpMessage | null {
  const ip = frame.subarray(ethernetBytes);
  if (ip.length < ipBytes || frame.readUInt16BE(12) !== 0x08_00 || ip[9] !== 17 || (ip.readUInt16BE(6) & 0x3f_ff) !== 0)
    return null;
  const bootp = ip.subarray(4 * (ip.readUInt8(0) & 15) + udpBytes, ip.readUInt16BE(2));
  if (bootp.length < at.options || bootp.readUInt32BE(at.cookie) !== cookie) return null;
  const options = readOptions(bootp.subarray(at.options));
  const word = (code: number): Buffer | undefined => (options.get(code)?.length === 4 ? options.get(code) : undefined);
  const type = options.get(codes.type)?.[0];
  const requested = word(codes.requested);
  if (type === undefined) return null;
  return {
    isReply: bootp[0] === 2,
    type,
    destination: readAddress(ip, 16),
    clientMac: bootp.toString("hex", at.chaddr, at.chaddr + 6).replaceAll(/..(?!$)/g, "$&:"),
    clientAddress: readAddress(bootp, at.ciaddr),
    yourAddress: readAddress(bootp, at.yiaddr),
    requested: requested && readAddress(requested),
    leaseSeconds: word(codes.lease)?.readUInt32BE(),
    bootp,
  };
}

function readOptions(bytes: Buffer): ReadonlyMap<number, Buffer> {
  const options = new Map<number, Buffer>();
  for (let offset = 0; offset < bytes.length && bytes[offset] !== codes.end;) {
    const code = bytes.readUInt8(offset++);
    if (code === codes.pad) continue;
    const length = bytes[offset++] ?? 0;
    options.set(code, bytes.subarray(offset, (offset += length)));
  }
  return options;
}

/** The frame that answers a client, or null. The lease has no end, so the guest keeps its address while no agent runs. */
export function answerDhcp(request: DhcpMessage, nic: Lease, hostName: string): Buffer | null {
  const { address, gateway, dns = [], subnet, mtu } = nic;
  const type = address === undefined || request.isReply ? undefined : chooseAnswer(request, address);
  if (address === undefined || type === undefined) return null;
  const [base = "", prefix] = subnet.split("/");
  // A client sends its release to the server's address. The port's rules catch it, whichever host has that address.
  const server = gateway ?? base;
  const isRefusal = type === messageTypes.nak;
  const isLease = type !== messageTypes.nak && request.type !== messageTypes.inform;
  const option = (code: number, ...values: readonly Buffer[]): Buffer => {
    const value = Buffer.concat(values);
    return value.length === 0 ? value : Buffer.concat([Buffer.of(code, value.length), value]);
  };
  const settings = [
    option(codes.mask, wordBytes(2 ** 32 - 2 ** (32 - Number(prefix)))),
    option(codes.router, ...(gateway === undefined ? [] : [addressBytes(gateway)])),
    option(codes.dns, ...dns.map(addressBytes)),
    option(codes.hostName, Buffer.from(hostName)),
    option(codes.mtu, ...(mtu === undefined ? [] : [wordBytes(mtu).subarray(2)])),
    option(codes.routes, ...(prefix === "32" && gateway !== undefined ? routesThrough(gateway) : [])),
  ];
  const options = Buffer.concat([
    option(codes.type, Buffer.of(type)),
    option(codes.server, addressBytes(server)),
    ...(isLease ? [option(codes.lease, wordBytes(infiniteLease))] : []),
    ...(isRefusal ? [] : settings),
    Buffer.of(codes.end),
  ]);
  const bootp = Buffer.alloc(Math.max(bootpBytesMin, at.options + options.length));
  bootp.set([2, 1, 6]);
  request.bootp.copy(bootp, at.xid, at.xid, at.xid + 4);
  request.bootp.copy(bootp, at.flags, at.flags, type === messageTypes.ack ? at.yiaddr : at.ciaddr);
  request.bootp.copy(bootp, at.chaddr, at.chaddr, at.chaddr + 16);
  if (isLease) bootp.set(addressBytes(address), at.yiaddr);
  bootp.writeUInt32BE(cookie, at.cookie);
  bootp.set(options, at.options);
  // Every client takes a broadcast while it has no address, and only this guest gets it.
  return frameReply(bootp, server, isRefusal || request.clientAddress === noAddress ? broadcast : request.clientAddress, nic.mac);
}

/** Classless routes (RFC 3442) for a gateway outside the subnet: first the gateway on the link, then the default route through it. */
const routesThrough = (gateway: string): readonly Buffer[] => [
  Buffer.of(32, ...addressBytes(gateway), ...addressBytes(noAddress)),
  Buffer.of(0, ...addressBytes(gateway)),
];

function chooseAnswer({ type, requested, clientAddress }: DhcpMessage, address: string): number | undefined {
  if (type === messageTypes.discover) return messageTypes.offer;
  if (type === messageTypes.inform) return messageTypes.ack;
  if (type !== messageTypes.request) return undefined;
  // An imported guest asks for the lease that it had before. The refusal makes it start again.
  return (requested ?? clientAddress) === address ? messageTypes.ack : messageTypes.nak;
}

function wordBytes(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** IPv4 allows UDP without a checksum. */
function frameReply(bootp: Buffer, source: string, destination: string, mac: string): Buffer {
  const ip = Buffer.alloc(ipBytes);
  const udp = Buffer.alloc(udpBytes);
  ip.writeUInt32BE(0x45_00_00_00 + ipBytes + udpBytes + bootp.length);
  ip.set([64, 17, 0, 0, ...addressBytes(source), ...addressBytes(destination)], 8);
  let sum = 0;
  for (let offset = 0; offset < ipBytes; offset += 2) sum += ip.readUInt16BE(offset);
  ip.writeUInt16BE(0xff_ff - (sum % 0xff_ff || 0xff_ff), 10);
  udp.set([0, 67, 0, 68]);
  udp.writeUInt16BE(udpBytes + bootp.length, 4);
  const receiver = macBytes(destination === broadcast ? "ff:ff:ff:ff:ff:ff" : mac);
  return Buffer.concat([receiver, macBytes("fe:ff:ff:ff:ff:ff"), Buffer.of(8, 0), ip, udp, bootp]);
}
