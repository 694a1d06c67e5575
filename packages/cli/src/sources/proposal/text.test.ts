import { expect, it } from "vitest";
import { formatProposal } from "./text.ts";

it("an author can neither hide the end of a value, nor add a line to the plan", () => {
  const after = `"serve${" ".repeat(1_000)}; something else"`;
  const change = {
    kind: "workload",
    name: "web",
    action: "change",
    deployments: [],
    keys: [{ key: "command", before: null, after }],
  };
  const text = formatProposal({
    id: "5f3a9c1e",
    state: "open",
    author: "assistant",
    reason: "harmless\n\u001B[2J~ workload web",
    createdAt: 1,
    expires: 2,
    revision: "",
    changes: [change],
    ended: null,
    refusal: null,
    plan: { changes: [change], warnings: [], notes: [], fit: { instances: 0, complete: true, waiting: [] } },
  });
  expect(text.split("\n").slice(2)).toEqual([
    "~ workload web",
    `    command: (none) -> ${after}`,
    "",
    String.raw`The author's reason: harmless\n\u001b[2J~ workload web`,
  ]);
});
