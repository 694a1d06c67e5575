/** The rules are those of netavark 1.4 and of CNI's plugins 1.1. Those for nftables are of netavark 1.14. */
import { expect, it } from "vitest";
import { hasRules, parseRules, type ContainerNetwork, type Listings } from "./podman-firewall.ts";

const isWhole = (listings: Listings, network: ContainerNetwork): boolean => hasRules(parseRules(listings), network);

const chains = "-N NETAVARK-1D8721804F16F\n-N NETAVARK-HOSTPORT-DNAT";
const jump = '-A FORWARD -m comment --comment "netavark firewall plugin rules" -j NETAVARK_FORWARD';
const toDatabase = (chain: string): string => `-A ${chain} -p tcp --dport 25432 -j DNAT --to-destination 10.89.0.2:80`;
const whole = {
  nat: `${chains}\n-A POSTROUTING -s 10.89.0.0/24 -j NETAVARK-1D8721804F16F\n${toDatabase("NETAVARK-DN-1")}`,
  forward: `-P FORWARD DROP\n${jump}\n-A NETAVARK_FORWARD -s 10.89.0.0/24 -j ACCEPT`,
  nftables: "",
};
const database = { ports: [25_432], addresses: ["10.89.0.2"] };
const worker = { ports: [], addresses: ["10.89.0.3"] };

it("a flush of only the table filter takes a container's rules", () => {
  expect(isWhole(whole, database)).toBe(true);
  expect(isWhole({ ...whole, forward: "-P FORWARD DROP" }, database)).toBe(false);
});

it("a flush of only the table nat takes the rules of a container without ports too, although the chains stay", () => {
  expect(isWhole(whole, worker)).toBe(true);
  expect(isWhole({ ...whole, nat: chains }, worker)).toBe(false);
});

it("neither the rules of its network nor the ports of a neighbour stand for a container's ports", () => {
  expect(isWhole(whole, { ...worker, ports: [25_432] })).toBe(false);
});

it("a saved copy's ports of an earlier container with the same address do not stand for them either", () => {
  expect(isWhole(whole, { ...database, ports: [20_007] })).toBe(false);
  expect(isWhole(whole, { ...database, ports: [25_432, 20_007] })).toBe(false);
});

it("podman joins neighbouring ports into one rule", () => {
  const range = "-A NETAVARK-DN-1 -p tcp -m tcp --dport 20001:20003 -j DNAT --to-destination 10.89.0.2:80-82/20001";
  const listings = { ...whole, nat: `${whole.nat}\n${range}` };
  expect(isWhole(listings, { ...database, ports: [20_001, 20_002, 20_003] })).toBe(true);
  expect(isWhole(listings, { ...database, ports: [20_004] })).toBe(false);
});

it("a container's address in a VLAN needs no rules", () => {
  expect(isWhole(whole, { ...database, addresses: ["192.0.2.7", "10.89.0.2"] })).toBe(true);
});

it("a container that shows no address has its rules while any network has", () => {
  expect(isWhole(whole, { ...database, addresses: [] })).toBe(true);
  expect(isWhole({ ...whole, forward: "-P FORWARD DROP" }, { ...database, addresses: [] })).toBe(false);
});

it("netavark with nftables needs no rule in the chain FORWARD, but one for the container's network", () => {
  const listings = {
    nat: "",
    forward: "",
    nftables: "table inet netavark {\n\tip saddr 10.89.0.0/24 accept\n\ttcp dport 25432 dnat ip to 10.89.0.2:80\n}",
  };
  expect(isWhole(listings, database)).toBe(true);
  expect(isWhole(listings, { ...worker, addresses: ["10.89.1.2"] })).toBe(false);
});

const cniNat = `-A POSTROUTING -s 10.89.0.2/32 -m comment --comment "name: aether" -j CNI-5f0c\n${toDatabase("CNI-DN-5f0c")}`;
const routes = "10.89.0.0/24 dev cni-podman1 proto kernel scope link\n10.89.1.0/24 dev cni-podman2 proto kernel scope link";
const isolationOf = (bridge: string): string =>
  `-A FORWARD -j CNI-ISOLATION-STAGE-1\n-A CNI-ISOLATION-STAGE-1 -i ${bridge} ! -o ${bridge} -j CNI-ISOLATION-STAGE-2`;
const cniIsolation = isolationOf("cni-podman1");
const cniAdmission = (address: string): string => `-A FORWARD -j CNI-FORWARD\n-A CNI-FORWARD -s ${address}/32 -j ACCEPT`;

it.each([
  ["its own rules", `${cniIsolation}\n${cniAdmission("10.89.0.2")}`, true],
  ["only the isolation, as beside firewalld", cniIsolation, true],
  ["only the isolation, and the rules of another program's network", `${cniIsolation}\n${cniAdmission("172.26.64.2")}`, true],
  ["no isolation, as with plugins before 1.1", cniAdmission("10.89.0.2"), true],
  ["nothing, as after a flush", "-P FORWARD DROP", false],
  ["only the rules of a container that started after a flush", `${cniIsolation}\n${cniAdmission("10.89.0.3")}`, false],
  ["only the isolation of a network that started after a flush", isolationOf("cni-podman2"), false],
])("CNI has in the table filter %s", (_, forward, expected) => {
  expect(isWhole({ nat: cniNat, forward, nftables: "", routes }, database)).toBe(expected);
});

it("another program's use of CNI says nothing about netavark's rules", () => {
  expect(isWhole({ ...whole, nat: `${whole.nat}\n${cniNat}` }, database)).toBe(true);
});
