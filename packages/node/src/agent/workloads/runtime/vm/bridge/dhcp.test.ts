import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Nic } from "@aether/core/internal/workloads/network/nic";
import { answerDhcp, broadcast, messageTypes, parseDhcp, type DhcpMessage } from "./dhcp.ts";
import { AddressFinder } from "./finder.ts";

const nic: Nic = { network: "lan", mac: "02:00:00:00:00:01", subnet: "192.0.2.0/24" };
const given = { ...nic, address: "192.0.2.100", dns: ["192.0.2.1", "192.0.2.2"] };

/** A client's frame, laid out by RFC 2131, figure 1. */
const frameOf = (options: string, ciaddr = "00000000"): Buffer =>
  Buffer.from(
    `ffffffffffff 020000000001 0800  4500 0148 0000 0000 4011 0000 00000000 ffffffff  0044 0043 0134 0000
     01010600 cafef00d 00000000 ${ciaddr} ${"00".repeat(12)} 020000000001 ${"00".repeat(202)} 63825363 ${options} ff`.replaceAll(
      /\s/g,
      "",
    ),
    "hex",
  );
const answerTo = (frame: Buffer) => parseDhcp(answerDhcp(parseDhcp(frame)!, given, "db-0")!);

describe("the node's DHCP server", () => {
  it("refuses the lease that an imported guest had before", () => {
    expect(answerTo(frameOf("350103 3204 0a000005"))).toMatchObject({
      type: messageTypes.nak,
      yourAddress: "0.0.0.0",
      destination: broadcast,
    });
  });

  it("renews to the guest's own address, and names the resolvers", () => {
    const answer = answerTo(frameOf("00 350103", "c0000264"));
    expect(answer).toMatchObject({ type: messageTypes.ack, yourAddress: given.address, destination: given.address });
    expect(answer?.bootp.toString("hex")).toMatch(/^02010600cafef00d.*0608c0000201c0000202/);
  });

  it("takes any cut or changed frame", async () => {
    const whole = frameOf("350101 3204 0a000005");
    const edits = fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { maxLength: 8 });
    await fc.assert(
      fc.property(fc.nat(2 * whole.length), edits, (length, changes) => {
        const frame = Buffer.from(whole);
        for (const [at, byte] of changes) frame[at] = byte;
        const message = parseDhcp(frame.subarray(0, length));
        expect(() => message && answerDhcp(message, given, "db-0")).not.toThrow();
      }),
      { numRuns: 1_000 },
    );
  });
});

describe("finding a guest's address", () => {
  const ack: DhcpMessage = { ...answerTo(frameOf("350103 3204 c0000264"))!, yourAddress: "192.0.2.200", leaseSeconds: 600 };
  const listing = (mac: string, ...addresses: string[]) => ({
    "hardware-address": mac,
    "ip-addresses": addresses.map((each) => ({ "ip-address": each })),
  });

  it("follows a lease until it ends or is released", () => {
    const finder = new AddressFinder(nic, true, 0);
    finder.snoop(ack, 0);
    expect([600_000, 700_000].map((now) => finder.findAddress(now)?.address)).toEqual(["192.0.2.200", undefined]);
    finder.snoop({ ...ack, isReply: false, type: messageTypes.release }, 0);
    expect(finder.findAddress(0)).toBeUndefined();
  });

  it.each<[string, Partial<DhcpMessage>]>([
    ["an offer", { type: messageTypes.offer }],
    ["another client's lease", { clientMac: "02:00:00:00:00:02" }],
    ["an ACK that a router can have brought", { destination: "192.0.2.201" }],
  ])("ignores %s", (_what, change) => {
    const finder = new AddressFinder(nic, true, 0);
    finder.snoop({ ...ack, ...change }, 0);
    expect(finder.findAddress(0)).toBeUndefined();
  });

  it("goes on with the log's lease after a migration", () => {
    const found = { address: "192.0.2.200", by: "dhcp", leaseSeconds: 600 } as const;
    expect(new AddressFinder({ ...nic, found }, true, 9e6).findAddress(9e6 + 600_000)).toEqual(found);
  });

  it("takes the guest agent's address on this NIC and in this subnet over a lease, unless the guest is a tenant's", () => {
    const found = [false, true].map((isConfined) => {
      const finder = new AddressFinder(nic, isConfined, 0);
      finder.snoop(ack, 0);
      finder.takeInterfaces([
        null,
        listing("02:42:00:00:00:01", "192.0.2.9"),
        listing(nic.mac, "fe80::1", "10.0.0.5", "192.0.2.60"),
      ]);
      return finder.findAddress(0)?.address;
    });
    expect(found).toEqual(["192.0.2.60", "192.0.2.200"]);
  });
});
