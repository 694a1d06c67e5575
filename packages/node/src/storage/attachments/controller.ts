/** The leader's controller of standalone volumes. It asks a node for its bid before a volume gets that node, or is plugged in there. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { generations } from "@aether/core/internal/cluster/generation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { PlaceVolume } from "@aether/core/internal/storage/volume/commands";
import { planVolumeStep, recordDelay, type VolumeLot } from "@aether/core/internal/storage/volume/place";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { bidTopic, bidVersion, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { instanceOf } from "@aether/core/internal/migration/vm/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { findCandidate } from "@aether/core/internal/workloads/placement/eligibility";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { bidRulesOf } from "../../workloads/scheduler/announcement.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";

const bidMs = 2_000;
const againMs = 2_000;
const lotsMax = 64;

export const attachmentController = (ports: AuctionPorts): NodeController => ({
  name: "volume-attachments",
  // Late for `class`, `cluster`, `fence`, `migration`, `node`, `node-role`, `node-system`, `operation`, `operation-target`, `pool`,
  // `successor`, `tenant`, `volume-backup`, `volume-job`, `volume-migration`, `workload`: a volume that has a step ahead is polled, but
  // these do not make the controller notice a new step.
  watches: [volumes, placements, agents, generations].map(({ name }) => name),
  start({ world, wakeIn }) {
    /** The volumes that have a step ahead, with the time before which their node is not asked again. */
    const pending = new Map<string, number>();
    return {
      async reconcile(wakeup, now) {
        for (const id of findChanged(world, wakeup)) pending.set(id, 0);
        const commands = new Array<Command>();
        const asked = new Array<Promise<Command>>();
        for (const [id, notBefore] of pending) {
          if (now < notBefore || asked.length >= lotsMax) continue;
          const volume = world.get(volumes, id);
          const step = volume === undefined ? null : planVolumeStep(world, volume);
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

function findChanged(world: World, wakeup: Wakeup): readonly string[] {
  if (world.countBy(volumes, "is", "standalone") === 0) return [];
  const gone = changedIds(wakeup, agents.name).filter((node) => findCandidate(world, node) === undefined);
  const found = [
    ...(wakeup.sweep || changedIds(wakeup, generations.name).length > 0 ? world.by(volumes, "is", "standalone") : []),
    ...changedIds(wakeup, placements.name).flatMap((id) => world.by(volumes, "attached", instanceOf(id))),
    ...gone.flatMap((node) => world.by(volumes, "node", node)),
  ];
  return [...found.map(({ id }) => id), ...changedIds(wakeup, volumes.name)].filter(isStandalone);
}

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
