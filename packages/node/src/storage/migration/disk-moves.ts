/** The leader's controller that moves cloud disks. It asks for bids where a set of disks needs another node. */
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf } from "@aether/core/internal/kernel/controller";
import type { DiskLot } from "@aether/core/internal/migration/disk/choose";
import { planDiskStep } from "@aether/core/internal/migration/disk/move";
import { MoveCloudDisks } from "@aether/core/internal/migration/volume/commands";
import { cloudDisks } from "@aether/core/internal/storage/cloud-disk/state";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { askForBids } from "../../workloads/scheduler/ask-for-bids.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";

/** Bids and budgets are in no row, so a set that waits is reviewed again after this time. */
const againMs = 1_000;
/** For so long a node that has not answered keeps the search from counting as failed, which would order a machine or begin a copy. */
const patienceMs = 15_000;

export const diskMoveController = ({ askAgents, timers }: AuctionPorts): NodeController => ({
  name: "cloud-disk-moves",
  gapMs: 200,
  start({ world, wakeIn }) {
    /** The sets that have a step to take, by their first disk, with the time at which each began to look for a node. */
    let leaving = new Map<string, number>();

    async function collectBids(id: string, lot: DiskLot, soughtSince: number): Promise<Command> {
      const needs = [...lot.needs, ...lot.backupNeeds];
      const answers = await askForBids({ ask: askAgents }, lot.nodes, needs);
      return MoveCloudDisks.of(id, { needs, answers, isPatient: timers.now() < soughtSince + patienceMs });
    }

    return {
      reconcile(wakeup, now) {
        const { outdated, review } = subjectsOf(world, wakeup, [cloudDisks]);
        const before = leaving;
        leaving = new Map();
        const commands = [...new Set([...outdated, ...before.keys()])].flatMap((id) => {
          const step = review(id, () => planDiskStep(world, id, now));
          if (step === null) return [];
          const soughtSince = "lot" in step ? (before.get(id) ?? timers.now()) : timers.now();
          leaving.set(id, soughtSince);
          if ("waits" in step) return [];
          return "lot" in step ? collectBids(id, step.lot, soughtSince) : Promise.resolve(MoveCloudDisks.of(id, withoutBids));
        });
        if (leaving.size > 0) wakeIn(againMs);
        return Promise.all(commands);
      },
    };
  },
});

const withoutBids = { needs: [], answers: {}, isPatient: true };
