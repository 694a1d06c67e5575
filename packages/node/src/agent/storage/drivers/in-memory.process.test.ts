import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { mayBeInMemory } from "./in-memory.ts";

const mountOverlay = `mount -t tmpfs tmpfs /mnt; cd /mnt; mkdir lower upper work merged
mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay merged`;
const canMount = spawnSync("unshare", ["--mount", "sh", "-ec", mountOverlay]).status === 0;

it.skipIf(!canMount)("an overlay does not hide that its files are in memory (needs root)", async () => {
  const holder = spawn("unshare", ["--mount", "sh", "-ec", `${mountOverlay}; echo mounted; exec cat`]);
  onTestFinished(() => void holder.stdin.end());
  await once(holder.stdout, "data");
  expect(await mayBeInMemory(`/proc/${holder.pid}/root/mnt/merged`)).toBe(true);
});
