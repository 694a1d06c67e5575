import { AgentExpected } from "@aether/core/internal/cluster/agent/events";
import { registry } from "@aether/core/internal/registry";
import { blueprintText } from "@aether/core/internal/sources/testing/apply-bench";
import { serviceVolumeText, StakesBench } from "@aether/core/internal/sources/testing/stakes-bench";
import { VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { describe, expect, it } from "vitest";
import { searchLog, type LogSource, type SearchQuery } from "./search.ts";
import { MemoryLog } from "./testing/memory-log.ts";

const set = (id: string, value: unknown) => ({ type: "SettingChanged", v: 1, id, value, description: "" });

it("an entry brings the names of its volumes along", async () => {
  const bench = new StakesBench();
  bench.run({ "shop.toml": blueprintText("shop", serviceVolumeText(), "db") });
  const entry = { index: 1, at: 0, actor: memberOf("n1"), cause: "", events: [VolumeUsed.of("db.0.data", {}), set("db", 1)] };
  const store = {
    world: bench.world,
    applied: 1,
    stats: () => ({ first: 1 }),
    entries: async () => ({ entries: [entry], next: 2 }),
  };
  const { entries } = await searchLog(store as unknown as LogSource, registry, {});
  expect(entries[0]?.names).toEqual({ "db.0.data": "shop/db.0.data" });
});

describe("a search in the log", () => {
  const log = new MemoryLog();
  log.write([set("greeting", 'Grüße aus "Köln"')]);
  log.write(
    Array.from({ length: 30 }, (_, at) => AgentExpected.of(`box${at}`, {})),
    memberOf("n1"),
  );
  log.write([set("large", "x".repeat(5_000))]);
  for (let at = 4; at <= 20_000; at++) log.write([set("count", at)]);
  const search = (query: SearchQuery) => searchLog(log, registry, query);
  const indexes = async (query: SearchQuery) => (await search({ before: 6, ...query })).entries.map(({ index }) => index);

  it("finds words in any letter case and composition, things, nouns, actors and times", async () => {
    expect(await indexes({ q: ' "ko\u0308ln" GRÜßE ops ' })).toEqual([1]);
    expect(await indexes({ q: "grüße bonn" })).toEqual([]);
    expect(await indexes({ for: "setting/large,agent/box7" })).toEqual([3, 2]);
    expect(await indexes({ for: "setting/*e,agent/*7*7" })).toEqual([3]);
    expect(await search({ after: 19_998 })).toMatchObject({ entries: [{ index: 20_000 }, { index: 19_999 }], next: null });
    expect(await indexes({ noun: "agent" })).toEqual([2]);
    expect(await indexes({ actor: "member:n1" })).toEqual([2]);
    expect(await indexes({ since: 2_000, until: 4_000 })).toEqual([4, 3, 2]);
  });

  it("shows the events that match, ten at most, and only the name of a large one", async () => {
    expect((await search({ before: 6, q: "box29" })).entries).toMatchObject([{ events: [{ id: "box29" }], omitted: 0 }]);
    const [large, many] = (await search({ before: 4 })).entries;
    expect([large?.events, many?.events.length, many?.omitted]).toEqual([
      [{ type: "SettingChanged", v: 1, id: "large" }],
      10,
      20,
    ]);
  });

  it("reads a bounded part, and its pages go on without a gap to the first entry that is held", async () => {
    log.reads = 0;
    const page = await search({ q: "köln" });
    expect([page.entries, log.reads < 410]).toEqual([[], true]);
    expect(await search({ q: "köln", before: page.next ?? 0 })).toMatchObject({ entries: [{ index: 1 }], next: null });
    expect(await search({ limit: 2 })).toMatchObject({ entries: [{ index: 20_000 }, { index: 19_999 }], next: 19_999 });
    log.first = 19_999;
    expect(await search({})).toMatchObject({ entries: { length: 2 }, first: 19_999, next: null });
  });
});
