import { expect, it } from "vitest";
import { chooseOwnAddress } from "./own-address.ts";

const at = (...addresses: string[]) => addresses.map((address) => ({ address, internal: false }));
const host = {
  lo: [{ address: "127.0.0.1", internal: true }],
  eth0: at("10.0.0.1", "fe80::1", "2001:db8::1"),
  docker0: at("172.17.0.1"),
};

it("takes the one address that other hosts can mean", () => {
  expect(chooseOwnAddress(host, undefined)).toBe("10.0.0.1");
  expect(chooseOwnAddress({ ...host, eth0: at("fe80::1", "2001:db8::1") }, undefined)).toBe("2001:db8::1");
});

it("asks which of several, and takes only one of the host", () => {
  const twoNetworks = { ...host, eth1: at("192.0.2.1") };
  expect(() => chooseOwnAddress(twoNetworks, undefined)).toThrow("several addresses");
  expect(chooseOwnAddress(twoNetworks, "192.0.2.1")).toBe("192.0.2.1");
  for (const given of ["127.0.0.1", "10.0.0.2", 'x"\n']) expect(() => chooseOwnAddress(host, given)).toThrow("not an IP address");
  expect(() => chooseOwnAddress({ lo: host.lo }, undefined)).toThrow("no network address");
});
