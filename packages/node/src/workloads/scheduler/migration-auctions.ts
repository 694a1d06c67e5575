/** The leader's controller that asks for bids for the migrations which have no target yet. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { findLot, type Lot } from "@aether/core/internal/migration/vm/choose";
import { operations, targets } from "@aether/core/internal/maintenance/operation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { bidTopic, bidVersion, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { ChooseMigrationTarget } from "@aether/core/internal/migration/vm/commands";
import { migrationKind } from "@aether/core/internal/scheduling/mobility/migratable";
import { listBackupNeeds } from "@aether/core/internal/workloads/placement/backup-needs";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { bidRulesOf } from "./announcement.ts";
import { Candidates } from "./candidates.ts";
import type { AuctionPorts } from "./controller.ts";

/** A node starts QEMU to learn its machine types and CPU. The window ends early when all have answered. */
const withinMs = 5_000;
const againMs = 1_000;

export const migrationAuctionController = (ports: AuctionPorts): NodeController => ({
  name: "migration-auctions",
  start({ world, wakeIn }) {
    const candidates = new Candidates(world);
    return {
      async reconcile() {
        const open = world.by(operations, "is", "open").filter(({ row }) => row.kind === migrationKind);
        // A lot can wait for a backup, for a node's answer, or for its turn at a node.
        if (open.some(({ id }) => world.countBy(targets, "state", `${id}/preparing`) > 0)) wakeIn(againMs);
        const lots = open.flatMap(({ id }) => findLot(world, id) ?? []);
        if (lots.length > 0) candidates.refreshAll();
        return Promise.all(lots.map((lot) => askForBids(world, ports, candidates, lot)));
      },
    };
  },
});

async function askForBids(world: World, { askAgents }: AuctionPorts, candidates: Candidates, lot: Lot): Promise<Command> {
  const { spec, target, source } = lot;
  const ofBackups = listBackupNeeds(world, lot.workload.row.spec);
  const needs = [...lot.needs, ...ofBackups];
  const { constraints } = lot.workload.row.spec;
  const selection = spec.to === null ? candidates.select(constraints) : { nodes: [spec.to], others: [] };
  const names = selection.nodes.filter((name) => name !== spec.from && world.get(agents, name)?.row.contact === "reachable");
  // A target must be able to make the backups if the source is.
  if (ofBackups.length > 0) names.push(spec.from);
  const { pool } = constraints;
  const requests = [{ pool, reservation: source.row.reservation, needs }];
  const body: Announcement = { v: bidVersion, pools: { [pool]: bidRulesOf(world, pool) }, requests };
  const replies = names.length === 0 ? [] : await askAgents({ names, topic: bidTopic, body, withinMs });
  const heard = new Map(replies.map((reply) => [reply.name, reply.fault ?? reply.body]));
  const answers = Object.fromEntries(names.map((name) => [name, heard.get(name) ?? null]));
  return ChooseMigrationTarget.of(target.operation, { selection, needs, answers });
}
