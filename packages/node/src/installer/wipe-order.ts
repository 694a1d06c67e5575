/**
 * Carries out the order `wipe`, and the wipes of an installation's other disks.
 *
 * Invariant: only disks that the plan names are written, and each is identified again just before its wipe. Nothing is written before the
 * cluster has accepted `begin`, and the receipt follows the last write.
 */
import { diskText } from "@aether/core/internal/metal/objects/disks";
import type { Order } from "@aether/core/internal/metal/install-protocol/calls";
import type { Host } from "../host/boot/host.ts";
import { findDisks, type FoundDisk } from "../host/hardware/disks.ts";
import { createStepRunner, type Bench } from "./attempt.ts";
import { aetherEsp, disableLoaders, prefer } from "./boot-order.ts";
import { confirmDisk, pinned, resolveWipes, type PinnedWipe } from "./disk/pinned.ts";
import { clear, tableExtents, wipeExtents } from "./disk/wipe.ts";
import type { Progress } from "./disk/write.ts";

export async function wipeMachine(bench: Bench, { plan, secrets }: Order & { readonly order: "wipe" }): Promise<void> {
  const { box, cluster } = bench;
  const disks = await findDisks(box.root);
  const first = plan.wipes[0]?.id ?? "";
  await cluster.call("begin", {
    plan: plan.digest,
    token: secrets.installToken,
    disk: pinned(first, disks) === undefined ? null : first,
  });
  const step = createStepRunner(bench, plan.digest);
  const wipes = await step("check", "checking the disks", async () => resolveWipes(plan, disks, bench.reported.splice(0)));
  await returnAfterPowerCut(bench, disks);
  // The system's disk stops booting first and is cleared last, because it holds the installer's copy.
  await step("wipe", "wiping the disks", async (progress) => {
    for (const { disk } of wipes) if (aetherEsp(disk) !== undefined) await disableLoaders(box, disk).catch(() => undefined);
    for (const each of wipes.toReversed()) await wipeDisk(bench, each, progress);
  });
  await cluster.call("receipt", { plan: plan.digest, disk: first, system: null });
  bench.inform("the disks are wiped");
}

/** If this installer was started from its copy on a disk, makes the firmware prefer that copy, so that it runs again after a power cut. */
export async function returnAfterPowerCut({ box, origin }: Bench, disks: readonly FoundDisk[]): Promise<void> {
  for (const disk of disks) {
    const esp = aetherEsp(disk);
    if (esp !== undefined && esp.uuid === origin.esp) await prefer(box, "installer", disk, esp).catch(() => undefined);
  }
}

export async function wipeDisk({ box, inform }: Bench, target: PinnedWipe, progress: Progress): Promise<void> {
  const { disk, wipe } = target;
  await confirmDisk(box, target);
  inform(`${wipe === "erase" ? "erasing" : "clearing the metadata of"} ${diskText(disk.facts)}`);
  const esp = aetherEsp(disk);
  // The ESP, with the installer's copy, and the partition tables are cleared last.
  const last = [...(esp === undefined ? [] : [esp]), ...tableExtents(disk)];
  await clear(disk, wipeExtents(disk, wipe), last, progress);
  await clear(disk, last, []);
  await forgetPartitions(box, disk);
}

const forgetPartitions = (host: Host, { path }: FoundDisk): Promise<unknown> =>
  host.run(["blockdev", "--rereadpt", path]).catch(() => undefined);
