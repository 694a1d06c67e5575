import { expect, it } from "vitest";
import { askMembers, type AskMember } from "./ask-members.ts";
import type { Reply } from "./questions.ts";

const question = { names: ["a1", "a2"], topic: "bid", withinMs: 250 };
const member =
  (...replies: Reply[]): AskMember =>
  () =>
    Promise.resolve(replies);
const silent: AskMember = () => new Promise(() => {});

it("a question closes when all agents have answered, although a member is silent", async () => {
  expect(await askMembers(question, member({ name: "a1" }), [silent, member({ name: "a2" })])).toEqual([
    { name: "a1" },
    { name: "a2" },
  ]);
});

it("of replies from members' memory the youngest counts", async () => {
  const others = [5, 70].map((ageMs) => member({ name: "a1", ageMs }));
  expect(await askMembers({ ...question, names: ["a1"] }, member({ name: "a1", ageMs: 900 }), others)).toEqual([
    { name: "a1", ageMs: 5 },
  ]);
});
