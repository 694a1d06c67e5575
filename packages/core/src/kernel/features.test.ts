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
  it("has only the level of this build", () => {
    expect(levels).toEqual([featureLevel]);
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
  expect([undefined, null, 8, 9, 10].filter((level) => levelSupports(level, "secretReads"))).toEqual([9, 10]);
});

it("a refusal of several keys names them all", () => {
  const uses = [
    { feature: "cloudMetadata", name: "cloud_metadata" },
    { feature: "sharedMounts", name: "shared_mounts" },
  ] as const;
  expect(describeUnsupported(8, uses)).toBe(
    "cloud_metadata and shared_mounts need feature level 9, and this cluster is below it",
  );
  expect(describeUnsupported(9, uses)).toBeUndefined();
});
