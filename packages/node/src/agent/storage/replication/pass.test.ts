import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Listing } from "./listing.ts";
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
