import { expect, it } from "vitest";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { planAddressChanges, planRestarts } from "./address-change.ts";

const entries = [
  { address: "192.0.2.11", login: "admin@192.0.2.11" },
  { name: "nat", address: "192.0.2.12:17400", peer_address: "10.0.0.2", login: "ssh://admin@192.0.2.12:2222" },
  { name: "aliased", address: "192.0.2.13", login: "my-alias" },
];
const plan = (...pairs: string[]) =>
  planAddressChanges({ inventory: entries.map((entry) => toHost(entry, 7400)), nodePort: 7400, bundleUrl: null }, pairs, {});

it.each([
  ["192.0.2.11=2001:db8::1", { name: "2001:db8::1", peerAddress: "[2001:db8::1]:7400", login: "admin@2001:db8::1" }],
  [
    "nat=Home.example",
    { name: "nat", address: "home.example:17400", peerAddress: "10.0.0.2:7400", login: "ssh://admin@home.example:2222" },
  ],
  ["aliased=192.0.2.23", { peerAddress: "192.0.2.23:7400", login: "my-alias" }],
])("%s changes the keys that named the old address", (pair, to) => {
  expect(plan(pair)).toMatchObject([{ to }]);
});

it.each([
  [["nat"], "is not HOST=ADDRESS"],
  [["nat=a b"], "no host name"],
  [["other=192.0.2.99"], "there is no host"],
  [["aliased=127.0.1.1"], "no other node could reach"],
  [["aliased=192.0.2.11"], "the same address"],
  [["nat=a", "nat=b"], "named twice"],
])("%j is refused", (pairs, message) => {
  expect(() => plan(...pairs)).toThrow(message);
});

it.each([
  [
    ["n1", "n2", "n3"],
    [["n1"], ["n2"], ["n3"]],
  ],
  [
    ["n1", "n2"],
    [["n3"], ["n1"], ["n2"]],
  ],
  [[], [["n1", "n2", "n3"]]],
])("the healthy members %j restart last, and one at a time", (healthy, turns) => {
  expect(planRestarts(["n1", "n2", "n3"], healthy)).toEqual(turns);
});
