/** The agent's folder on a small file system that another program keeps full. */
import { appendFileSync, linkSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { agentFolder } from "../cluster/configuration/agent-folder.ts";
import { mountSmallDisk, whyNoSmallDisk, type DiskKind } from "../testing/small-disk.ts";
import { DiskWatch } from "./disk-watch.ts";
import { emptyView } from "./link/view.ts";
import { Warnings } from "./warnings.ts";
import { TaskStore } from "./workloads/resources/task-store.ts";

const viewAt = (index: number) => ({ ...emptyView, epoch: { generation: 1, index }, things: { text: "x".repeat(500 * index) } });

async function openFolder(kind: DiskKind) {
  const root = mkdtempSync(join(tmpdir(), "aether-reserve-"));
  const disk = mountSmallDisk(join(root, "disk"), 32, kind);
  onTestFinished(() => {
    disk.unmount();
    rmSync(root, { recursive: true });
  });
  const folder = agentFolder(join(root, "disk"));
  const warnings = new Warnings({ now: () => 0 });
  const watch = new DiskWatch(folder, warnings.watch({ info: () => undefined, warn: () => undefined }));
  await folder.saveView(viewAt(1));
  await watch.check();
  const takeWhatIsFree = (): void =>
    expect(() => {
      for (;;) appendFileSync(join(folder.path, "hog"), Buffer.alloc(1_024, 1));
    }).toThrow("ENOSPC");
  return { disk, folder, warnings, watch, takeWhatIsFree };
}

for (const kind of ["tmpfs", "ext4"] as const)
  describe.skipIf(whyNoSmallDisk(kind) !== null)(`a full ${kind}`, () => {
    it("takes view after view, although every block that becomes free is taken at once", async () => {
      const { disk, folder, takeWhatIsFree } = await openFolder(kind);
      disk.fill();
      for (let index = 2; index < 100; index++) {
        takeWhatIsFree();
        await folder.saveView(viewAt(index));
        expect(await folder.readView()).toEqual(viewAt(index));
      }
    });

    it("takes lease after lease, so that the next agent lets the singletons run", async () => {
      const { disk, folder, takeWhatIsFree } = await openFolder(kind);
      const store = new TaskStore(folder);
      const leaseOfNextAgent = async () => (await new TaskStore(folder).load(async () => undefined)).leaseUntil;
      store.saveLease(1);
      await expect.poll(leaseOfNextAgent).toBe(1);
      disk.fill();
      // These are more leases than the reserve has files.
      for (let until = 2; until < 70; until++) {
        takeWhatIsFree();
        store.saveLease(until);
        await expect.poll(leaseOfNextAgent, { interval: 5, timeout: 5_000 }).toBe(until);
      }
    });

    it("lets an agent start, and is reported until there is room", async () => {
      const { disk, folder, warnings, watch } = await openFolder(kind);
      const whole = readdirSync(join(folder.path, "reserve"));
      disk.fill();
      await folder.locked(() => folder.saveView(viewAt(2)));
      await watch.check();
      expect(warnings.list()).toEqual([{ name: "disk-full", why: expect.stringContaining("almost no free space") }]);
      disk.empty();
      await watch.check();
      expect(warnings.list()).toEqual([]);
      expect(readdirSync(join(folder.path, "reserve"))).toEqual(whole);
    });

    it("never overwrites a file in use that a crash has left among the spares", async () => {
      const { disk, folder } = await openFolder(kind);
      linkSync(join(folder.path, "view.json"), join(folder.path, "reserve", "used-00000000"));
      disk.fill();
      await folder.save("other.json", "text");
      expect(await folder.readView()).toEqual(viewAt(1));
    });
  });
