import { expect, it } from "vitest";
import { hasRules } from "./podman-rules.ts";

const chains = "-N NETAVARK-1D8721804F16F\n-N NETAVARK-HOSTPORT-DNAT";
const whole = {
  nat: `${chains}\n-A POSTROUTING -s 10.89.0.0/24 -j NETAVARK-1D8721804F16F\n-A NETAVARK-HOSTPORT-DNAT -p tcp --dport 25432 -j NETAVARK-DN-1`,
  forward: '-P FORWARD DROP\n-A FORWARD -m comment --comment "netavark firewall plugin rules" -j NETAVARK_FORWARD',
  nftables: "",
};
const database = { ports: { sql: 25_432 } };

it("a flush of only the table filter takes a container's rules", () => {
  expect(hasRules(whole, database)).toBe(true);
  expect(hasRules({ ...whole, forward: "-P FORWARD DROP" }, database)).toBe(false);
});

it("a flush of only the table nat takes the rules of a container without ports too, although the chains stay", () => {
  expect(hasRules(whole, { ports: {} })).toBe(true);
  expect(hasRules({ ...whole, nat: chains }, { ports: {} })).toBe(false);
});

it("netavark with nftables needs no rule in the chain FORWARD", () => {
  expect(hasRules({ nat: "", forward: "", nftables: "table inet netavark { tcp dport 25432 }" }, database)).toBe(true);
});

const cniNat = "-A POSTROUTING -s 10.88.0.2/32 -j CNI-5f0c\n-A CNI-DN-5f0c -p tcp --dport 25432 -j DNAT";

it.each([
  ["its own rules", "-A FORWARD -j CNI-ISOLATION-STAGE-1\n-A FORWARD -j CNI-FORWARD", true],
  ["only the isolation, as beside firewalld", "-A FORWARD -j CNI-ISOLATION-STAGE-1", true],
  ["no isolation, as with plugins before 1.1", "-A FORWARD -j CNI-FORWARD", true],
  ["nothing, as after a flush of the table filter", "-P FORWARD DROP", false],
])("CNI has in the chain FORWARD %s", (_, forward, isWhole) => {
  expect(hasRules({ nat: cniNat, forward, nftables: "" }, database)).toBe(isWhole);
});

it("another program's use of CNI says nothing about netavark's rules", () => {
  expect(hasRules({ ...whole, nat: `${whole.nat}\n${cniNat}` }, database)).toBe(true);
});
