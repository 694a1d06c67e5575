import type { CommandType } from "@aether/core/internal/kernel/command";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { byName } from "@aether/core/internal/kernel/world";
import { expect, it, onTestFinished } from "vitest";
import { eventLoop } from "../timing.ts";
import type { Answer } from "../types.ts";
import { boxNoun, filled, type Box } from "./testing/box-noun.ts";
import { OneMember } from "./testing/one-member.ts";

const sum = { type: "SumBox", id: "sum" };

/** A leader on which `SumBox` adds up five readings of box "a". Each takes a second of its clock, and so a turn. */
async function startLeader() {
  let nowMs = 0;
  const turns: (() => void)[] = [];
  const failures: string[] = [];
  const rule: CommandType = {
    type: sum.type,
    roles: ["operator"],
    parse: (input) => input as never,
    decide: () => expect.unreachable(),
    *decideInSteps(world, { id }) {
      let total = 0;
      for (let reading = 0; reading < 5; reading++) {
        nowMs += 1_000;
        yield;
        total += world.get<Box>(byName("box"), "a")!.row.content;
      }
      return { events: [filled(id, total)], answer: total };
    },
  };
  const member = await OneMember.start({
    registry: makeRegistry([{ ...boxNoun, commands: [...boxNoun.commands, rule] } as Noun]),
    timing: { ...eventLoop, now: () => nowMs, immediate: (turn) => void turns.push(turn) },
    onFailed: (command) => failures.push(command),
  });
  onTestFinished(() => member.end());
  member.lead();
  const runTurns = (): number => {
    let count = 0;
    for (; turns.length > 0; count++) turns.shift()?.();
    return count;
  };
  return { member, runTurns, failures };
}

it("a long decision takes several turns, reads one state while entries commit, and later commands follow it in order", async () => {
  const { member, runTurns } = await startLeader();
  const earlier = member.ask({ type: "FillBox", id: "a", content: 1 });
  const long = member.ask(sum, "r1");
  const later = [
    member.ask({ type: "AddToBox", id: "a", amount: 10 }),
    member.ask({ type: "AddToBox", id: "sum", amount: 1 }),
    member.ask(sum, "r1"),
  ];
  expect(await earlier).toMatchObject({ ok: true, index: 2 });
  expect(member.store.stats().inFlight).toBe(4);
  expect(runTurns()).toBe(5);
  expect(await Promise.all([long, ...later])).toMatchObject([
    { index: 3, answer: 5 },
    { index: 4, answer: { content: 11 } },
    { index: 5, answer: { content: 6 } },
    { index: 3, answer: 5 },
  ]);
});

it("a client's flood of long decisions lets the cluster's own commands go first, and other clients in turn", async () => {
  const { member, runTurns } = await startLeader();
  const fill = { type: "FillBox", id: "a", content: 1 };
  await member.ask(fill);
  const flood = [member.ask(sum), member.ask(sum), member.ask(sum), member.ask(sum)];
  const ofOther = member.ask({ ...fill, id: "b" }, null, { name: "otto", role: "operator" });
  const ofAgent = ["c", "d"].map((id) => member.ask({ ...fill, id }, null, { name: "n1", role: "agent" }));
  runTurns();
  const indexesOf = async (asked: Promise<Answer>[]) => (await Promise.all(asked)).map((answer) => answer.ok && answer.index);
  expect(await indexesOf(ofAgent)).toEqual([4, 5]);
  expect(await indexesOf([ofOther])).toEqual([7]);
  expect(await indexesOf(flood)).toEqual([3, 6, 8, 9]);
});

it("a leader that is deposed in the middle writes nothing, also if it leads again, and tells all who wait", async () => {
  const { member, runTurns } = await startLeader();
  await member.ask({ type: "FillBox", id: "a", content: 1 });
  const asked = [member.ask(sum), member.ask({ type: "AddToBox", id: "a", amount: 1 })];
  member.follow();
  member.lead();
  const last = member.log.last();
  runTurns();
  expect(await Promise.all(asked)).toMatchObject([
    { rejection: { reason: "no_leader" } },
    { rejection: { reason: "no_leader" } },
  ]);
  expect(member.log.last()).toEqual(last);
});

it("a rule that throws in a later turn fails only its own command", async () => {
  const { member, runTurns, failures } = await startLeader();
  const asked = [member.ask(sum), member.ask({ type: "FillBox", id: "a", content: 1 })];
  runTurns();
  expect(await Promise.all(asked)).toMatchObject([{ rejection: { reason: "conflict" } }, { ok: true }]);
  expect(failures).toEqual(["SumBox"]);
});
