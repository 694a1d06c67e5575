/** The log holds the journals of failed trials, and viewers may read the log. */
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import type { Identity, RecordedEntry } from "@aether/core/internal/kernel/event";
import { registry } from "@aether/core/internal/registry";
import { encodeEntry } from "@aether/store/internal/events/entry-codec";
import { searchLog } from "../../monitoring/overview/search.ts";
import { entryFor, listAudit } from "./lists.ts";
import { logHandlers } from "./log-handlers.ts";
import { makePlainWorld } from "@aether/core/internal/kernel/plain-world";

const evidence = [{ title: "journal", text: "password=hunter2" }];
const events = [{ type: "TargetReported", v: 1, id: "0000abcd/a", outcome: "failed", evidence }];
const entry: RecordedEntry = { index: 1, term: 1, kind: "events", at: 1, actor: { name: "a", role: "agent" }, cause: "", events };
const store = {
  world: makePlainWorld(registry),
  applied: 1,
  stats: () => ({ first: 1, historyFirst: 1 }),
  entries: async (from: number) => ({ entries: from === 1 ? [entry] : [], next: 2, first: 1, applied: 1 }),
  auditRange: async () => ({ entries: [{ index: 1, term: 1, kind: 0, data: encodeEntry({ ...entry, request: null }) }] }),
};

async function readFeed(caller: Identity): Promise<string> {
  const res = Object.assign(new PassThrough(), { writeHead: () => undefined, flushHeaders: () => undefined });
  const feed = logHandlers().find(({ route }) => route.path === "/v1/events");
  void feed?.serve({ store } as never, { res, call: { url: new URL("https://member.invalid/v1/events"), caller } } as never);
  return await text(res);
}

it.each([
  ["operator", true],
  ["viewer", false],
] as const)("the %s reads a host's journal in the feed, the history and the raw entries: %s", async (role, reads) => {
  const caller = { name: "eve", role };
  const shown = [await readFeed(caller), JSON.stringify(entryFor(store.world, caller, entry))];
  expect(shown.map((one) => [one.includes("TargetReported"), one.includes("hunter2")])).toEqual([
    [true, reads],
    [true, reads],
  ]);
  expect(await listAudit({ store } as never, {}, caller)).toMatchObject(reads ? { name: "entries" } : { reason: "forbidden" });
});

it("a search neither shows it nor finds words in it", async () => {
  const all = await searchLog(store as never, registry, {});
  const found = await searchLog(store as never, registry, { q: "hunter" });
  expect([all.entries.length, JSON.stringify(all).includes("hunter2"), found.entries]).toEqual([1, false, []]);
});
