import { expect, it } from "vitest";
import { leaseMs, lostMs } from "@aether/core/internal/cluster/agent-protocol/times";
import type { Contact } from "../../ports.ts";
import { AgentTrialEvaluator, isMissedDeadline, keepLateAnswers, type AgentVerdict } from "./trial-evaluator.ts";

const release = "0.7.0+bbbbbbbbbbbb";
const began = 1_000_000;

/** `contactAt` gets the time since the last heartbeat of the old agent; null is no answer. */
function trial(
  needsLease: boolean,
  contactAt: (ms: number) => Partial<Contact> | null,
  runs = release,
): AgentVerdict & { ms: number } {
  const before = { heardAt: began, hasReported: true, needsLease };
  const evaluator = new AgentTrialEvaluator(release, before);
  for (let ms = 2_000; ; ms += 100) {
    const said = contactAt(ms);
    const contact = { heardAt: 0, hasReported: false, needsLease, ...said };
    const verdict = evaluator.evaluate(said && { release: runs, contact, fault: "nothing listens there" }, began + ms);
    if (verdict.kind !== "open" || ms >= 60_000) return { ...verdict, ms };
  }
}

/** A heartbeat every 5 s, confirmed a second later. */
const beating = (ms: number) => (ms < 3_000 ? {} : { heardAt: began + 2_000 + 5_000 * Math.floor((ms - 3_000) / 5_000) });

it("an agent passes right after a heartbeat that it has sent well after its report", () => {
  expect(trial(true, (ms) => ({ ...beating(ms), hasReported: true }))).toEqual({ kind: "passed", ms: 8_000 });
});

it("heartbeats without a recorded report are not enough", () => {
  expect(trial(true, beating).kind).toBe("open");
});

it("one that is not heard fails with time left for the old one: before the lease ends, or else before the node is lost", () => {
  expect(trial(true, () => ({}))).toMatchObject({ kind: "failed", why: expect.stringContaining("nothing listens there") });
  expect(trial(true, () => null).ms).toBeLessThan(leaseMs - 4_000);
  expect(trial(false, () => null).ms).toBeGreaterThan(leaseMs);
  expect(trial(false, () => null).ms).toBeLessThan(lostMs - 9_000);
  expect(trial(false, () => ({ needsLease: true })).ms).toBeLessThan(leaseMs - 4_000);
});

it("one that stops answering hangs", () => {
  expect(trial(false, (ms) => (ms <= 4_000 ? beating(ms) : null))).toMatchObject({ kind: "failed", ms: 9_100 });
});

it("another release than the ordered one fails", () => {
  expect(trial(false, beating, "0.6.0")).toMatchObject({ kind: "failed", why: "it calls itself 0.6.0" });
});

it("silence and a hang count as missed deadlines, and another release does not", () => {
  const verdicts = [trial(true, () => null), trial(false, (ms) => (ms <= 4_000 ? {} : null)), trial(false, beating, "0.6.0")];
  expect(verdicts.map((verdict) => "why" in verdict && isMissedDeadline(verdict.why))).toEqual([true, true, false]);
});

it("a busy agent's late answer counts at the next poll, and only once", async () => {
  const questions: ((status: string) => void)[] = [];
  const ask = keepLateAnswers(() => new Promise<string>((answer) => questions.push(answer)), 1);
  expect(await ask()).toBeNull();
  questions[0]?.("heard");
  expect([await ask(), await ask(), questions.length]).toEqual(["heard", null, 2]);
});
