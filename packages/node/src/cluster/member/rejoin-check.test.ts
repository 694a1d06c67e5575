import { describe, expect, it } from "vitest";
import type { PeerStatus } from "./peer-status.ts";
import { awaitRejoinCheck, evaluateRejoin } from "./rejoin-check.ts";

const peerStatusOf = (member: number, watermarks: PeerStatus["floors"] = {}): PeerStatus => ({
  clusterId: "00112233445566778899aabbccddeeff",
  node: `n${member}`,
  build: "1.0.0",
  member,
  initialised: true,
  term: 5,
  applied: 100,
  last: 100,
  leader: null,
  voters: [1, 2, 3],
  learners: [],
  floors: watermarks,
  checkpoints: [],
  nodes: [],
});
const question = { member: 2, voters: [1, 2, 3], applied: 80, last: { term: 4, index: 80 }, term: 5 };

describe("the rejoin check for a restarted member", () => {
  it("takes one voice fewer than a quorum, of distinct voters", () => {
    expect(evaluateRejoin(question, [])).toEqual({ v: "wait", have: 0, need: 1 });
    expect(evaluateRejoin(question, [peerStatusOf(1)])).toEqual({ v: "enough" });
    expect(evaluateRejoin({ ...question, applied: 100, voters: [1, 2, 3, 4, 5] }, [peerStatusOf(1), peerStatusOf(1)])).toEqual({
      v: "wait",
      have: 1,
      need: 2,
    });
    expect(evaluateRejoin(question, [peerStatusOf(9)])).toEqual({ v: "wait", have: 0, need: 1 });
  });

  it("believes whoever has applied more about who votes by now", () => {
    const replaced = { ...peerStatusOf(7), voters: [2, 7, 8], applied: 500 };
    expect(evaluateRejoin(question, [replaced])).toEqual({ v: "enough" });
    expect(evaluateRejoin(question, [{ ...replaced, applied: 80 }])).toEqual({ v: "wait", have: 0, need: 1 });
  });

  it("lets a single member start alone", () => {
    expect(evaluateRejoin({ ...question, voters: [2] }, [])).toEqual({ v: "enough" });
  });

  it("finds an older copy of the disk as soon as anybody knows better", () => {
    const verdict = evaluateRejoin(question, [peerStatusOf(1), peerStatusOf(3, { "2": { term: 5, index: 81 } })]);
    expect(verdict).toEqual({
      v: "regressed",
      detail: "n3 knows better: its log ends at 80, but it acknowledged entries up to 81",
    });
    expect(evaluateRejoin({ ...question, term: 4 }, [peerStatusOf(1, { "2": { term: 5, index: 10 } })]).v).toBe("regressed");
  });

  it("does not mistake a member that is behind for one that lost something", () => {
    expect(evaluateRejoin(question, [peerStatusOf(1, { "2": { term: 5, index: 80 }, "3": { term: 9, index: 999 } })])).toEqual({
      v: "enough",
    });
  });

  it("wants a learner to hear at least one voter", () => {
    const learner = { member: 7, voters: [1, 2, 3], applied: 0, last: { term: 0, index: 0 }, term: 0 };
    expect(evaluateRejoin(learner, []).v).toBe("wait");
    expect(evaluateRejoin(learner, [peerStatusOf(1)]).v).toBe("enough");
  });
});

describe("the rejoin check", () => {
  const nodes = [1, 2, 3, 4].map((member) => ({
    name: `n${member}`,
    member,
    address: member === 3 ? null : `10.0.0.${member}:7400`,
    duty: "control",
    joined: true,
    left: member === 1,
  }));
  const newer = { voters: [1, 2, 3, 4], nodes };

  it("asks where others say that somebody is whom this disk does not know, until they are heard together", async () => {
    const asked: (readonly string[])[] = [];
    const rounds = [
      [{ ...peerStatusOf(3), ...newer }],
      [],
      [
        { ...peerStatusOf(3), ...newer },
        { ...peerStatusOf(4), ...newer },
      ],
    ];
    const refused = await awaitRejoinCheck({
      question,
      ask: (named) => {
        asked.push(named);
        return Promise.resolve(rounds.shift() ?? []);
      },
      pause: () => Promise.resolve(),
      ended: () => rounds.length === 0,
      onWaiting: () => undefined,
    });
    expect({ refused, asked }).toEqual({
      refused: null,
      asked: [[], ["10.0.0.2:7400", "10.0.0.4:7400"], ["10.0.0.2:7400", "10.0.0.4:7400"]],
    });
  });

  it("goes by nobody who has applied less than this disk", async () => {
    const asked: (readonly string[])[] = [];
    await awaitRejoinCheck({
      question: { ...question, applied: 100, voters: [1, 2, 3, 4] },
      ask: (named) => {
        asked.push(named);
        return Promise.resolve([{ ...peerStatusOf(3), ...newer }]);
      },
      pause: () => Promise.resolve(),
      ended: () => asked.length === 2,
      onWaiting: () => undefined,
    });
    expect(asked).toEqual([[], []]);
  });
});
