import { describe, expect, it } from "vitest";
import type { Membership, Msg } from "@aether/raft/internal/types";
import type { Running, SimNode } from "./node.ts";
import { Process } from "../world/world.ts";
import { type OpenCall, LivenessCheck } from "./liveness-check.ts";

const three: Membership = { voters: [1, 2, 3], outgoing: [], learners: [], learnersNext: [], autoLeave: false };
const hb: Msg = { t: "hb", commit: 0, readPos: 0 };
const manyLooks = 20;
const pollMs = 25;

/** Member 1 in term 5, with a log to entry 9 of which it knows 4 to be committed; member 2 has confirmed 7. */
function member(state: "leader" | "candidate" | "follower") {
  const process = new Process("n1");
  const status = {
    hard: { term: 5, vote: 0, commit: 4 },
    last: { index: 9, term: 5 },
    membership: three,
    role: { state },
    progress: new Map([[2, { state: "replicate", match: 7, next: 10 }]]),
  };
  const running = {
    member: 1,
    driver: { status: () => status },
    storage: { view: { first: () => 3, term: (index: number) => (index <= 9 ? 5 : "beyond") } },
    store: { role: { state, term: 5 } },
  } as unknown as Running;
  const node = { process, running, diskIsBusy: false };
  const liveness = new LivenessCheck();
  let now = 0;
  const polls = (count: number, calls: OpenCall[] = []): void => {
    for (let i = 0; i < count; i++) liveness.poll([node as unknown as SimNode], calls, (now += pollMs));
  };
  const hears = (from: number, term: number, m: Msg): void =>
    liveness.arrives(node as unknown as SimNode, running, { from, to: 1, term, m });
  const leads = (): void => liveness.leads(process);
  const says = (to: number, m: Msg): void => liveness.sends(process, { from: 1, to, term: 5, m });
  return { process, node, status, polls, hears, leads, says };
}

describe("a leader of an older term", () => {
  it("is told so by whoever hears it", () => {
    const { polls, hears, says } = member("follower");
    hears(2, 4, hb);
    says(2, { t: "appResp", index: 0, reject: null });
    polls(manyLooks);
    hears(2, 5, hb);
    polls(manyLooks);
    hears(2, 4, hb);
    polls(manyLooks);
    hears(2, 4, hb);
    expect(() => polls(manyLooks)).toThrow(/member 1 has heard 2 of term 4, and says nothing/);
  });

  it("is told nothing by who is stopped or waits for its disk, nor if it is no member", () => {
    const { node, process, polls, hears } = member("follower");
    hears(9, 4, hb);
    polls(manyLooks);
    hears(2, 4, hb);
    polls(manyLooks);
    hears(2, 4, hb);
    node.diskIsBusy = true;
    polls(manyLooks);
    node.diskIsBusy = false;
    process.paused = true;
    polls(manyLooks);
    process.paused = false;
    expect(() => polls(manyLooks)).toThrow(/says nothing/);
  });
});

describe("what a voter knows to be committed", () => {
  it("is not learned by who leads meanwhile: a leader counts for itself", () => {
    const { polls, hears, leads } = member("follower");
    hears(2, 5, { t: "voteResp", granted: false, commit: { index: 9, term: 5 } });
    leads();
    expect(() => polls(manyLooks)).not.toThrow();
  });

  it("is learned by who asked it, if it is in its log", () => {
    const { status, polls, hears } = member("follower");
    hears(2, 5, { t: "voteResp", granted: false, commit: { index: 12, term: 5 } });
    polls(manyLooks);
    hears(2, 5, { t: "preVoteResp", granted: true, commit: { index: 8, term: 5 } });
    status.hard.commit = 8;
    polls(manyLooks);
    hears(2, 5, { t: "voteResp", granted: true, commit: { index: 9, term: 5 } });
    expect(() => polls(manyLooks)).toThrow(/told by 2 that 9\/5 is committed, and knows of 8/);
  });
});

describe("a follower that is heard", () => {
  const heard: Msg = { t: "hbResp", readPos: 0 };

  it("is asked for what it has not confirmed", () => {
    const { status, polls, hears, says } = member("leader");
    hears(2, 5, heard);
    says(2, { t: "app", prev: status.last, entries: [], commit: 4 });
    polls(manyLooks);
    hears(2, 5, heard);
    says(2, hb);
    polls(manyLooks);
    hears(2, 5, heard);
    expect(() => polls(manyLooks)).toThrow(/hears 2, which has not confirmed 9, and asks nothing/);
  });

  it("is not asked when it confirms all, or is sent a snapshot", () => {
    const { status, polls, hears } = member("leader");
    hears(2, 5, heard);
    status.progress.set(2, { state: "replicate", match: 9, next: 10 });
    expect(() => polls(manyLooks)).not.toThrow();
    for (const lacking of [
      { state: "snapshot", match: 7, next: 8 },
      { state: "probe", match: 0, next: 1 },
    ]) {
      status.progress.set(2, lacking);
      hears(2, 5, heard);
      expect(() => polls(manyLooks)).not.toThrow();
    }
  });
});

describe("who leads no more", () => {
  it("leaves nobody waiting for long", () => {
    const { process, polls } = member("follower");
    const asked = { by: process, since: 0, type: "SetSetting", direct: true };
    polls(100, [asked, { ...asked, direct: false }]);
    polls(100, [{ ...asked, direct: false }]);
    expect(() => polls(1, [asked])).toThrow(/n1 owes SetSetting of 0.000 s an answer/);
  });

  it("owes none when it is dead, and may take its time while it leads", () => {
    const gone = member("follower");
    const leader = member("leader");
    const callOf = (by: Process): OpenCall => ({ by, since: 0, type: "SetSetting", direct: true });
    gone.polls(1);
    gone.process.die();
    expect(() => gone.polls(400, [callOf(gone.process)])).not.toThrow();
    expect(() => leader.polls(400, [callOf(leader.process)])).not.toThrow();
  });
});
