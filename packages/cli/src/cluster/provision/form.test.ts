import { succeed } from "effect/Effect";
import { expect, it, vi } from "vitest";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { awaitLeader, type Peers } from "./form.ts";
import type { Bootstrap } from "./steps.ts";

/** n1 leads from its third answer on. Resolves with how often the provider was asked meanwhile. */
async function countProviderCalls(silent: string | null): Promise<number> {
  const all = ["n1", "n2", "n3"].map((name, at) => {
    let answers = 0;
    const call = async () => {
      if (name === silent) throw new Failure(exit.notReady, "no answer", "");
      return { node: name, member: at + 1, term: 1, voters: [1, 2, 3], leader: ++answers < 3 ? null : { member: 1 } };
    };
    return { name, api: { call } };
  });
  const list = vi.fn<() => unknown>(() => succeed([]));
  const bootstrap = {
    plan: { name: "home" },
    steps: { inform: () => undefined },
    provider: { compute: { list } },
    waitMs: 60_000,
  };
  await awaitLeader(bootstrap as unknown as Bootstrap, { all } as unknown as Peers);
  return list.mock.calls.length;
}

it("asks the provider during the first election only while a daemon is silent", async () => {
  expect([await countProviderCalls(null), await countProviderCalls("n3")]).toEqual([0, 2]);
});
