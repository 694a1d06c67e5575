import type { Outcome } from "@aether/core/internal/monitoring/rehearsal/routes";
import { expect, it } from "vitest";
import { formatRehearsal } from "./rehearsal-text.ts";
import { describeWorstCase } from "./worst-case.ts";

const shop: Outcome = {
  application: "shop",
  verdict: "loses-data",
  availability: "returns",
  afterMs: 55_000,
  dataSince: 40_000,
  causes: ["a cause"],
  improvement: "change it",
};
const lossOf = (node: string, ...outcomes: Outcome[]) => ({ nodes: [node], keepsQuorum: true, outcomes, notes: [] });

it("gives each application a verdict, joins nodes that are alike, and names what was not tried", () => {
  const losses = [lossOf("n1"), lossOf("n2", shop), lossOf("n3")];
  expect(formatRehearsal({ at: 100_000, applications: ["blog", "shop"], losses, untried: ["a9"] }, (_colour, text) => text))
    .toBe(`Without one of n1, n3:
  blog, shop keep serving

Without n2:
  shop loses the data of the last 1m, and returns by itself after about 55s
    a cause
    to improve it, change it
  blog keeps serving

Unknown, because the rehearsal reached its limit: a9. Name fewer nodes.`);
});

it("the note of the worst case names the volume that loses data", () => {
  const causes = ["volume shop/uploads comes back from its last backup; no further backup is scheduled", "another cause"];
  const losses = [lossOf("n2", { ...shop, causes })];
  expect(describeWorstCase({ at: 100_000, applications: ["shop"], losses, untried: [] })).toEqual([
    expect.stringContaining("55s (volume shop/uploads comes back from its last backup); see:"),
  ]);
});

it("the note of the worst case does not pass for the only risk", () => {
  const losses = [lossOf("n1", { ...shop, dataSince: 90_000 }), lossOf("n2", shop, shop), lossOf("n3")];
  expect(describeWorstCase({ at: 100_000, applications: ["shop"], losses, untried: [] })).toEqual([
    expect.stringMatching(/^if n2 dies, .*; the loss of n1 does harm too; see:/),
  ]);
});

it.each([
  ["shop/web needs shop/db; shop/db does not serve now", { isDownAlready: true } as const, ""],
  ["shop/db loses its primary", {}, ", and has an unknown downtime, because shop/db loses its primary"],
])("the note says why a downtime is unknown, unless the service is down anyway: %s", (cause, fields, downtime) => {
  const losses = [lossOf("n2", { ...shop, ...fields, availability: "unknown", afterMs: null, causes: ["from a backup", cause] })];
  expect(describeWorstCase({ at: 100_000, applications: ["shop"], losses, untried: [] })).toEqual([
    `if n2 dies, shop loses the data of the last 1m (from a backup)${downtime}; see: aether cluster rehearse`,
  ]);
});
