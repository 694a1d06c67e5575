/** The leader's controller that asks for bids for the volumes' migrations which have no target yet. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { operations, targets } from "@aether/core/internal/maintenance/operation/state";
import { constraintsOfMove, findMoveLot, type MoveLot } from "@aether/core/internal/migration/volume/choose";
import { volumeMigration } from "@aether/core/internal/migration/volume/kind";
import { ChooseVolumeTarget } from "@aether/core/internal/migration/volume/commands";
import { bidTopic, bidVersion, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { bidRulesOf } from "../../workloads/scheduler/announcement.ts";
import { Candidates } from "../../workloads/scheduler/candidates.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";

/** A node may have to mount an export. The window ends early when all have answered. */
const withinMs = 10_000;
const againMs = 1_000;

export const volumeTargetController = (ports: AuctionPorts): NodeController => ({
  name: "volume-migration-auctions",
  start({ world, wakeIn }) {
    const candidates = new Candidates(world);
    return {
      async reconcile() {
        const open = world.by(operations, "is", "open").filter(({ row }) => row.kind === volumeMigration.name);
        // A lot can wait for a backup, or for a node's answer.
        if (open.some(({ id }) => world.countBy(targets, "state", `${id}/preparing`) > 0)) wakeIn(againMs);
        const lots = open.flatMap(({ id }) => findMoveLot(world, id) ?? []);
        if (lots.length > 0) candidates.refreshAll();
        return Promise.all(lots.map((lot) => askForBids(world, ports, candidates, lot)));
      },
    };
  },
});

async function askForBids(world: World, { askAgents }: AuctionPorts, candidates: Candidates, lot: MoveLot): Promise<Command> {
  const { plan, target, reservation } = lot;
  const needs = [...lot.needs, ...lot.backupNeeds];
  const constraints = constraintsOfMove(world, plan);
  const { pool } = constraints;
  const selection = plan.to === null ? candidates.select(constraints) : { nodes: [plan.to], others: [] };
  const names = [...new Set([plan.from, ...selection.nodes])].filter(
    (name) => world.get(agents, name)?.row.contact === "reachable",
  );
  const body: Announcement = {
    v: bidVersion,
    pools: { [pool]: bidRulesOf(world, pool) },
    requests: [{ pool, reservation, needs }],
  };
  const replies = names.length === 0 ? [] : await askAgents({ names, topic: bidTopic, body, withinMs });
  const answers = Object.fromEntries(replies.map((reply) => [reply.name, reply.fault ?? reply.body ?? null]));
  return ChooseVolumeTarget.of(target.operation, { selection, needs, answers });
}
