/** `aether diff --from`, over a real store. */
import { join } from "node:path";
import { compareWorlds } from "@aether/core/internal/monitoring/changes/compare";
import { forReaders, hiddenValue } from "@aether/core/internal/delivery/release/changed-keys";
import { registry } from "@aether/core/internal/registry";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { OneMember } from "@aether/store/internal/events/testing/one-member";
import { arranged, ok, set } from "@aether/store/internal/events/testing/restoring";
import { readTurns } from "@aether/store/internal/turns";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { Past } from "../history/past.ts";
import { answerChanges } from "./answer-changes.ts";
import { WhySite } from "./testing/why-site.ts";

describe("the changes between two times", () => {
  let member: OneMember;
  let past: Past;
  const between = (from: number, to?: number) =>
    answerChanges(
      { store: member.store, registry, past },
      { from, ...(to !== undefined && { to }) },
      { role: "operator" },
      () => true,
    );
  const setAt = async (at: number, key: string, value: number): Promise<number> => {
    member.now = at;
    return ok(await member.ask(set(key, value))).index;
  };

  beforeEach(async () => {
    member = await arranged();
    const dir = join(member.dir, "past");
    past = new Past({
      store: member.store,
      registry,
      dir,
      clusterId: "c1",
      keepEntries: () => 2,
      log: { warn: () => undefined },
    });
  });
  afterEach(async () => {
    await past.stop();
    await member.end();
  });

  it("have the values at both ends and the last author, and nothing that was changed back", async () => {
    await setAt(10_000, "limit", 1);
    await setAt(10_000, "same", 1);
    await setAt(20_000, "same", 2);
    await setAt(21_000, "same", 1);
    const index = await setAt(22_000, "limit", 2);
    await setAt(40_000, "limit", 3);
    const keys = [{ key: "value", before: "1", after: "2" }];
    const changes = [{ noun: "setting", id: "limit", action: "change", keys, last: { index } }];
    expect(await between(15_000, 30_000)).toMatchObject({ to: { index }, isCompacted: false, count: 1, changes });
    expect(await between(30_000, 15_000)).toMatchObject({ reason: "invalid" });
  });

  it("up to now need no replay of the present, and leave out what is written meanwhile", async () => {
    const first = await setAt(10_000, "limit", 1);
    const index = await setAt(20_000, "limit", 2);
    const worldAt = past.worldAt.bind(past);
    const replays = vi.spyOn(past, "worldAt").mockImplementation(async (...request) => {
      await setAt(30_000, "limit", 3);
      return worldAt(...request);
    });
    expect(await between(15_000)).toMatchObject({ to: { index }, changes: [{ keys: [{ before: "1", after: "2" }] }] });
    expect(replays.mock.calls.map(([replayed]) => replayed)).toEqual([first]);
  });

  it("say so if the range begins in the compacted part of the log, and are refused if it ends there", async () => {
    expect(await between(0)).toMatchObject({ isCompacted: false });
    await setAt(10_000, "limit", 1);
    const base = await setAt(20_000, "limit", 2);
    await past.keepUp();
    await setAt(30_000, "limit", 3);
    await member.compact(base);
    const changes = [{ keys: [{ before: "2", after: "3" }] }];
    expect(await between(5_000)).toMatchObject({ from: { index: base }, isCompacted: true, changes });
    expect(await between(5_000, 15_000)).toMatchObject({ reason: "compacted" });
  });
});

it("a list of files or headers is not shown either", () => {
  const after = '[{ path = "/etc/a.conf", content = "password hunter2" }]';
  expect(forReaders({ key: "spec.files", before: "[]", after })).toMatchObject({ after: hiddenValue });
});

it("two worlds differ by the keys of files, and by no value of a secret or a variable", async () => {
  const before = new WhySite();
  const after = new WhySite();
  for (const site of [before, after]) {
    site.setSecret("token");
    await site.deploy(serviceText(1));
    await site.run("cron", { constraints: { ...specOf().constraints, nodes: ["a1"] } });
  }
  after.setSecret("token");
  await after.deploy(serviceText(4711));
  await after.order("StopWorkload", "cron");
  await after.pass(60_000);
  const differences = await readTurns.run(compareWorlds(registry.nouns, before.world, after.world, { role: "operator" }));
  const lines = differences.map(
    ({ action, noun, name, keys }) => `${action} ${noun} ${name}: ${keys.map(({ key }) => key).join()}`,
  );
  expect(lines.toSorted()).toEqual([
    "add deployment shop/web.2: state",
    "change app-service shop/web: release,environment.RELEASE",
    "change secret token: revision",
    "change workload cron: state,nodes",
  ]);
  expect(JSON.stringify(differences)).not.toMatch(/4711|SSSS/);
});
