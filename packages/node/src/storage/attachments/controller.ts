/** The leader's controller of standalone volumes. It asks a node for its bid before a volume gets that node, or is plugged in there. */
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { PlaceVolume } from "@aether/core/internal/storage/volume/commands";
import { planVolumeStep, recordDelay, type VolumeLot } from "@aether/core/internal/storage/volume/place";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { bidTopic, bidVersion, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { bidRulesOf } from "../../workloads/scheduler/announcement.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";

const bidMs = 2_000;
const againMs = 2_000;
const lotsMax = 64;

export const attachmentController = (ports: AuctionPorts): NodeController => ({
  name: "volume-attachments",
  start({ world, wakeIn }) {
    /** The volumes that have a step ahead, with the time before which their node is not asked again. */
    const pending = new Map<string, number>();
    return {
      async reconcile(wakeup, now) {
        const { outdated, review } = subjectsOf(world, wakeup, [volumes]);
        for (const id of outdated.filter(isStandalone)) pending.set(id, 0);
        const commands = new Array<Command>();
        const asked = new Array<Promise<Command>>();
        for (const [id, notBefore] of pending) {
          if (now < notBefore || asked.length >= lotsMax) continue;
          const volume = world.get(volumes, id);
          const step = volume === undefined ? null : review(id, () => planVolumeStep(world, volume));
          if (volume === undefined || step === null) pending.delete(id);
          else if ("node" in step) asked.push(askForBid(world, ports, id, step));
          else if ("events" in step || recordDelay(volume, step.waits).length > 0)
            commands.push(PlaceVolume.of(id, { needs: [], bids: {} }));
          if (step !== null) pending.set(id, now + againMs);
        }
        if (pending.size > 0) wakeIn(againMs);
        return [...commands, ...(await Promise.all(asked))];
      },
    };
  },
});

async function askForBid(world: World, { askAgents }: AuctionPorts, id: string, lot: VolumeLot): Promise<Command> {
  const { node, pool, needs, reservation } = lot;
  const body: Announcement = {
    v: bidVersion,
    pools: { [pool]: bidRulesOf(world, pool) },
    requests: [{ pool, reservation, needs }],
  };
  const [reply] = await askAgents({ names: [node], topic: bidTopic, body, withinMs: bidMs });
  return PlaceVolume.of(id, { needs, bids: { [node]: reply?.body ?? null } });
}
