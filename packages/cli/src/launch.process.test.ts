import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { version } from "./version.ts";

const bin = join(import.meta.dirname, "../bin/aether.js");
const home = mkdtempSync(join(tmpdir(), "aether-launch-"));
const pretend = 'Object.defineProperty(process.versions, "node", { value: "24.21.0" })';
/** Makes this Node believe that it is an older one. */
const old = ["--import", `data:text/javascript,${pretend};Object.defineProperty(process, "version", { value: "v24.21.0" })`];
const env = { PATH: process.env["PATH"], AETHER_HOME: home };

describe("the command as npm installs it", () => {
  afterAll(() => rmSync(home, { recursive: true, force: true }));

  it("runs on a node that is new enough without a word about it", () => {
    const run = spawnSync(process.execPath, [bin, "version"], { env, encoding: "utf8" });
    expect(run).toMatchObject({ status: 0, stderr: "" });
    expect(run.stdout).toContain(`aether ${version} (node ${process.version}`);
  });

  it.each(["../bin/aether.js", "../bin/aetherd.js", "../../../scripts/start.js"])("%s refuses an older Node", (file) => {
    const run = spawnSync(process.execPath, [...old, join(import.meta.dirname, file), "--version"], { env, encoding: "utf8" });
    expect(run).toMatchObject({ status: 1, stdout: "" });
    expect(run.stderr).toMatch(/^error: \w+ needs Node 26 or later; this is v24\.21\.0\nhint: install Node 26.*\n$/);
  });

  it("passes its words on unchanged, also through a link", () => {
    const folder = mkdtempSync(join(home, "a path-"));
    writeFileSync(join(folder, "node"), "#!/bin/sh\nshift 2; printf '%s|' \"$@\"\n", { mode: 0o755 });
    symlinkSync(bin, join(folder, "aether"));
    const words = ["version", "--context", "two words"];
    const run = spawnSync("aether", words, { env: { ...env, PATH: `${folder}:/usr/bin:/bin` }, encoding: "utf8" });
    expect(run).toMatchObject({ status: 0, stderr: "", stdout: "version|--context|two words|" });
  });

  it("loads few files for a list, because each costs a millisecond", () => {
    const { files, bytes } = measureLoadedParts("workload", "list");
    expect(files).toBeLessThanOrEqual(7);
    expect(bytes).toBeLessThan(330_000);
  });

  // One `const { Struct } = Schema` anywhere keeps the bundler from dropping the unused parts of Schema.
  it("loads few files, and neither the scheduler's rules nor all of Schema, to run a workload", () => {
    const file = join(home, "nap.toml");
    writeFileSync(file, 'command = ["sleep", "1"]');
    const { files, bytes } = measureLoadedParts("run", file);
    expect(files).toBeLessThanOrEqual(20);
    expect(bytes).toBeLessThan(1_250_000);
  });
});

function measureLoadedParts(...words: readonly string[]): { readonly files: number; readonly bytes: number } {
  const hook = `import { registerHooks } from "node:module";
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) })`;
  const run = spawnSync(process.execPath, ["--import", `data:text/javascript,${hook}`, bin, ...words], { env, encoding: "utf8" });
  expect(run.stderr).toContain("no cluster is chosen");
  const parts = run.stdout.split("\n").filter((url) => url.includes("/dist/parts/"));
  expect(parts.length).toBeGreaterThan(0);
  return { files: parts.length, bytes: parts.reduce((bytes, url) => bytes + statSync(new URL(url)).size, 0) };
}
