import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { awaitMovedEntrance } from "./moved-entrance.ts";

const move = { name: "n3", from: "192.0.2.13:7400", to: "192.0.2.14:7400" };
const listing = (hosts: string[]) =>
  ({ call: async () => ({ entrances: [{ node: "n3", host: hosts.shift() }] }) }) as unknown as Api;

it("a replacement waits until its entrance has left the old address", async () => {
  const hosts = ["192.0.2.13", "192.0.2.14"];
  expect(await awaitMovedEntrance(listing(hosts), move, () => undefined)).toBe(true);
  expect(hosts).toEqual([]);
});

it("tells of an entrance that keeps the old address, unless the host is the same", async () => {
  expect(await awaitMovedEntrance(listing(["192.0.2.13"]), move, () => undefined, 0)).toBe(false);
  expect(await awaitMovedEntrance(listing(["192.0.2.13"]), { ...move, to: move.from }, () => undefined, 0)).toBe(true);
});
