import { execFileSync } from "node:child_process";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { expect, it } from "vitest";
import { checkAddresses, listAddressesScript, parseAddresses, type AddressRequest } from "./address-checks.ts";

const hostAt = (name: string, address: string) => ({ name, address, peerAddress: address, routes: {} }) as Host;
const route = (device: string, destination: string, gateway: string, mask: string): string =>
  `route=${device}\t${destination}\t${gateway}\t0001\t0\t0\t0\t${mask}\t0\t0\t0\n`;
const usual = `${route("eth0", "00000000", "010200C0", "00000000")}address=192.0.2.11\nresolver=127.0.0.53\n`;
const vpc = route("eth1", "0000720A", "00000000", "00F0FFFF");

function check(printed: readonly string[], more: Partial<AddressRequest> = {}, address = "192.0.2.11:7400") {
  const hosts = printed.map((text, at) => ({ host: hostAt(`h${at}`, address), addresses: parseAddresses(text) }));
  const checks = checkAddresses({ range: "10.112.0.0/12", hosts, members: [], inventory: [], role: "member", ...more });
  return checks.map(({ host, verdict, detail, hint }) => `${host} ${verdict}: ${detail}; ${hint}`);
}

it.each([
  ["its route to 10.114.0.0/20", vpc],
  ["its address 10.116.0.2", "address=10.116.0.2\n"],
  ["its gateway 10.112.0.1", route("eth1", "0000000A", "0100700A", "000000FF")],
  ["its resolver 10.127.255.254", "resolver=10.127.255.254\n"],
])("a host is refused for %s", (what, line) => {
  expect(check([usual, usual + line])).toEqual([expect.stringContaining(`h1 no: ${what} overlaps`)]);
});

it("the range that is proposed is free on all hosts, also on spare ones", () => {
  const inventory = [hostAt("spare", "10.176.0.5:7400")];
  const [refusal = ""] = check([usual + vpc, `${usual}resolver=10.64.0.2\n`], { inventory });
  expect(refusal).toContain('range = "10.192.0.0/12"');
  expect(check([usual + vpc], { range: "10.192.0.0/12" })).toEqual([]);
});

it("neither a wider route nor a node's own router is an overlap", () => {
  const wider = route("eth1", "0000000A", "0100000A", "000000FF");
  const router = `${route("aether0", "0000700A", "00000000", "0000F0FF")}address=10.112.1.4\n`;
  expect(check([usual + wider, usual + router])).toEqual([]);
});

it("a host whose workloads would have an IPv6 address is refused", () => {
  const refusal = [expect.stringMatching(/^h0 no: .*IPv6.*mode = "off"/)];
  expect(check([usual], {}, "[2001:db8::11]:7400")).toEqual(refusal);
  expect(check([route("docker0", "000011AC", "00000000", "0000FFFF")], {}, "beta.lab:7400")).toEqual(refusal);
  expect(check([usual], { role: "agent", members: [hostAt("m", "[2001:db8::12]:7400")] })).toEqual(refusal);
  expect(check([usual], { role: "agent", members: [hostAt("m", "192.0.2.12:7400")] }, "[2001:db8::11]:7400")).toEqual([]);
});

it.skipIf(process.platform !== "linux")("the script reads the addresses of a real kernel", () => {
  const printed = execFileSync("sh", ["-c", `${listAddressesScript}\ntrue`], { encoding: "utf8" });
  expect(parseAddresses(printed).own).toContain("127.0.0.1");
});
