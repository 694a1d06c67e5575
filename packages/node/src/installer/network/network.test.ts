import { Lldp } from "@aether/core/internal/metal/hardware/inventory";
import * as Schema from "effect/Schema";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { casesOf } from "../../host/hardware/testing/fake-root.ts";
import { addressSteps, linkSteps, type ImageNetwork } from "./bring-up.ts";
import { parseLldp } from "./lldp.ts";
import { resolvConf } from "./system-network.ts";

type Tlv = readonly [number, string];
const frameOf = (tlvs: readonly Tlv[]): Buffer =>
  Buffer.from(
    "00".repeat(14) + tlvs.map(([type, hex]) => ((type << 9) + hex.length / 2).toString(16).padStart(4, "0") + hex).join(""),
    "hex",
  );

it.each(casesOf<{ tlvs: Tlv[]; expected: object }>("lldp"))("case $id", ({ tlvs, expected }) => {
  expect(parseLldp(frameOf(tlvs))).toMatchObject(expected);
});

it("whatever a switch sends fits an inventory", async () => {
  expect(parseLldp(frameOf([[8, `110220010db8${"00".repeat(11)}01`]])).managementAddress).toBe("2001:db8::1");
  const value = fc.tuple(
    fc.constantFrom("", "0080c201", "0080c203", "00120f04", "0502", "04"),
    fc.uint8Array({ maxLength: 200 }),
  );
  const tlv = fc.tuple(
    fc.constantFrom(1, 2, 4, 5, 8, 127),
    value.map(([start, rest]) => start + Buffer.from(rest).toString("hex")),
  );
  const fits = Schema.is(Lldp);
  await fc.assert(
    fc.property(fc.array(tlv, { maxLength: 60, size: "max" }), fc.nat(1_500), (tlvs, length) =>
      fits(parseLldp(frameOf(tlvs).subarray(0, length))),
    ),
    { seed: 1, numRuns: 200 },
  );
});

const setUp = (network: ImageNetwork, nics: string[], isFirst = true): string[] => {
  const { steps, dhcp } = linkSteps(network, nics, isFirst);
  return [
    ...steps.map((step) => ("file" in step ? `${step.file} ${step.value}` : step.join(" "))),
    ...dhcp.map((name) => `dhcp ${name}`),
  ];
};

it("a bond gets its mode before its cards, DHCP runs on its VLAN, and a late card only joins it", () => {
  const network = { bond: { mode: "802.3ad" }, vlan: 100, mtu: 9_000 };
  expect(setUp(network, ["eth0", "eth1"]).slice(1)).toEqual([
    "bonding_masters +bond0",
    "bond0/bonding/mode 802.3ad",
    "bond0/bonding/miimon 100",
    "bond0/bonding/slaves +eth0",
    "bond0/bonding/slaves +eth1",
    "ip link set bond0 mtu 9000 up",
    "ip link add link bond0 name bond0.100 type vlan id 100",
    "ip link set bond0.100 mtu 9000 up",
    "dhcp bond0.100",
  ]);
  expect(setUp(network, ["eth2"], false)).toEqual(["bond0/bonding/slaves +eth2", "ip link set bond0 mtu 9000 up"]);
});

it("every card asks DHCP, unless the image has an address", () => {
  expect(setUp({}, ["eth0", "eth1"]).slice(-2)).toEqual(["dhcp eth0", "dhcp eth1"]);
  expect(setUp({ address: "2001:db8::7/64" }, ["eth0"]).at(-1)).toBe("ip link set eth0 up");
});

it("the image's address moves to a card that has a link, and stays there", () => {
  const network = { address: "2001:db8::7/64", gateway: "2001:db8::1" };
  const moves = (holder: string | undefined, linked: string, more = {}) => {
    const nics = ["eth0", "eth1"].map((name) => ({ name, carrier: linked.includes(name) }));
    return addressSteps({ ...network, ...more }, nics, holder).steps.map((step) => Object.values(step).join(" "));
  };
  expect(moves(undefined, "")).toEqual(["ip addr add 2001:db8::7/64 dev eth0", "ip -6 route replace default via 2001:db8::1"]);
  expect(moves("eth0", "eth1").slice(0, 2)).toEqual([
    "ip addr del 2001:db8::7/64 dev eth0",
    "ip addr add 2001:db8::7/64 dev eth1",
  ]);
  expect([moves("eth1", "eth0 eth1"), moves("eth1", "")]).toEqual([[], []]);
  const bonded = { bond: { mode: "802.3ad" }, vlan: 7 };
  expect([moves(undefined, "", bonded)[0], moves("bond0", "eth1", bonded)]).toEqual([
    "ip addr add 2001:db8::7/64 dev bond0.7",
    [],
  ]);
});

it("the plan's name servers win over those of DHCP", () => {
  const plan = { cards: [], bondMode: null, vlan: null, mtu: null, static: null, dns: ["192.0.2.1"], search: [] };
  expect(resolvConf(plan, "nameserver 192.0.2.9\nsearch a.example\nsearch b.example\n")).toBe(
    "nameserver 192.0.2.1\nsearch a.example\n",
  );
});
