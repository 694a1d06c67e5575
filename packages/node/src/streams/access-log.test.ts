import { accesses } from "@aether/core/access/state";
import { opened } from "@aether/core/access/testing/samples";
import { reject } from "@aether/core/kernel/command";
import { RulesBench } from "@aether/core/testing/rules-bench";
import { expect, it, vi } from "vitest";
import { AccessLog, type AccessLogParts } from "./access-log.ts";

function logOf(bench: RulesBench, member: number, voters: number[], hasQuorum = true): AccessLog {
  const settle: AccessLogParts["gateway"]["settle"] = async ({ command, actor }) => {
    if (!hasQuorum) return { ok: false, rejection: reject("no_leader", "nobody leads"), leader: 0 };
    bench.try(command, actor);
    return { ok: true } as never;
  };
  const membership = { voters, outgoing: [], learners: [] } as never;
  return new AccessLog({ node: `n${member}`, member, store: { world: bench.world, membership }, gateway: { settle } });
}

it("runs nothing that it could not record", async () => {
  const serve = vi.fn<() => Promise<number>>(async () => 0);
  expect(await logOf(new RulesBench(), 1, [1], false).around("web", opened, serve)).toMatchObject({ reason: "no_leader" });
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
