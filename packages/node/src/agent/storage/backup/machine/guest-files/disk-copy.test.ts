/** The copy of a disk on a node whose own disk runs short. No program reads it here. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Job } from "../../job.ts";
import { scratchFolder } from "../scratch.ts";
import { withDiskCopy } from "./disk-copy.ts";
import { openFileSystem } from "./file-systems.ts";

it("the replay of a journal is ended before it fills the node's disk, and the copy is deleted", async () => {
  const path = mkdtempSync(join(tmpdir(), "aether-copy-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  // The node's disk is what this `stat -f` tells: free blocks, all blocks, and their size.
  const setFreeBlocks = (count: number) => writeFileSync(join(path, "room"), `${count} 1000 4096`);
  setFreeBlocks(1_000);
  writeFileSync(join(path, "stat"), `#!/bin/sh\ncat ${path}/room\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${path}:${process.env["PATH"]}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const disks = [{ name: "root", bytes: 0, chunks: 0, firmware: [] }];
  const restic = () => Promise.resolve({ run: () => Promise.resolve(JSON.stringify({ format: 1, disks })) });
  const { signal } = new AbortController();
  const job = { folder: { path }, order: { tenant: null }, signal, restic, reportProgress: () => undefined } as unknown as Job;

  const read = withDiskCopy(job, "11111111", "root", async (disk) => {
    vi.spyOn(disk, "lines").mockImplementation((call) => {
      if (call.words[0] === "blkid") return Promise.resolve(["ext4"]);
      setFreeBlocks(0);
      return new Promise((_resolve, reject) => call.signal.addEventListener("abort", () => reject(new Error("killed"))));
    });
    await openFileSystem(disk, { offset: 0, bytes: 0 }, "root", signal);
  });
  await expect(read).rejects.toThrow("free on the disk of the agent's data folder");
  expect(readdirSync(join(path, scratchFolder))).toEqual([]);
});
