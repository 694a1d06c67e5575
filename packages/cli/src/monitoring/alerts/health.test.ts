import { buildReason } from "@aether/core/internal/monitoring/health/wording";
import { expect, it } from "vitest";
import { chooseNotes } from "./health.ts";

const notes = ["no drill has tested the backups", "no receiver gets the alerts"];
const finding = { summary: "something is wrong", next: { when: "to see why", command: "aether why shop" } };

it.each([
  ["quorum-margin", "critical", []],
  ["service-down", "warning", []],
  ["route-failing", "warning", []],
  ["disk", "warning", notes],
] as const)("routine notes give way to an outage only: %s, %s", (rule, severity, shown) => {
  expect(chooseNotes({ reasons: [buildReason(rule, severity, finding)], notes })).toEqual(shown);
});
