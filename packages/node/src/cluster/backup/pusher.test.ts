import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import type { Pushed } from "@aether/store/internal/git/remote";
import type { EventStore } from "@aether/store/internal/types";
import { describe, expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { Pusher, pushFault } from "./pusher.ts";

const commit = (digit: string): string => digit.repeat(40);
const remote = "/mnt/backup.git";

/** A leader whose remote answers what it is told to, in virtual time. */
class Desk {
  readonly bench = readyCluster(3);
  readonly asked: boolean[] = [];
  readonly before: unknown[] = [];
  answer: Pushed = { ok: false, kind: "unreachable", why: "no answer" };
  leads = true;
  now = 0;
  readonly pusher: Pusher;

  constructor(to: string | null = remote) {
    const role = (): object => ({ state: this.leads ? "leader" : "follower", leader: 1 });
    const store = Object.defineProperty({ world: this.bench.world }, "role", { get: role });
    this.pusher = new Pusher({
      cluster: { name: "home" },
      remote: to,
      dir: "/data/backup.git",
      store: store as unknown as EventStore,
      push: ({ force = false, before }) => {
        this.asked.push(force);
        this.before.push(before);
        return Promise.resolve(this.answer);
      },
      submit: (command) => {
        this.bench.try(command, memberOf("n1"));
        return Promise.resolve({ ok: true, index: 1, version: 1, changed: true, replayed: false });
      },
      log: makeLog(
        () => undefined,
        () => new Date(0),
      ),
      now: () => this.now,
    });
  }

  record(digit: string): void {
    const { index } = this.bench.world;
    const facts = { tookMs: 1, bytes: 1, things: 1, changed: 1, holders: [], note: "" };
    this.bench.try({ type: "RecordBackup", id: "home", commit: commit(digit), upTo: index, ...facts }, memberOf("n1"));
  }

  taken(digit: string, as = digit): void {
    this.answer = { ok: true, pushed: commit(digit), as: commit(as), objects: 3, bytes: 99 };
  }

  async pass(ms: number): Promise<void> {
    for (const until = this.now + ms; this.now < until; this.now += 200) await this.pusher.poll();
  }

  get row() {
    return backupsOf(this.bench.world);
  }
}

describe("a push", () => {
  it("follows each backup, once, and never overwrites by itself", async () => {
    const desk = new Desk();
    await desk.pass(1_000);
    expect(desk.asked).toEqual([]);
    desk.record("a");
    desk.taken("a");
    await desk.pass(60_000);
    expect(desk.row.pushed).toMatchObject({ commit: commit("a"), remote });
    desk.record("b");
    desk.taken("b");
    await desk.pass(60_000);
    expect(desk.row.pushed).toMatchObject({ commit: commit("b") });
    expect(desk.asked).toEqual([false, false]);
  });

  it("waits out no pause once a person's push has succeeded", async () => {
    const desk = new Desk();
    desk.record("a");
    await desk.pass(1_000);
    desk.taken("a", "c");
    await desk.pusher.push(false, true);
    desk.record("b");
    desk.taken("b", "d");
    await desk.pass(200);
    expect(desk.row.pushed).toMatchObject({ commit: commit("b") });
  });

  it("that is not taken is told once for each reason, and tried again with pauses that grow", async () => {
    const desk = new Desk();
    desk.record("a");
    const told = () => desk.bench.entries.flat().filter(({ type }) => type === "BackupPushFailed").length;
    await desk.pass(3_600_000);
    expect(desk.row.pushFailed).toMatchObject({ why: "no answer", hint: "it is tried again by itself" });
    // 5, 10, … 320 s, then every ten minutes
    expect(desk.asked.length).toBeGreaterThanOrEqual(10);
    expect(desk.asked.length).toBeLessThanOrEqual(14);
    desk.answer = { ok: false, kind: "diverged", why: "it has commits that are not ours" };
    await desk.pass(3_600_000);
    expect(desk.row.pushFailed).toMatchObject({ diverged: true, hint: expect.stringContaining("--force") });
    expect(told()).toBe(2);
    desk.taken("a");
    await desk.pass(600_000);
    expect(desk.row).toMatchObject({ pushFailed: null, pushed: { commit: commit("a") } });
    expect(new Set(desk.asked)).toEqual(new Set([false]));
  });

  it("is the leader's: a new one goes on, and nobody pushes where there is no remote", async () => {
    const desk = new Desk();
    desk.record("a");
    desk.leads = false;
    await desk.pass(60_000);
    expect(desk.asked).toEqual([]);
    desk.leads = true;
    desk.taken("a");
    await desk.pass(1_000);
    expect(desk.asked).toHaveLength(1);
    const none = new Desk(null);
    none.record("a");
    await none.pass(60_000);
    expect(none.asked).toEqual([]);
  });

  it("is forced only by a person, at once, from any member", async () => {
    const desk = new Desk();
    desk.record("a");
    desk.leads = false;
    desk.taken("a");
    expect(await desk.pusher.push(true)).toMatchObject({ ok: true });
    expect(desk.asked).toEqual([true]);
    expect(desk.row.pushed).toMatchObject({ commit: commit("a") });
  });

  it("remembers under which name a commit is there, once all members can", async () => {
    const desk = new Desk();
    desk.record("a");
    desk.taken("a", "e");
    await desk.pass(1_000);
    expect(desk.row.pushed).toMatchObject({ commit: commit("a"), as: commit("e") });
    desk.record("b");
    await desk.pass(1_000);
    expect(desk.before).toEqual([null, { commit: commit("a"), as: commit("e") }]);
  });

  it("that this node's own disk stops is told as that", async () => {
    const desk = new Desk();
    desk.record("a");
    const cause = Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
    desk.answer = { ok: false, kind: "here", why: cause.message, cause };
    await desk.pass(1_000);
    expect(desk.row.pushFailed).toMatchObject({
      why: expect.stringMatching(/^this node could not prepare it: ENOSPC/),
      hint: expect.stringContaining("free some space where /data/backup.git lies"),
    });
  });

  it("that Bitbucket Cloud refuses names the user that it wants", () => {
    const refused = { ok: false, kind: "refused", why: "it does not take the token (401)" } as const;
    expect(pushFault(refused, "backup.git", "https://bitbucket.org/a/b.git").hint).toContain("x-token-auth");
    expect(pushFault(refused, "backup.git", "https://git.example/a/b.git").hint).not.toContain("x-token-auth");
  });

  it("keeps the end of a long reason", async () => {
    const desk = new Desk();
    desk.record("a");
    desk.answer = {
      ok: false,
      kind: "refused",
      why: `https://git.example/a.git refuses it: ${"noise ".repeat(400)}closed until monday`,
    };
    await desk.pass(1_000);
    expect(desk.row.pushFailed?.why).toMatch(/^https:\/\/git\.example\/a\.git refuses it: noise .* … .*closed until monday$/);
    expect(desk.row.pushFailed?.why.length).toBe(1_000);
  });

  it("that is asked for after a newer backup does not settle for the one under way", async () => {
    const desk = new Desk();
    desk.record("a");
    desk.taken("a");
    const older = desk.pusher.push(false);
    desk.record("b");
    desk.taken("b");
    expect(await Promise.all([older, desk.pusher.push(false)])).toMatchObject([{ pushed: commit("a") }, { pushed: commit("b") }]);
  });

  it("is one at a time: whoever asks meanwhile hears how it went", async () => {
    const desk = new Desk();
    desk.record("a");
    desk.taken("a");
    const both = await Promise.all([desk.pusher.push(false), desk.pusher.push(false), desk.pusher.push(true)]);
    expect(both).toMatchObject([{ ok: true }, { ok: true }, { ok: true }]);
    expect(desk.asked).toEqual([false, true]);
  });
});
