import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { ClusterRecovered } from "@aether/core/internal/cluster/cluster/events";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { memberOf, operator, readyCluster, type RulesBench } from "@aether/core/internal/testing/rules-bench";
import { consolidate } from "@aether/store/internal/git/consolidate";
import { cutHistory } from "@aether/store/internal/git/shallow";
import type { Answer, EventStore } from "@aether/store/internal/types";
import { afterAll, describe, expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { BackupController, settlingMs, type CommitWriter } from "./controller.ts";
import { holds, settleLine } from "./copies.ts";
import { mirror, type MirrorSource } from "./mirror.ts";
import { RepositoryHome } from "./repository-home.ts";
import { commitOn } from "./testing/commit-on.ts";

const root = mkdtempSync(join(tmpdir(), "aether-backups-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));
let made = 0;
const clusterId = "ab".repeat(16);
const formerClusterId = "ef".repeat(16);
/** A recorded commit that no member has. */
const lost = { commit: "ab".repeat(20), clusterIds: [clusterId] };

interface Member {
  readonly name: string;
  home: RepositoryHome;
  controller: BackupController;
  answers: boolean;
  /** Called before a listing that was made is given. */
  listed: () => Promise<void>;
  /** What the next backup fails with. */
  fault: (Error & { code?: string }) | null;
}

/** Three members over one world, in virtual time; backups are real commits of a counter. */
class Fleet {
  readonly bench: RulesBench = readyCluster(3);
  readonly members: Member[];
  readonly lines: string[] = [];
  readonly forced: boolean[] = [];
  leader = 1;
  term = 1;
  now = 0;
  dirty = true;
  /** Whether entries change what is wanted. */
  changesDesiredState = true;
  /** What members see of the world while they have not caught up. */
  behind: RulesBench["world"] | null = null;
  onPause: () => void = () => undefined;
  private readonly listeners = new Set<(changed: ReadonlySet<string>) => void>();
  private readonly enabled: boolean;

  constructor(enabled = true) {
    this.enabled = enabled;
    this.members = [1, 2, 3].map((id) => this.member(id));
  }

  private member(id: number): Member {
    const home = new RepositoryHome(join(root, `${++made}`, "backup.git"));
    const member = { name: `n${id}`, home, answers: true, listed: () => Promise.resolve(), fault: null } as unknown as Member;
    member.controller = this.controllerOf(member, id);
    return member;
  }

  controllerOf(member: Member, id: number): BackupController {
    const { bench } = this;
    const behind = (): RulesBench["world"] | null => this.behind;
    const store = {
      get world() {
        return behind() ?? bench.world;
      },
      membership: { voters: [1, 2, 3], outgoing: [], learners: [] },
      onApplied: (f: (changed: ReadonlySet<string>) => void) => {
        this.listeners.add(f);
        return () => this.listeners.delete(f);
      },
    };
    Object.defineProperty(store, "applied", { get: () => bench.world.index });
    Object.defineProperty(store, "role", {
      get: () => ({ state: this.leader === id ? "leader" : "follower", leader: this.leader, term: this.term }),
    });
    return new BackupController({
      cluster: { id: clusterId, name: "home" },
      settings: { enabled: this.enabled, intervalMs: 3_600_000, debounceMs: 30_000 },
      store: store as unknown as EventStore,
      home: member.home,
      openWriter: () => Promise.resolve(this.writer(member)),
      caughtUp: () => Promise.resolve(this.behind === null),
      thingsIn: () => Promise.resolve(9),
      peers: () =>
        this.members.flatMap((other, at) =>
          other === member ? [] : [{ node: other.name, member: at + 1, source: sourceOf(other) }],
        ),
      submit: (command) => Promise.resolve(this.submit(command, memberOf(member.name))),
      onRecorded: () => undefined,
      stopTidying: () => Promise.resolve(),
      log: makeLog(
        (line) => this.lines.push(line),
        () => new Date(0),
      ),
      now: () => this.now,
      wallClock: () => this.now,
      // Whoever waits lets the others go on.
      pause: async (ms) => {
        this.now += ms;
        await this.followers();
        this.onPause();
      },
    });
  }

  private writer(member: Member): CommitWriter {
    const isDirty = (): boolean => this.dirty;
    return {
      get dirty() {
        return isDirty();
      },
      backup: async (cause, { force = false } = {}) => {
        if (member.fault !== null) throw member.fault;
        this.forced.push(force);
        if (!this.dirty && !force) return null;
        this.dirty = false;
        const { index } = this.bench.world;
        const commit = await commitOn(member.home, `${cause} ${index}`, undefined, Math.floor(this.now / 1_000));
        return { commit, index, at: 0, tookMs: 5, bytes: 100, things: 9, changed: 1, wanted: commit };
      },
      takeChanged: () => this.changesDesiredState,
      close: () => undefined,
    };
  }

  submit(command: Command, actor: Identity): Answer {
    const done = this.bench.try(command, actor);
    if ("rejected" in done) return { ok: false, rejection: done, leader: this.leader };
    const { index } = this.bench.world;
    const changed = new Set(done.events.map(({ id }) => `backup/${id}`));
    if (changed.size > 0) for (const listener of this.listeners) listener(changed);
    return { ok: true, index, version: 1, changed: changed.size > 0, replayed: false };
  }

  set(value: number): void {
    this.bench.try({ type: "SetSetting", id: "app/x", value });
    this.dirty = true;
    for (const listener of this.listeners) listener(new Set(["setting/app/x"]));
  }

  get row() {
    return backupsOf(this.bench.world);
  }

  async followers(): Promise<void> {
    for (const [at, member] of this.members.entries())
      if (at + 1 !== this.leader && member.answers) await member.controller.poll();
  }

  /** So many looks of everybody, 200 ms apart. */
  async pass(ms: number): Promise<void> {
    for (const until = this.now + ms; this.now < until; this.now += 200) {
      for (const member of this.members) if (member.answers) await member.controller.poll();
    }
  }

  heads(): Promise<(string | null)[]> {
    return Promise.all(this.members.map(({ home }) => home.head()));
  }
}

const sourceOf = (member: Member): MirrorSource => ({
  listing: async () => {
    if (!member.answers) throw new Error(`${member.name} does not answer`);
    const listing = await member.home.listing(member.controller.writes);
    await member.listed();
    return listing;
  },
  read: async function* (name) {
    yield await readFile(join(member.home.dir, "objects/pack", name));
  },
});

const trigger = (fleet: Fleet): number => {
  fleet.submit({ type: "RequestBackup", id: "home", cause: "asked for" }, operator);
  return fleet.bench.world.index;
};

describe("the leader", () => {
  it("backs up what changed once it is quiet, and records who holds it", async () => {
    const fleet = new Fleet();
    await fleet.pass(29_000);
    expect(fleet.row.last).toBeNull();
    await fleet.pass(3_000);
    const { commit } = fleet.row.last!;
    expect(fleet.row).toMatchObject({ open: null, failed: null, last: { things: 9, changed: 1, note: "" } });
    expect(fleet.row.last?.holders.length).toBeGreaterThanOrEqual(2);
    await fleet.pass(6_000);
    expect(await fleet.heads()).toEqual([commit, commit, commit]);
  });

  it("does not wait for entries that change nothing wanted", async () => {
    const fleet = new Fleet();
    fleet.changesDesiredState = false;
    for (let at = 0; at < 32; at += 1) {
      fleet.set(at);
      await fleet.pass(1_000);
    }
    expect(fleet.row.last).not.toBeNull();
  });

  it("lets changes come together, but not for ever", async () => {
    const fleet = new Fleet();
    await fleet.pass(32_000);
    const first = fleet.row.last?.commit;
    for (let at = 0; at < 280; at += 10) {
      fleet.set(at);
      await fleet.pass(10_000);
      expect(fleet.row.last?.commit).toBe(first);
    }
    for (let at = 0; at < 40; at += 10) {
      fleet.set(at);
      await fleet.pass(10_000);
    }
    expect(fleet.row.last?.commit).not.toBe(first);
    expect(fleet.row.last?.upTo).toBeLessThan(fleet.bench.world.index);
  });

  it.each([
    ["changes go on", 360, true],
    ["nothing changes", 3_720, false],
  ])("keeps its deadline though it is another one each minute, while %s", async (_name, seconds, isWritten) => {
    const fleet = new Fleet();
    await fleet.pass(40_000);
    const first = fleet.row.last;
    fleet.now = Math.max(fleet.now, first?.at ?? 0);
    for (let at = 0; at < seconds; at += 10) {
      if (at % 60 === 0) {
        fleet.leader = (fleet.leader % 3) + 1;
        fleet.term = fleet.term + 1;
      }
      if (isWritten) fleet.set(at);
      await fleet.pass(600);
      fleet.now += 9_400;
    }
    expect(fleet.row.last?.commit).not.toBe(first?.commit);
  });

  it("writes nothing while nothing is wanted, and every hour all the same", async () => {
    const fleet = new Fleet();
    await fleet.pass(40_000);
    const { index } = fleet.bench.world;
    const first = fleet.row.last?.commit;
    await fleet.pass(3_000_000);
    expect(fleet.bench.world.index).toBe(index);
    await fleet.pass(700_000);
    expect(fleet.row.last?.commit).not.toBe(first);
    expect(fleet.forced).toEqual([false, true]);
  });

  it("does what it is asked for at once, also when it does nothing by itself, and says when there was nothing to do", async () => {
    const fleet = new Fleet(false);
    await fleet.pass(60_000);
    expect(fleet.row.last).toBeNull();
    const asked = trigger(fleet);
    await fleet.pass(200);
    expect(fleet.row).toMatchObject({ open: null, last: { upTo: asked, bytes: 100 } });
    const { commit } = fleet.row.last!;
    const again = trigger(fleet);
    await fleet.pass(200);
    expect(fleet.row.last).toMatchObject({ commit, upTo: again, bytes: 0, changed: 0, things: 9 });
  });

  it("records what few hold after a while, and who does", async () => {
    const fleet = new Fleet(false);
    for (const member of fleet.members.slice(1)) member.answers = false;
    trigger(fleet);
    const began = fleet.now;
    await fleet.pass(200);
    expect(fleet.now - began).toBeGreaterThanOrEqual(10_000);
    expect(fleet.row.last?.holders).toEqual(["n1"]);
  });

  it("does not count those that answer and have an older one", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    for (const member of fleet.members.slice(1)) member.controller.stopped = true;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(200);
    expect(fleet.row.last?.holders).toEqual(["n1"]);
  });

  it("says why it cannot, once, and goes on trying by itself", async () => {
    const fleet = new Fleet();
    const [n1] = fleet.members;
    n1!.fault = Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    trigger(fleet);
    await fleet.pass(200);
    expect(fleet.row).toMatchObject({ open: null, last: null, failed: { why: "no space left on device" } });
    expect(fleet.row.failed?.hint).toContain(n1!.home.dir);
    const { index } = fleet.bench.world;
    await fleet.pass(600_000);
    // each try is a request and its answer; their pauses double up to five minutes
    expect((fleet.bench.world.index - index) / 2).toBeLessThanOrEqual(8);
    expect((fleet.bench.world.index - index) / 2).toBeGreaterThanOrEqual(5);
    const asked = fleet.bench.entries.flat().filter(({ type }) => type === "BackupRequested");
    expect(new Set(asked.slice(1).map(({ cause }) => cause))).toEqual(new Set(["again after a failure"]));
    n1!.fault = null;
    const last = trigger(fleet);
    await fleet.pass(200);
    expect(fleet.row).toMatchObject({ failed: null, last: { upTo: last } });
  });

  it("waits while a restore is being staged", async () => {
    const fleet = new Fleet(false);
    const source = { commit: null, index: 3, at: 4 };
    fleet.bench.try({ type: "BeginRestore", id: "r1", source, things: 1, parts: 1 }, operator);
    fleet.now = fleet.bench.world.index * 1_000;
    trigger(fleet);
    await fleet.pass(2_000);
    expect(fleet.row).toMatchObject({ last: null });
    fleet.bench.try({ type: "DropRestore", id: "r1" }, operator);
    await fleet.pass(200);
    expect(fleet.row.last).not.toBeNull();
  });
});

describe("a member that does not lead", () => {
  it("whose repository is damaged has it anew from the leader, and keeps what was there", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    const n3 = fleet.members[2]!;
    const packs = join(n3.home.dir, "objects/pack");
    for (const name of readdirSync(packs)) writeFileSync(join(packs, name), "torn");
    n3.home = new RepositoryHome(n3.home.dir);
    n3.controller = fleet.controllerOf(n3, 3);
    await fleet.pass(2_000);
    expect(await n3.home.head()).toBe(fleet.row.last!.commit);
    expect(readdirSync(join(n3.home.dir, ".."))).toEqual(["backup.git", "backup.git.aside-damaged-1"]);
  });

  it("is not taken back by what it began to fetch before somebody brought it up to what is there now", async () => {
    const fleet = new Fleet(false);
    const [n1, , n3] = fleet.members as [Member, Member, Member];
    trigger(fleet);
    await fleet.pass(10_000);
    let goOn: () => void = () => undefined;
    const held = new Promise<void>((resolve) => (goOn = resolve));
    const isListed = new Promise<void>((resolve) => {
      n1.listed = () => {
        resolve();
        return held;
      };
    });
    for (let count = 1; count <= 3; count++) await commitOn(n1.home, `more ${count}`);
    trigger(fleet);
    const following = n3.controller.poll();
    await isListed;
    n1.listed = () => Promise.resolve();
    const newest = await commitOn(n1.home, "newest");
    const asked = n3.home.exclusive(async () => mirror(n3.home, sourceOf(n1), await n1.home.listing(true)));
    // the one that fetches by the older listing goes on last where nothing holds them apart
    await Promise.race([asked, new Promise((resume) => setTimeout(resume, 50))]);
    goOn();
    await Promise.all([following, asked]);
    expect(await n3.home.head()).toBe(newest);
    expect(readdirSync(join(n3.home.dir, ".."))).toEqual(["backup.git"]);
  });

  it("says once why it cannot follow, and follows when it can", async () => {
    const fleet = new Fleet(false);
    const n3 = fleet.members[2]!;
    rmSync(join(n3.home.dir, ".."), { recursive: true, force: true });
    writeFileSync(join(n3.home.dir, ".."), "a file where the folder should be");
    trigger(fleet);
    await fleet.pass(30_000);
    expect(fleet.lines.filter((line) => line.includes("backup-mirror ")).length).toBe(1);
    expect(fleet.row.last?.holders).toEqual(["n1", "n2"]);
    rmSync(join(n3.home.dir, ".."));
    await fleet.pass(70_000);
    expect(await n3.home.head()).toBe(fleet.row.last!.commit);
  });
});

it.for(["follows", "leads"])("a member that has missed more backups than are kept %s in the others' history", async (role) => {
  const fleet = new Fleet(false);
  const keep = 2;
  const absent = fleet.members[2]!;
  const backUp = async (): Promise<string> => {
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(10_000);
    return fleet.row.last!.commit;
  };
  const lastSeen = await backUp();
  absent.answers = false;
  const leaders = await fleet.members[0]!.home.repository();
  for (let missed = 0; missed <= keep; missed++) await backUp();
  await cutHistory(leaders, keep);
  await consolidate(leaders);
  const newestMissed = await backUp();

  absent.answers = true;
  if (role === "leads") {
    fleet.members[0]!.answers = false;
    fleet.leader = 3;
  }
  const next = await backUp();
  expect(fleet.row.last?.note).toBe("");
  expect(await absent.home.head()).toBe(next);
  expect((await (await absent.home.repository()).commit(next)).parents).toEqual([newestMissed]);
  expect(await new RepositoryHome(`${absent.home.dir}.aside-behind-1`).head()).toBe(lastSeen);
});

describe("a new leader", () => {
  it("goes on in the line, and does what the last one was asked for and did not record", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    const { commit } = fleet.row.last!;
    const asked = trigger(fleet);
    fleet.members[0]!.answers = false;
    fleet.leader = 2;
    fleet.dirty = true;
    await fleet.pass(1_000);
    expect(fleet.row).toMatchObject({ open: null, last: { upTo: asked, note: "", holders: ["n2", "n3"] } });
    const repository = await fleet.members[1]!.home.repository();
    expect((await repository.commit(fleet.row.last!.commit)).parents).toEqual([commit]);
    fleet.members[0]!.answers = true;
    await fleet.pass(6_000);
    expect(new Set(await fleet.heads())).toEqual(new Set([fleet.row.last!.commit]));
  });

  it("records what the last one had written, and others hold, as it is", async () => {
    const fleet = new Fleet(false);
    fleet.onPause = () => (fleet.leader = 2);
    const asked = trigger(fleet);
    await fleet.members[0]!.controller.poll();
    const written = await fleet.members[0]!.home.head();
    expect(fleet.row).toMatchObject({ open: { index: asked }, last: null });
    fleet.members[0]!.answers = false;
    await fleet.pass(1_000);
    expect(fleet.row).toMatchObject({ open: null, last: { commit: written, bytes: 0, things: 9, holders: ["n2", "n3"] } });
  });

  it("that does not know yet what was recorded last writes nothing before it does", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    fleet.members[1]!.answers = false;
    fleet.dirty = true;
    const seen = readyCluster(3).world;
    for (const events of fleet.bench.entries.slice(seen.index)) seen.apply(events, { actor: operator });
    trigger(fleet);
    await fleet.pass(10_000);
    const { commit } = fleet.row.last!;
    fleet.leader = 2;
    fleet.term = 2;
    fleet.dirty = true;
    fleet.behind = seen;
    fleet.members[1]!.answers = true;
    trigger(fleet);
    await fleet.members[1]!.controller.poll();
    fleet.behind = null;
    await fleet.pass(10_000);
    const repository = await fleet.members[1]!.home.repository();
    expect((await repository.commit(fleet.row.last!.commit)).parents).toEqual([commit]);
  });

  it("which led before, and did not notice that another one has since, goes on from what that one recorded", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    const n1 = fleet.members[0]!;
    n1.answers = false;
    fleet.leader = 2;
    fleet.term = 2;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(10_000);
    const { commit } = fleet.row.last!;
    n1.answers = true;
    fleet.leader = 1;
    fleet.term = 3;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(10_000);
    const repository = await n1.home.repository();
    expect((await repository.commit(fleet.row.last!.commit)).parents).toEqual([commit]);
  });

  it("that was behind does not take the others back before it has what they have", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    fleet.members[1]!.answers = false;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(10_000);
    const { commit } = fleet.row.last!;
    expect(await fleet.members[2]!.home.head()).toBe(commit);
    fleet.members[1]!.answers = true;
    fleet.leader = 2;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.members[2]!.controller.poll();
    await fleet.pass(10_000);
    const repository = await fleet.members[1]!.home.repository();
    expect((await repository.commit(fleet.row.last!.commit)).parents).toEqual([commit]);
  });

  it("that was behind finds what was recorded also below a newer commit, which the last one did not record", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    fleet.members[1]!.answers = false;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(10_000);
    const { commit } = fleet.row.last!;
    fleet.dirty = true;
    fleet.onPause = () => (fleet.leader = 2);
    trigger(fleet);
    await fleet.members[0]!.controller.poll();
    expect(fleet.row.last?.commit).toBe(commit);
    expect(await fleet.heads()).not.toContain(commit);
    fleet.members[1]!.answers = true;
    fleet.dirty = true;
    await fleet.pass(10_000);
    expect(fleet.row).toMatchObject({ open: null, last: { note: "" } });
    for (const { home } of fleet.members) expect(await holds(home, commit)).toBe(true);
  });

  it("keeps nothing of another history in which it has looked for what was recorded", async () => {
    const fleet = new Fleet(false);
    const { home } = fleet.members[0]!;
    const own = await commitOn(home, "own");
    const before = await home.listing(false);
    await commitOn(fleet.members[1]!.home, "foreign");
    const peers = [{ node: "n2", member: 2, source: sourceOf(fleet.members[1]!) }];
    expect(await settleLine(home, lost, peers, true)).toContain(`the history continues from ${own.slice(0, 12)}`);
    expect(await home.listing(false)).toEqual(before);
  });

  it.each([0, 1])("with %i commits goes on from a longer history, if no member has what was recorded", async (commits) => {
    const fleet = new Fleet(false);
    const { home } = fleet.members[0]!;
    const ahead = fleet.members[1]!;
    const source = sourceOf(ahead);
    await commitOn(ahead.home, "older");
    if (commits === 1) await mirror(home, source, await source.listing());
    const newer = await commitOn(ahead.home, "newer", clusterId);
    const note = await settleLine(home, lost, [{ node: "n2", member: 2, source }], true);
    expect(note).toContain(`the history continues from ${newer.slice(0, 12)}`);
  });

  it.each([
    [0, 2, 4],
    [0, 4, 2],
    [2, 3, 4],
    [4, 2, 3],
  ])("takes the longest of histories with %i, %i and %i commits that have diverged", async (...lengths) => {
    const { members } = new Fleet(false);
    for (const [place, { home, name }] of members.entries())
      for (let count = 0; count < lengths[place]!; count++) await commitOn(home, `${name} ${count}`, clusterId);
    const longest = await members[lengths.indexOf(4)]!.home.head();
    const peers = [1, 2].map((place) => ({ node: members[place]!.name, member: place + 1, source: sourceOf(members[place]!) }));
    await settleLine(members[0]!.home, lost, peers, true);
    expect(await members[0]!.home.head()).toBe(longest);
  });

  it("whose disk is empty asks again if a member's listing lacks its head, and keeps nothing of that listing", async () => {
    const fleet = new Fleet(false);
    const { home } = fleet.members[0]!;
    const ahead = fleet.members[1]!;
    await commitOn(ahead.home, "older");
    const { files } = await ahead.home.listing(false);
    await commitOn(ahead.home, "newer", clusterId);
    const whole = sourceOf(ahead);
    const source = { ...whole, listing: async () => ({ ...(await whole.listing()), files }) };
    expect(await settleLine(home, lost, [{ node: "n2", member: 2, source }], true)).toBeNull();
    expect(await home.listing(false)).toMatchObject({ head: null, files: [] });
  });

  it.each([0, 1])("with %i commits asks again if a member's listing lacks what was recorded below its head", async (commits) => {
    const fleet = new Fleet(false);
    const { home } = fleet.members[0]!;
    const ahead = fleet.members[1]!;
    const whole = sourceOf(ahead);
    const listPacks = async () => (await whole.listing()).files;
    await commitOn(ahead.home, "older");
    if (commits === 1) await mirror(home, whole, await whole.listing());
    const older = await listPacks();
    const recorded = { commit: await commitOn(ahead.home, "recorded"), clusterIds: [clusterId] };
    const missing = (await listPacks()).filter(({ name }) => !older.some((file) => file.name === name));
    await commitOn(ahead.home, "not recorded", clusterId);
    const files = (await listPacks()).filter(({ name }) => !missing.some((file) => file.name === name));
    const incomplete = { ...whole, listing: async () => ({ ...(await whole.listing()), files }) };
    expect(await settleLine(home, recorded, [{ node: "n2", member: 2, source: incomplete }], true)).toBeNull();
    expect(await settleLine(home, recorded, [{ node: "n2", member: 2, source: whole }], true)).toBe("");
    expect(await holds(home, recorded.commit)).toBe(true);
  });

  it.each([
    ["at once from a history that was cut off", true],
    ["in the end from a history that has a gap", false],
  ])("whose disk is empty goes on %s", async (_, isCutOff) => {
    const fleet = new Fleet(false);
    const ahead = fleet.members[1]!;
    await commitOn(ahead.home, "dropped");
    const { files } = await ahead.home.listing(false);
    const newer = await commitOn(ahead.home, "newer", clusterId);
    if (isCutOff) writeFileSync(join(ahead.home.dir, "shallow"), `${newer}\n`);
    for (const { name } of files) await ahead.home.packs.remove(name);
    const peers = [{ node: "n2", member: 2, source: sourceOf(ahead) }];
    const isPatient = isCutOff;
    const note = await settleLine(fleet.members[0]!.home, lost, peers, isPatient);
    expect(note).toContain(`the history continues from ${newer.slice(0, 12)}`);
  });

  it.each([
    ["its own cluster's", clusterId, "the history continues from"],
    ["a former cluster's", formerClusterId, "the history continues from"],
    ["another cluster's", "cd".repeat(16), "a new history begins"],
    ["no cluster's", undefined, "a new history begins"],
  ])("whose disk is empty finds only %s history, without what was recorded", async (_, ofCluster, note) => {
    const fleet = new Fleet(false);
    const recovery = { from: "n1", oldClusterId: formerClusterId, clusterId, member: 4, upTo: 1, chain: "a".repeat(64) };
    fleet.bench.world.apply([ClusterRecovered.of("home", recovery)], { actor: operator });
    trigger(fleet);
    await fleet.pass(10_000);
    for (const [place, member] of fleet.members.entries()) {
      rmSync(member.home.dir, { recursive: true });
      member.home = new RepositoryHome(member.home.dir);
      member.controller = fleet.controllerOf(member, place + 1);
    }
    await commitOn(fleet.members[1]!.home, "found", ofCluster);
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(10_000);
    expect(fleet.row.last?.note).toContain(note);
  });

  it("whose disk is empty has what was recorded from another member before it writes", async () => {
    const fleet = new Fleet(false);
    trigger(fleet);
    await fleet.pass(10_000);
    const { commit } = fleet.row.last!;
    rmSync(fleet.members[1]!.home.dir, { recursive: true });
    fleet.members[1]!.home = new RepositoryHome(fleet.members[1]!.home.dir);
    fleet.members[1]!.controller = fleet.controllerOf(fleet.members[1]!, 2);
    fleet.leader = 2;
    trigger(fleet);
    fleet.dirty = true;
    await fleet.pass(1_000);
    const repository = await fleet.members[1]!.home.repository();
    expect((await repository.commit(fleet.row.last!.commit)).parents).toEqual([commit]);
  });

  it("waits a while for a member that may have what was recorded, then goes on from what it has and says so", async () => {
    const fleet = new Fleet(false);
    fleet.members[2]!.answers = false;
    fleet.members[1]!.answers = false;
    trigger(fleet);
    await fleet.pass(400);
    const { commit } = fleet.row.last!;
    fleet.members[0]!.answers = false;
    for (const member of fleet.members.slice(1)) member.answers = true;
    fleet.leader = 2;
    fleet.dirty = true;
    trigger(fleet);
    await fleet.pass(settlingMs / 2);
    expect(fleet.row.open).not.toBeNull();
    await fleet.pass(settlingMs);
    expect(fleet.row.last?.note).toContain(`nobody that answers has commit ${commit.slice(0, 12)}`);
    expect(fleet.row.last?.note).toContain("a new history begins");
  });
});

it.each([
  ["the leader", [0], true],
  ["a follower", [2], true],
  ["every member", [0, 1, 2], false],
])("backups go on without a restart after the repository of %s was moved away", async (_who, places, keepsHistory) => {
  const fleet = new Fleet(false);
  trigger(fleet);
  await fleet.pass(10_000);
  const before = fleet.row.last!.commit;
  for (const place of places) rmSync(fleet.members[place]!.home.dir, { recursive: true });
  fleet.set(1);
  trigger(fleet);
  await fleet.pass(2_000);
  const { commit } = fleet.row.last!;
  expect(await fleet.heads()).toEqual([commit, commit, commit]);
  const repository = await fleet.members[0]!.home.repository();
  expect((await repository.commit(commit)).parents).toEqual(keepsHistory ? [before] : []);
});
