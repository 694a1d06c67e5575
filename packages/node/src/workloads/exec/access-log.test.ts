import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { accesses } from "@aether/core/internal/workloads/exec/state";
import { opened } from "@aether/core/internal/workloads/exec/testing/samples";
import { reject } from "@aether/core/internal/kernel/command";
import { readyCluster, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished, vi } from "vitest";
import { AccessLog, type AccessLogParts } from "./access-log.ts";

function logOf(bench: RulesBench, member: number, voters: number[], hasQuorum = true, more = {}): AccessLog {
  const settle: AccessLogParts["gateway"]["settle"] = async ({ command, actor }) => {
    if (!hasQuorum) return { ok: false, rejection: reject("no_leader", "nobody leads"), leader: 0 };
    bench.try(command, actor);
    return { ok: true } as never;
  };
  const membership = { voters, outgoing: [], learners: [] } as never;
  return new AccessLog({ node: `n${member}`, member, store: { world: bench.world, membership }, gateway: { settle }, ...more });
}

it("runs nothing that it could not record", async () => {
  const serve = vi.fn<() => Promise<number>>(async () => 0);
  expect(await logOf(new RulesBench(), 1, [1], false).around("web", opened, serve)).toMatchObject({ reason: "no_leader" });
  expect(serve).not.toHaveBeenCalled();
});

it("records what it has served without a leader once there is one, also after a restart, and serves nothing off the record", async () => {
  const bench = readyCluster(1);
  const dataDir = mkdtempSync(join(tmpdir(), "accesses-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const alone = logOf(bench, 1, [1], false, { dataDir });
  expect(await alone.aroundLate("web", opened, async () => 3)).toBeNull();
  await alone.recordLate();
  await logOf(bench, 1, [1], true, { dataDir }).recordLate();
  expect(bench.entries.slice(-2).flat()).toMatchObject([
    { type: "AccessOpened", by: "admin", openedAt: expect.any(Number) },
    { type: "AccessClosed", code: 3 },
  ]);
  expect(readdirSync(join(dataDir, "accesses"))).toEqual([]);

  rmSync(join(dataDir, "accesses"), { recursive: true });
  writeFileSync(join(dataDir, "accesses"), "");
  const serve = vi.fn<() => Promise<number>>(async () => 0);
  expect(await alone.aroundLate("web", opened, serve)).toMatchObject({ reason: "not_ready" });
  expect(serve).not.toHaveBeenCalled();
});

it.each([
  ["has restarted", 1, [1, 2]],
  ["was removed", 2, [2]],
])("closes a session once its member %s", (_what, member, voters) => {
  const bench = new RulesBench();
  const serving = logOf(bench, 1, [1, 2]);
  void serving.around("web", opened, () => new Promise(() => undefined));
  for (const log of [serving, logOf(bench, 2, [1, 2])]) log.sweep();
  expect(bench.world.count(accesses)).toBe(1);
  logOf(bench, member, voters).sweep();
  expect(bench.entries.at(-1)).toMatchObject([{ type: "AccessClosed", by: "admin", code: null }]);
});
