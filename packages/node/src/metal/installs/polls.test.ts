import { pollMs } from "@aether/core/internal/metal/install-protocol/calls";
import { subjectId } from "@aether/core/internal/identity/signature/subject";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { reject } from "@aether/core/internal/kernel/command";
import { ReinstallMachine } from "@aether/core/internal/metal/machine/commands";
import { slotsSetting } from "@aether/core/internal/metal/machine/limits";
import { MachineBench, type Box } from "@aether/core/internal/metal/machine/testing/machine-bench";
import { registry } from "@aether/core/internal/registry";
import { SetSetting } from "@aether/core/internal/cluster/setting/commands";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { OrderPolls } from "./polls.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function member() {
  const bench = new MachineBench();
  const answers: Record<string, string> = {};
  const issued: string[] = [];
  let told = 0;
  let tell = (_changed: ReadonlySet<string>, _index: number): void => undefined;
  const store = { world: bench.world, applied: 0, onApplied: (f: typeof tell) => ((tell = f), () => undefined) };
  const timers = {
    ...systemClock,
    now: () => Date.now(),
    after: (ms: number, f: () => void) => clearTimeout.bind(null, setTimeout(f, ms)),
  };
  const polls = new OrderPolls({ store, timers, clock: { now: () => bench.now } });
  const ask = (box: Box, after?: string) =>
    polls.next({ id: box.name, key: box.key, after, isOpen: () => true }, async () => {
      issued.push(box.name);
      return box.takeToken() === "ok" ? box.token : reject("too_many", "");
    });
  /** Leaves a poll waiting for the order after the present one. */
  const park = async (box: Box): Promise<void> => {
    const present = await ask(box);
    void ask(box, "tag" in present ? present.tag : "").then(
      (next) => (answers[box.name] = "order" in next ? next.order : next.reason),
    );
  };
  const apply = async (): Promise<void> => {
    tell(new Set(bench.log.slice(told).map(({ event }) => `${registry.nounOf(event.type)?.name}/${event.id}`)), 0);
    told = bench.log.length;
    await vi.advanceTimersByTimeAsync(0);
  };
  return { bench, answers, issued, ask, park, apply };
}

it("an installer that waits for the old agent to fall silent hears of that at once", async () => {
  const { bench, answers, park, apply } = member();
  const box = bench.box().activate();
  box.ask(ReinstallMachine);
  box.report();
  box.bootImage();
  await apply();
  await park(box);
  box.contact("suspected");
  await apply();
  expect(answers).toEqual({ [box.name]: "inspect" });
});

it("an order to install brings the signers, the system's signatures and the cluster's time", async () => {
  const { bench, ask } = member();
  const key = makeKey("ada");
  const subject = { namespace: "aether-system", digest: `sha256:${"a".repeat(64)}` } as const;
  const policy = { signers: [key.signer], threshold: 1 };
  bench.do({ type: "SetSigners", id: "current", policy });
  bench.do({ type: "AddSignature", id: subjectId(subject), subject, signature: key.endorse(subject) });
  const box = bench.box();
  box.bootImage();
  expect(await ask(box)).toMatchObject({ order: "install", trust: { policy, endorsements: [{ subject }], now: bench.now } });
});

it("a free slot wakes one poll, the oldest; the others end with their time, or with their boot", async () => {
  const { bench, answers, issued, park, apply } = member();
  const boxes = [3, 2, 1].map((n) => bench.box(n));
  bench.do(SetSetting.of(slotsSetting, { value: 0 }));
  for (const box of boxes) box.bootImage();
  await apply();
  for (const box of boxes) await park(box);
  bench.do(SetSetting.of(slotsSetting, { value: 1 }));
  await apply();
  expect([answers, issued]).toEqual([{ "m-000003": "install" }, ["m-000003"]]);
  boxes[2]?.bootImage();
  await apply();
  await vi.advanceTimersByTimeAsync(pollMs);
  expect(answers).toEqual({ "m-000003": "install", "m-000002": "wait", "m-000001": "unauthenticated" });
});
