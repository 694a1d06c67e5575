import { spawn, spawnSync } from "node:child_process";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { version } from "./version.ts";

const bin = join(import.meta.dirname, "../bin/aether.js");
const home = mkdtempSync(join(tmpdir(), "aether-launch-"));
/** Makes this node believe, until it starts another one, that it is an old one. */
const pretend = 'Object.defineProperty(process.versions, "node", { value: "20.20.2" });delete Map.groupBy;delete Object.groupBy';
const old = ["--import", `data:text/javascript,${pretend};Object.defineProperty(process, "version", { value: "v20.20.2" })`];
const env = { PATH: process.env["PATH"], AETHER_HOME: home };

describe("the command as npm installs it", () => {
  afterAll(() => rmSync(home, { recursive: true, force: true }));

  it("runs on a node that is new enough without a word about it", () => {
    const run = spawnSync(process.execPath, [bin, "version"], { env, encoding: "utf8" });
    expect(run).toMatchObject({ status: 0, stderr: "" });
    expect(run.stdout).toContain(`aether ${version} (node ${process.version}`);
  });

  it("hands over to the node that npm brought where it is started on an old one: output and exit code are the command's", () => {
    const node = spawnSync(process.execPath, [...old, bin, "version", "-o", "json"], { env, encoding: "utf8" });
    expect(node).toMatchObject({ status: 0, stderr: "" });
    expect(JSON.parse(node.stdout)).toMatchObject({ aether: version, node: process.version });
    const mistyped = spawnSync(process.execPath, [...old, bin, "clster"], { env, encoding: "utf8" });
    expect(mistyped.status).toBe(2);
    expect(mistyped.stderr).toMatch(/^error: .*\n.*did you mean: aether cluster/);
  });

  it.each([
    ["v18.20.4", "brought"],
    ["v20.20.2", "brought"],
    ["v22.9.0", "brought"],
    ["v22.18.0", "brought"],
    ["v22.19.0", "own"],
    ["v22.21.1", "own"],
    ["v26.0.0", "own"],
  ])("starts only one node: where the machine's is %s, the %s one", (nodeVersion, which) => {
    const folder = mkdtempSync(join(home, "a path-"));
    const own = `#!/bin/sh\nif [ "$1" = --version ]; then echo ${nodeVersion}; else shift 2; printf '%s|' own "$@"; fi\n`;
    writeFileSync(join(folder, "node"), own, { mode: 0o755 });
    symlinkSync(bin, join(folder, "aether"));
    const words = ["version", "--context", "two words"];
    const run = spawnSync("aether", words, { env: { ...env, PATH: `${folder}:/usr/bin:/bin` }, encoding: "utf8" });
    expect(run).toMatchObject({ status: 0, stderr: "" });
    expect(run.stdout).toContain(which === "own" ? "own|version|--context|two words|" : `aether ${version} (node v24.`);
  });

  it("leaves a brought node alone that cannot run here, as one for another processor", () => {
    const folder = mkdtempSync(join(home, "foreign-"));
    const brought = join(folder, `node_modules/node-linux-${process.arch === "x64" ? "arm64" : "x64"}/bin`);
    mkdirSync(brought, { recursive: true });
    writeFileSync(join(brought, "node"), "\u007FELF\0", { mode: 0o755 });
    writeFileSync(join(folder, "node"), '#!/bin/sh\necho "v20.20.2 $node"\n', { mode: 0o755 });
    copyFileSync(bin, join(folder, "aether"));
    const run = spawnSync("aether", [], { env: { PATH: `${folder}:/usr/bin:/bin`, node: "n1" }, encoding: "utf8" });
    expect(run).toMatchObject({ status: 0, stderr: "", stdout: "v20.20.2 n1\n" });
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

  it("hands over also when an old node starts the bundle itself", () => {
    const run = spawnSync(process.execPath, [...old, join(import.meta.dirname, "aether.ts"), "clster"], {
      env,
      encoding: "utf8",
    });
    expect(run.status).toBe(2);
    expect(run.stderr.match(/did you mean: aether cluster/g)).toHaveLength(1);
  });

  it("and so does the daemon", () => {
    const daemon = join(import.meta.dirname, "../../node/src/aetherd.ts");
    const run = spawnSync(process.execPath, [...old, daemon, "--version"], { env, encoding: "utf8" });
    expect(run.status).toBe(0);
    expect(run.stdout).toContain(version);
  });

  it.each([0, 500])("ends with the old node that started it, even by kill -9 after %d ms", async (waitMs) => {
    // A pipe that nobody writes to: the command waits for its file for ever.
    const file = join(home, `never-${waitMs}.toml`);
    expect(spawnSync("mkfifo", [file]).status).toBe(0);
    const shim = spawn(process.execPath, [...old, bin, "cluster", "bootstrap", "--config", file], { env, stdio: "ignore" });
    const child = await childOf(shim.pid ?? 0);
    await new Promise((resolve) => setTimeout(resolve, waitMs));
    expect(isRunning(child)).toBe(true);
    shim.kill("SIGKILL");
    await expect.poll(() => isRunning(child), { timeout: 5_000 }).toBe(false);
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

async function childOf(parent: number): Promise<number> {
  for (let tries = 0; tries < 500; tries++) {
    for (const name of readdirSync("/proc").filter((entry) => /^\d+$/.test(entry))) {
      if (parentOf(name) === parent) return Number(name);
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error(`${parent} has started nothing`);
}

function parentOf(pid: string): number | null {
  try {
    return Number(/^PPid:\t(\d+)$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
  } catch {
    return null;
  }
}

function isRunning(pid: number): boolean {
  try {
    return !/^State:\tZ/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch {
    return false;
  }
}
