import { describe, expect, it } from "vitest";
import { StageRestorePart } from "@aether/core/internal/cluster/restoration/commands";
import { restorationNouns } from "@aether/core/internal/cluster/restoration/restoration";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { reject, type Reason } from "@aether/core/internal/kernel/command";
import { ReadFailed } from "@aether/raft/internal/errors";
import type { Role } from "@aether/raft/internal/types";
import type { Answer, EventStore, Submission } from "@aether/store/internal/types";
import { windows } from "./caller-turns.ts";
import { makeGateway, type LeaderLink } from "./gateway.ts";
import { submitCommand } from "./operations.ts";

const done: Answer = { ok: true, index: 9, version: 2, changed: true, replayed: false };
const refused = (reason: Reason): Answer => ({ ok: false, rejection: reject(reason, reason, ""), leader: 0 });
const submission = (id: string | null): Submission => ({
  command: { type: "SetSetting", id: "a", value: 1 },
  actor: { name: "ops", role: "operator" },
  request: id === null ? null : { client: "operator:ops", id },
});

/** A store and a leader that answer from scripts, and record what they were asked. */
const arrange = (role: Role, here: Answer[], there: Answer[] = []) => {
  const asked: { where: string; submitted: Submission }[] = [];
  const store = {
    role,
    submit: (submitted: Submission, f: (a: Answer) => void) => {
      asked.push({ where: "here", submitted });
      f(here.shift() ?? done);
    },
    barrier: () => Promise.reject(new ReadFailed("deadline")),
  } as unknown as EventStore;
  const link: LeaderLink = {
    submit: (leader, submitted, f) => {
      asked.push({ where: `member ${leader}`, submitted });
      f(there.shift() ?? done);
    },
  };
  return { asked, gateway: makeGateway({ store, link, now: () => performance.now(), random: () => 0 }) };
};
const follower: Role = { state: "follower", term: 3, leader: 2 };
const leader: Role = { state: "leader", term: 3, leader: 1 };

describe("the gateway", () => {
  it("decides here on the leader, and asks the leader from a follower", async () => {
    const a = arrange(leader, []);
    expect(await a.gateway.settle(submission(null), 1000)).toEqual(done);
    expect(a.asked.map((x) => x.where)).toEqual(["here"]);
    const b = arrange(follower, []);
    expect(await b.gateway.settle(submission(null), 1000)).toEqual(done);
    expect(b.asked.map((x) => x.where)).toEqual(["member 2"]);
    expect(b.asked[0]?.submitted.actor).toEqual({ name: "ops", role: "operator" });
  });

  it("carries a write with a request id over a leader change, with the same id", async () => {
    const t = arrange(follower, [], [refused("ambiguous"), refused("no_leader"), done]);
    expect(await t.gateway.settle(submission("k1"), 2000)).toEqual(done);
    expect(t.asked.map((x) => x.submitted.request?.id)).toEqual(["k1", "k1", "k1"]);
  });

  it("never says `not taken` of a write whose earlier try may have been done", async () => {
    const t = arrange(follower, [], [refused("ambiguous"), ...Array<Answer>(20).fill(refused("no_leader"))]);
    expect(await t.gateway.settle(submission("k1"), 100)).toMatchObject({ rejection: { reason: "ambiguous" } });
  });

  it("does not repeat a write of unknown fate that nothing makes safe to repeat", async () => {
    const t = arrange(follower, [], [refused("ambiguous")]);
    const answer = await t.gateway.settle(submission(null), 2000);
    expect(answer).toMatchObject({ ok: false, rejection: { reason: "ambiguous" } });
    expect(t.asked).toHaveLength(1);
  });

  it("carries a part of a restore over a leader change without a request id, unless its caller gave a key", async () => {
    const part = StageRestorePart.unparsed("r1/1", { things: [{ noun: "setting", id: "a", version: 1, absent: true }] });
    const requestsWith = async (requestKey: string | null) => {
      const { gateway, asked } = arrange(follower, [], [refused("ambiguous"), done]);
      const deps = { node: "n1", store: {} as EventStore, gateway, registry: makeRegistry(restorationNouns([])) };
      const caller = { name: "ops", role: "operator" } as const;
      expect(await submitCommand(deps, { caller, requestKey, ifMatch: null }, part)).toMatchObject({ index: 9 });
      return asked.map(({ submitted }) => submitted.request?.id ?? null);
    };
    expect(await requestsWith(null)).toEqual([null, null]);
    expect(await requestsWith("k1")).toEqual(["k1", "k1"]);
  });

  it("does not repeat what was refused for good", async () => {
    const t = arrange(leader, [refused("stale")]);
    expect(await t.gateway.settle(submission("k"), 2000)).toMatchObject({ rejection: { reason: "stale" } });
    expect(t.asked).toHaveLength(1);
  });

  it("answers `deadline` naming the obstacle when no leader comes in time", async () => {
    const t = arrange({ state: "follower", term: 3, leader: 0 }, []);
    const started = performance.now();
    const answer = await t.gateway.settle(submission("k"), 150);
    expect(performance.now() - started).toBeLessThan(1000);
    expect(answer).toMatchObject({ ok: false, rejection: { reason: "deadline" } });
    expect(answer.ok ? "" : answer.rejection.message).toContain("no leader");
  });

  it("answers `ambiguous` when the leader never answers", async () => {
    const t = arrange(follower, []);
    const silent = makeGateway({
      store: { role: follower } as EventStore,
      link: { submit: () => undefined },
      now: () => performance.now(),
      random: () => 0,
    });
    expect(await silent.settle(submission(null), 50)).toMatchObject({ rejection: { reason: "ambiguous" } });
    expect(t.asked).toHaveLength(0);
  });

  it("waits beyond the deadline for a decision that may take long", async () => {
    const link: LeaderLink = { submit: (_leader, _submitted, answer) => void setTimeout(answer, 50, done) };
    const slow = makeGateway({ store: { role: follower } as EventStore, link, now: () => performance.now(), random: () => 0 });
    expect(await slow.settle(submission("k1"), 1, 60_000)).toEqual(done);
  });

  it("never submits a command whose deadline has passed while it waited for its turn", async () => {
    const { eachClient } = windows.forwarding;
    const unanswered: ((answer: Answer) => void)[] = [];
    const link: LeaderLink = { submit: (_leader, _submission, answer) => void unanswered.push(answer) };
    const gateway = makeGateway({ store: { role: follower } as EventStore, link, now: () => 0, random: () => 0 });
    const burst = Array.from({ length: eachClient }, () => gateway.settle(submission(null), 60_000));
    expect(await gateway.settle(submission(null), 5)).toMatchObject({ rejection: { reason: "deadline" } });
    for (const answer of unanswered) answer(done);
    await Promise.all(burst);
    await new Promise((resume) => setImmediate(resume));
    expect(unanswered).toHaveLength(eachClient);
  });

  it("turns an unconfirmed read into a typed rejection", async () => {
    expect(await arrange(leader, []).gateway.barrier(10)).toMatchObject({ rejected: true, reason: "deadline" });
  });
});
