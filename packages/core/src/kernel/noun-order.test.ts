import { expect, it } from "vitest";
import stored from "../../../../fixtures/releases/noun-order.json" with { type: "json" };
import { registry } from "../registry.ts";
import { sortNouns } from "./noun-order.ts";
import type { Noun } from "./noun.ts";

it("keeps the released nouns in the order that backups and digests have", () => {
  expect(registry.nouns.map(({ name }) => name).filter((name) => stored.includes(name))).toEqual(stored);
});

it("puts new nouns behind them, by name", () => {
  const nouns = ["b", "receiver", "a", "cluster"].map((name) => ({ name }) as Noun);
  expect(sortNouns(nouns).map(({ name }) => name)).toEqual(["cluster", "receiver", "a", "b"]);
});
