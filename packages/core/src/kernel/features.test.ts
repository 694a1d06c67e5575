import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { featureLevel } from "../cluster/cluster/feature-level.ts";
import { featureTable } from "./feature-table.ts";
import { describeUnsupported, isAgentFeature, levelFor, levelSupports, refuseFeature, type Feature } from "./features.ts";

const repository = join(import.meta.dirname, "../../../..");
const features = Object.keys(featureTable) as Feature[];
const levels = [...new Set(features.map(levelFor))].toSorted((a, b) => a - b);

function featuresOfLevel(level: number) {
  const all = features.filter((feature) => levelFor(feature) === level);
  return { members: all.filter((feature) => !isAgentFeature(feature)), agents: all.filter(isAgentFeature) };
}

describe("the table of features", () => {
  const released = JSON.parse(readFileSync(join(repository, "fixtures/releases/features.json"), "utf8")) as Record<
    string,
    object
  >;

  it.for(Object.keys(released))("has at level %s what was released with it", (level) => {
    const { members, agents } = featuresOfLevel(Number(level));
    expect({ members: members.toSorted(), agents: agents.toSorted() }).toEqual(released[level]);
  });

  it("has no unreleased level but that of this build", () => {
    expect(levels.filter((level) => !(level in released) && level !== featureLevel)).toEqual([]);
  });

  it("names each feature's own level in its refusal", () => {
    for (const feature of features) expect(refuseFeature(feature).message).toContain(`feature level ${levelFor(feature)}`);
  });

  it("is in the upgrade guide (rewrite it with AETHER_WRITE_DOCS=1)", () => {
    const listTitles = (names: readonly Feature[]): string => names.map((name) => featureTable[name].title).join("; ");
    const rows = [featureLevel].map((level) => {
      const { members, agents } = featuresOfLevel(level);
      return `| ${level} | 0.${level}.0 | ${listTitles(members)} | ${listTitles(agents)} |\n`;
    });
    const head = "| level | first version | need this level | also need an agent of that version |\n|---|---|---|---|\n";
    const table = head + rows.join("");
    const path = join(repository, "docs/reference/feature-levels.md");
    const tableInGuide = /^\| level \| first version.*\n(?:\|.*\n)+/m;
    if (process.env["AETHER_WRITE_DOCS"] === "1") {
      const rewritten = readFileSync(path, "utf8").replace(tableInGuide, () => table);
      writeFileSync(path, rewritten);
    }
    expect(tableInGuide.exec(readFileSync(path, "utf8"))?.[0]).toBe(table);
  });
});

it("a feature is supported from its level on, and not at an unknown level", () => {
  expect([undefined, null, 5, 6, 7].filter((level) => levelSupports(level, "rollouts"))).toEqual([6, 7]);
});

it("a refusal of several keys names those of the lowest level that the cluster lacks", () => {
  const uses = [
    { feature: "resourceLimits", name: "cpu_limit" },
    { feature: "vmHardware", name: "tpm" },
    { feature: "jobTimeouts", name: "timeout" },
  ] as const;
  expect(describeUnsupported(5, uses)).toBe("tpm and timeout need feature level 6, and this cluster is below it");
  expect(describeUnsupported(6, uses)).toBe("cpu_limit needs feature level 7, and this cluster is below it");
  expect(describeUnsupported(7, uses)).toBeUndefined();
});
