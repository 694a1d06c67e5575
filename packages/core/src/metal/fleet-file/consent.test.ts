/** Neither a plan nor a restore lets an automatic approval reach further than somebody has agreed to. */
import { expect, it } from "vitest";
import { matchRules } from "../objects/enrollment-rule-matching.ts";
import { anInventory } from "../hardware/testing/inventories.ts";
import { registry } from "../../registry.ts";
import { readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { byName } from "../../kernel/world.ts";
import { planFleet } from "./plan.ts";
import { addArtifact, applyText, fleetIn } from "./testing/files.ts";

const base = `
  [disk_policies.d]
  [profiles.p]
  system = { driver = "image", artifact = "debian:12" }
  disk_policy = "d"
  [classes.c]
  profile = "p"`;
const all = '\n[rules.all]\nclass = "c"\npriority = 1\napproval = "automatic"\ndisks_with_data = "wipe"';
const rule = (priority: number, serial = "LAB-1") =>
  `\n[rules.keep]\nclass = "c"\npriority = ${priority}\nmatch.serial = "${serial}"`;
const fixed = (serial = "LAB-1") => `\n[nodes.keep]\nclass = "c"\nserial = "${serial}"`;

function benchWith(text: string): RulesBench {
  const bench = readyCluster(1);
  addArtifact(bench, "debian", "12", "a");
  expect(applyText(bench, text)).toHaveProperty("events");
  return bench;
}

/** Brings one object from the backup's world into the bench's. */
function restore({ world }: RulesBench, backup: RulesBench, noun: string, id: string): void {
  const codec = registry.noun(noun)!.backup!;
  const row = backup.world.get(byName(noun), id)?.row;
  world.apply(codec.restore(id, world.get(byName(noun), id)?.row, row && codec.wanted(row)) as never);
}

it.each([
  ["a rule above it is removed", rule(5), "", true],
  ["a rule above it matches others", rule(5), rule(5, "LAB-2"), true],
  ["a rule that ties with it is lowered", rule(1), rule(0), true],
  ["a fixed node is removed", fixed(), "", true],
  ["a fixed node names another machine", fixed(), fixed("LAB-2"), true],
  ["a rule below it is removed", rule(0), "", false],
  ["a rule and a fixed node are added", "", rule(5) + fixed(), false],
])("whether an automatic rule needs a new consent when %s", (_what, before, after, asks) => {
  const { warnings } = planFleet(benchWith(base + all + before).world, fleetIn(base + all + after), true);
  expect(warnings.join().includes("HOLD DATA")).toBe(asks);
});

it("a rule that a restore brings back approves nothing until it is applied again", () => {
  const bench = benchWith(base);
  restore(bench, benchWith(base + all), "enrollment-rule", "all");
  expect(matchRules(bench.world, anInventory())).toMatchObject({ name: "all", consent: null });
  expect(planFleet(bench.world, fleetIn(base + all), false).warnings.join()).toContain("HOLD DATA");
  applyText(bench, base + all, false, { name: "ada", role: "operator" });
  expect(matchRules(bench.world, anInventory())).toMatchObject({ consent: { by: "operator:ada", coversData: true } });
});

it.each([
  ["disk-policy", "d", base.replace("[disk_policies.d]", '[disk_policies.d]\nwipe.others = "erase"')],
  ["fixed-node", "keep", base],
])("a restore of a %s is refused when a standing consent would wipe other data", (noun, id, then) => {
  const refusal = (rules: string) => {
    const before = benchWith(base + rules + fixed());
    const after = benchWith(base + rules + fixed());
    restore(after, benchWith(then + rules), noun, id);
    return registry.noun(noun)!.backup!.check!(before.world, after.world, new Set([id]));
  };
  expect(refusal(all)?.message).toContain("enrollment-rule all could wipe data");
  expect(refusal(all.replace('"wipe"', '"ask"'))).toBeNull();
});
