import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { mayBeInMemory } from "../drivers/in-memory.ts";
import { listChangedPaths } from "./changed-paths.ts";
import { settledMs, type Listing } from "./listing.ts";
import { pass } from "./pass.ts";

const program = `import mmap, sys
page = mmap.mmap((file := open(sys.argv[1], "r+b")).fileno(), 1)
for line in sys.stdin: page[0] = ord(line[0]); print(flush=True)`;
const canMap = existsSync("/dev/shm") && spawnSync("python3", ["--version"]).status === 0;

it.skipIf(!canMap)("a pass over a tmpfs finds what was written through a mapping", async () => {
  const folder = mkdtempSync("/dev/shm/aether-pass-");
  writeFileSync(`${folder}/mapped`, "0");
  const writer = spawn("python3", ["-c", program, `${folder}/mapped`]);
  // The file counts as settled.
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 600_000 });
  onTestFinished(() => {
    vi.useRealTimers();
    writer.kill("SIGKILL");
    rmSync(folder, { recursive: true });
  });
  const chunks: string[] = [];
  const onChunk = async (_digest: string, bytes: Buffer) => void chunks.push(bytes.toString());
  let before: Listing = new Map();
  for (const isPaused of [false, false, true]) {
    writer.stdin.write(`${chunks.length + 1}\n`);
    await once(writer.stdout, "data");
    before = await pass(folder, { before, onChunk, isPaused, signal: new AbortController().signal });
  }
  expect(chunks).toEqual(["1", "2", "3"]);
});

it.for([
  ["a write", "echo new >one/deep/file"],
  ["a removed and a new name", "rm one/file; mkdir two/new; echo new >two/new/file"],
  ["folders that swap their names", "mv one three; mv two one; mv three two"],
  ["a new path for the first name of a linked file", "mv one zero"],
  ["a new mode", "chmod 600 two/deep/file"],
] as const)("after %s, a pass over what has changed lists what a full pass does", async ([_name, change], { skip }) => {
  const folder = mkdtempSync("/var/tmp/aether-pass-");
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(folder, { recursive: true });
  });
  skip(await mayBeInMemory(folder), "in memory, every pass reads all files");
  const sh = (script: string) => execFileSync("sh", ["-ec", script], { cwd: folder });
  sh("for d in one one/deep two two/deep calm; do mkdir $d; echo $d >$d/file; done; : >one/linked; ln one/linked two/linked");
  // The kernel's times are coarse. Afterwards the clock is just so far ahead that all files so far count as settled.
  sh("sleep 0.02");
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + settledMs });
  const changedSince = { clockMs: Date.now(), steadyMs: performance.now() };
  const options = { onChunk: async () => undefined, withAttributes: true, signal: new AbortController().signal };
  const before = await pass(folder, { ...options, before: new Map(), isPaused: false });
  sh(`sleep 0.02; ${change}`);
  vi.advanceTimersByTime(performance.now() - changedSince.steadyMs);
  expect(await listChangedPaths(folder, changedSince, options.signal)).not.toContain("/calm");
  const quick = await pass(folder, { ...options, before, isPaused: true, changedSince });
  expect([...quick]).toEqual([...(await pass(folder, { ...options, before, isPaused: true }))]);
  // Only an entry that was taken over is the same object.
  expect(quick.get("/calm")).toBe(before.get("/calm"));
});
