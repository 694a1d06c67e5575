import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { unmount, unmountLeftovers, type Host } from "./host.ts";

it("unmounts what an agent that was killed has left, and nothing of a process that runs", async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-mounts-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dead = `run/aether-mount-${process.pid + 1}-x`;
  const live = `run/aether-mount-${process.pid + 2}-x`;
  const own = `run/aether-mount-${process.pid}-x`;
  for (const path of [dead, live, own, "run/other", `proc/${process.pid}`, `proc/${process.pid + 2}`])
    mkdirSync(join(root, path), { recursive: true });
  const run = vi.fn<Host["run"]>(() => Promise.resolve(""));
  await unmountLeftovers({ root, run });
  expect(new Set(run.mock.calls.map(([command]) => command.join(" ")))).toEqual(
    new Set([dead, own].map((path) => `umount ${join(root, path)}`)),
  );
  expect(readdirSync(join(root, "run")).map((name) => `run/${name}`)).toEqual([live, "run/other"]);
});

it("unmounts a partition that is busy for a moment", async () => {
  const run = vi.fn<Host["run"]>().mockRejectedValueOnce(new Error("target is busy")).mockResolvedValue("");
  await unmount(run, "/run/esp");
  expect(run.mock.calls).toEqual([[["umount", "/run/esp"]], [["umount", "/run/esp"]]]);
});
