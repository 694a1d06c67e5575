import { expect, it } from "vitest";
import { compare } from "./drill-cluster.ts";

const state = (things: Record<string, string>) => new Map(Object.entries(things));

it("a drill says which things are missing, changed or added", () => {
  const backedUp = state({ "secret a": "1", "secret b": "1", "secret c": "1", "backup-key shop/restic": "{}" });
  expect(compare(backedUp, state({ "secret b": "2", "secret c": "1", "setting d": "1" }))).toEqual({
    sound: false,
    things: 5,
    why: "after the restore, backup-key shop/restic is missing, secret a is missing, secret b has changed, setting d was added",
  });
});

it("it names five of many", () => {
  const backedUp = new Map(Array.from("abcdefg", (id) => [`secret ${id}`, "1"]));
  expect(compare(backedUp, new Map()).why).toMatch(/secret e is missing, and so on: 7 objects differ$/);
});

it("a further record of a backup key is no fault", () => {
  expect(compare(new Map(), state({ "backup-key shop/restic": "{}" }))).toEqual({ sound: true, things: 0, why: "" });
});
