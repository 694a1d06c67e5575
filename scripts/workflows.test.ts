import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { root } from "./suites/tree.ts";
import { isOnPath } from "./tools/environment.ts";

it.skipIf(!isOnPath("actionlint"))("actionlint accepts the workflows", () => {
  // actionlint finds the files by itself only in a git repository.
  const workflows = globSync(".github/workflows/*.yml", { cwd: root });
  expect(spawnSync("actionlint", workflows, { cwd: root, encoding: "utf8" })).toMatchObject({ status: 0, stdout: "" });
});

it.skipIf(!isOnPath("actionlint"))("actionlint accepts the workflow of the guide to pipelines", () => {
  const input = /```yaml\n(.*?)```/s.exec(readFileSync(`${root}/docs/guides/identity/pipelines.md`, "utf8"))?.[1];
  expect(spawnSync("actionlint", ["-"], { input, encoding: "utf8" })).toMatchObject({ status: 0, stdout: "" });
});
