import { expect, it } from "vitest";
import { unlimited } from "../testing/cases/lone.ts";
import type { Change, Membership } from "../types.ts";
import { changeSimply, emptyMembership, enterJoint, leaveJoint } from "./confchange.ts";
import { Tracker } from "./tracker.ts";

const ops: Record<string, Change["op"]> = { "+": "addVoter", "~": "addLearner", "-": "remove" };
/** As in the scenarios: + adds a voter, ~ a learner, and - removes. */
const changes = (text: string): Change[] => text.split(" ").map((word) => ({ op: ops[word[0]!]!, id: Number(word.slice(1)) }));
const before: Membership = { ...emptyMembership, voters: [1, 2, 3], learners: [4] };

it.each([
  ["+5", [1, 2, 3, 5], [4]],
  ["+4", [1, 2, 3, 4], []],
  ["~3", [1, 2], [3, 4]],
  ["-3", [1, 2], [4]],
  ["-4 ~5 ~6", [1, 2, 3], [5, 6]],
  ["+5 +5", [1, 2, 3, 5], [4]],
  ["+5 +6 -6", [1, 2, 3, 5], [4]],
  ["+1 ~4 -7", [1, 2, 3], [4]],
  ["~2 +2 -1 +1", [1, 2, 3], [4]],
  ["+0 ~0 -0", [1, 2, 3], [4]],
])("the simple change %s leaves the voters %j and the learners %j", (text, voters, learners) => {
  expect(changeSimply(before, changes(text))).toEqual({ ...emptyMembership, voters, learners });
});

it.each([
  ["+4 +5 -1", [2, 3, 4, 5], [], []],
  ["~1 ~1 ~5", [2, 3], [4, 5], [1]],
  ["~1 +1", [1, 2, 3], [4], []],
  ["~1 -1", [2, 3], [4], []],
  ["-1 ~1", [2, 3], [4], [1]],
  ["+5 ~5", [1, 2, 3], [4, 5], []],
])("the joint change %s keeps the old voters until it is left", (text, voters, learners, learnersNext) => {
  const joint = enterJoint(before, true, changes(text)) as Membership;
  expect(joint).toEqual({ voters, outgoing: [1, 2, 3], learners, learnersNext, autoLeave: true });
  expect(leaveJoint(joint)).toEqual({ ...emptyMembership, voters, learners: [...learnersNext, ...learners] });
});

const joint: Membership = { ...before, outgoing: [1, 2] };
const lone: Membership = { ...emptyMembership, voters: [1] };
it.each([
  ["more than one voter changes", changeSimply(before, changes("+4 +5"))],
  ["more than one voter changes", changeSimply(before, changes("+5 -1"))],
  ["more than one voter changes", changeSimply(before, changes("~1 ~2"))],
  ["no voter would be left", changeSimply(lone, changes("-1"))],
  ["no voter would be left", changeSimply(lone, changes("~1"))],
  ["no voter would be left", enterJoint(lone, false, changes("~1"))],
  ["a simple change while a joint one", changeSimply(joint, changes("~5"))],
  ["under way already", enterJoint(joint, false, changes("~5"))],
  ["without voters cannot become joint", enterJoint(emptyMembership, false, changes("+1"))],
  ["no joint change is under way", leaveJoint(before)],
])("a change is refused: %s", (reason, changed) => {
  expect(changed).toHaveProperty("reason", expect.stringContaining(reason));
});

it("a new member is probed at the end of the log; a promoted or demoted one keeps its progress", () => {
  const tracker = new Tracker(unlimited);
  tracker.switchTo(before, 0);
  tracker.switchTo({ ...emptyMembership, voters: [1, 4, 5], learners: [2] }, 7);
  expect(tracker.peers).toMatchObject([
    { id: 1, next: 1, learner: false },
    { id: 2, next: 1, learner: true },
    { id: 4, next: 1, learner: false },
    { id: 5, next: 7, match: 0, state: "probe", learner: false },
  ]);
});
