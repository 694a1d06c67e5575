import { expect, it } from "vitest";
import { chooseOutwardAddress } from "./host-address.ts";

const at = (address: string) => [{ address, family: "IPv4", internal: address.startsWith("127.") }];
const interfaces = { lo: at("127.0.0.1"), eth0: at("10.0.0.2"), eth1: at("192.0.2.11") };
const routes =
  "eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000080\t0\t0\t0\neth1\t00000000\t010200C0\t0003\t0\t0\t100\t00000000\t0\t0\t0\n";

it("takes the address of the default route, or else the first, and never loopback", () => {
  expect(chooseOutwardAddress(routes, interfaces)).toBe("192.0.2.11");
  expect(chooseOutwardAddress("", interfaces)).toBe("10.0.0.2");
  expect(chooseOutwardAddress("", { lo: interfaces.lo })).toBeUndefined();
});
