import { expect, it } from "vitest";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { chooseHosts, parseHostEntry } from "./placement.ts";

it("fills the emptiest zone first, and otherwise follows the file", () => {
  const hosts = ["a1", "a2", "a3", "b1", "b2", "c1"].map((address) => toHost({ address, zone: address.slice(0, 1) }, 7400));
  expect(chooseHosts(hosts, [], 4).map(({ name }) => name)).toEqual(["a1", "b1", "c1", "a2"]);
  expect(chooseHosts(hosts.slice(1, 4), hosts.slice(0, 1), 9).map(({ name }) => name)).toEqual(["b1", "a2", "a3"]);
});

it("takes --host as ssh would", () => {
  expect(["alpha", "admin@[2001:db8::1]"].map(parseHostEntry)).toEqual([
    { address: "alpha" },
    { address: "2001:db8::1", login: "admin@2001:db8::1" },
  ]);
  for (const text of ["", "-v", "a b", "alpha:22", "admin:secret@alpha", "ssh://admin@alpha"])
    expect(() => parseHostEntry(text)).toThrow("--host takes");
});
