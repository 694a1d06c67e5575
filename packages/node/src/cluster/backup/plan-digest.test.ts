import { createHash } from "node:crypto";
import { chosenBy } from "@aether/core/internal/cluster/backup-format/plan";
import { restoreOnlyCommand } from "@aether/core/internal/kernel/restore-command";
import { nameManySubjects } from "@aether/core/internal/monitoring/finding/named-finding";
import { registry } from "@aether/core/internal/registry";
import { blueprintText } from "@aether/core/internal/sources/testing/apply-bench";
import { serviceVolumeText, StakesBench } from "@aether/core/internal/sources/testing/stakes-bench";
import { expect, it } from "vitest";
import { digestInTurns, planSummary, showKept } from "./plan-answer.ts";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";

it.each([["aether cluster scale --members N changes that", "aether cluster scale --nodes N changes that"]])(
  "a plan that says `%s` has the digest of the releases that said `%s`",
  async (today, released) => {
    const keptFor = (why: string) => ({ id: "a", noun: "node", why });
    const expected = createHash("sha256")
      .update(canonicalJson(keptFor(released)))
      .digest("hex");
    expect(await digestInTurns({ things: [], kept: [keptFor(today)] } as never)).toBe(expected);
  },
);

function shop() {
  const bench = new StakesBench();
  bench.run({ "shop.toml": blueprintText("shop", serviceVolumeText(), "db") });
  return bench.world;
}

it.each([
  ["4f1c2ab9d0".repeat(4), "4f1c2ab9d0"],
  [null, "--at-index 7"],
])("the command for a kept thing names the plan's own source, %s", (commit, words) => {
  const kept = [{ noun: "secret", id: "shop/db", why: `all the same: ${restoreOnlyCommand("secret/shop/db")}` }];
  expect(showKept(shop(), { things: [], kept, unchanged: 0 }, { commit, index: 7, at: 0 })).toEqual([
    { noun: "secret", id: "shop/db", why: `all the same: aether backup restore ${words} --only secret/shop/db` },
  ]);
});

it("a plan gives a volume its name, and --only takes that name", () => {
  const world = shop();
  const things = [{ noun: "volume", id: "db.0.data", kind: "changed", fields: [] }] as const;
  const shown = planSummary(world, { things, kept: [], unchanged: 0 }, { from: "now", to: "then", limit: 9 });
  expect(shown.things).toMatchObject([{ id: "db.0.data", name: "shop/db.0.data" }]);
  expect(chosenBy(registry, ["volume/shop/db.0.data"], nameManySubjects(world))("volume", "db.0.data")).toBe(true);
});
