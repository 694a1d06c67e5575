import { expect, it } from "vitest";
import { specFeatureLevel, templateFeatureLevel } from "./feature-level.ts";
import { requiredCapabilities } from "./required-capabilities.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { templateOf } from "./testing/specs.ts";
import { volumeFaults } from "./volume-rules.ts";

function specWith(kind: Template["kind"], count: number): WorkloadSpec {
  const volumes = Array.from({ length: count }, (_, at) => ({
    name: `v${at}`,
    path: `/v${at}`,
    sizeBytes: 1,
    driver: "folder" as const,
  }));
  return { type: "service", template: templateOf({ kind, volumes }) } as WorkloadSpec;
}

it("a ninth volume needs members and an agent of 0.7.0", () => {
  const spec = specWith("container", 9);
  expect([...volumeFaults(spec)]).toEqual([]);
  expect([specFeatureLevel(spec), templateFeatureLevel(spec.template)]).toEqual([7, 7]);
  expect(requiredCapabilities(spec.template, undefined)).toContain("level-7:more than 8 volumes");
  expect(templateFeatureLevel(specWith("container", 8).template)).toBeLessThan(7);
});

it.each(["process", "vm"] as const)("a %s has none", (kind) => {
  expect([...volumeFaults(specWith(kind, 9))]).toMatchObject([{ message: "only a container has more than 8 volumes" }]);
});
