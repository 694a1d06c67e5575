import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { agentScript, removeScript } from "./scripts.ts";

it("an upgraded agent's workloads are removed by the release that it runs, and else by the installed one", () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-scripts-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const installed = join(folder, "installed");
  const selected = join(folder, "releases/0.7.0+abc");
  for (const home of [installed, selected]) {
    mkdirSync(join(home, "bin"), { recursive: true });
    writeFileSync(join(home, "bin/node"), '#!/bin/sh\necho "$1"\n', { mode: 0o755 });
    writeFileSync(join(home, "aetherd.js"), "");
  }
  const script = agentScript(folder, "--remove-workloads").replace("/opt/aether", installed);
  const run = (): string => execFileSync("sh", ["-euc", script], { encoding: "utf8" }).trim();
  const select = (current: string | null): void =>
    writeFileSync(join(folder, "releases/selected.json"), JSON.stringify({ current, previous: "0.6.0+def" }, null, 2));

  expect(run()).toBe("");
  mkdirSync(join(folder, "tasks"));
  expect(run()).toBe(`${installed}/aetherd.js`);
  select(null);
  expect(run()).toBe(`${installed}/aetherd.js`);
  select("0.7.0+abc");
  expect(run()).toBe(`${selected}/aetherd.js`);
});

it("the script that removes a node is valid", () => void execFileSync("sh", ["-nc", removeScript("n1")]));
