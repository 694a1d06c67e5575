/** The leader's controller of jobs on volumes: it takes their steps, keeps their schedules, and asks for bids where a job needs a node. */
import { protections } from "@aether/core/internal/maintenance/protection/state";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { bidTopic, bidVersion, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { generations, isSettled } from "@aether/core/internal/cluster/generation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { migrations } from "@aether/core/internal/migration/vm/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { siteProfiles } from "@aether/core/internal/sites/profile/state";
import { planDispatch, buildBidRequest } from "@aether/core/internal/storage/backup/dispatch";
import { dropEveryMs, hasFullDisk, lowPoolsOf } from "@aether/core/internal/storage/backup/low-pools";
import { reviewVolume } from "@aether/core/internal/storage/backup/review";
import { catalogs } from "@aether/core/internal/storage/backup/state";
import { AssignVolumeJob, ReviewVolumeJobs } from "@aether/core/internal/storage/job/commands";
import { parentOf, volumeJobs, type VolumeJob } from "@aether/core/internal/storage/job/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { specOfVolume } from "@aether/core/internal/storage/volume/replicas";
import { bidRulesOf } from "../../workloads/scheduler/announcement.ts";
import { Candidates } from "../../workloads/scheduler/candidates.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { volumesOfWorkload } from "@aether/core/internal/workloads/placement/volume-users";

const bidMs = 2_000;
const retryMs = 5_000;
const askingMax = 8;

export const volumeJobController = (ports: AuctionPorts): NodeController => ({
  name: "volume-jobs",
  // Late for `class`, `cluster`, `node`, `node-role`, `node-system`, `operation-target`, `pool`, `successor`, `tenant`, `vm-snapshot`,
  // `volume-migration`: they can hold a job back, as an open migration or a quota does, or shape its bid and its end.
  // Late for `artifact`, `secret`, `secret-store`, `vm-network`: they shape what a bidder must have, and bids are asked for again.
  // Late for `app-service`, `deployment`: the releases that an application heads for say which services share its volumes.
  // Needs no wake-up for `roster`: a restore only rewrites it, in the entry that orders the swaps.
  watches: [
    volumeJobs,
    catalogs,
    volumes,
    workloads,
    placements,
    agents,
    fences,
    generations,
    migrations,
    siteProfiles,
    protections,
  ].map(({ name }) => name),
  start: (context) => new VolumeJobs(context, ports),
});

class VolumeJobs implements Reconciler {
  readonly #context: ControllerContext;
  readonly #ports: AuctionPorts;
  readonly #world: World;
  readonly #candidates: Candidates;
  /** Jobs that need bids, and when to ask. Infinity while the nodes are being asked. */
  readonly #askAt = new Map<string, number>();
  /** The nodes with a storage pool below its reserve, or a full disk. Time alone lets their volumes' next snapshots go. */
  readonly #lowNodes = new Set<string>();
  /** Errors from asking for bids. The next pass throws them, so that the runner logs them and backs off. */
  readonly #errors: unknown[] = [];

  constructor(context: ControllerContext, ports: AuctionPorts) {
    this.#world = context.world;
    this.#ports = ports;
    this.#context = context;
    this.#candidates = new Candidates(context.world);
  }

  reconcile(wakeup: Wakeup, now: number): readonly Command[] {
    if (this.#errors.length > 0) throw this.#errors.pop();
    const world = this.#world;
    // After a recovery, no work is placed until the new generation is settled.
    if (!isSettled(world)) return [];
    const commands: Command[] = [];
    for (const volume of new Set([...this.#concerned(wakeup), ...this.#inLowPools(wakeup)])) {
      // A dry run of the rule: the command is submitted only if it would record something.
      if (reviewVolume(world, volume, now, "").length > 0) commands.push(ReviewVolumeJobs.of(volume, {}));
      for (const { id, row } of world.by(volumeJobs, "volume", volume))
        if (row.state === "queued" && !this.#askAt.has(id)) this.#askAt.set(id, 0);
    }
    let asking = [...this.#askAt.values()].filter((at) => at === Infinity).length;
    for (const [id, at] of this.#askAt) {
      if (at === Infinity) continue;
      const job = world.get(volumeJobs, id);
      // Only a dispatch with `among` needs bids. Any other has its node already, or must wait.
      const dispatch = job?.row.state === "queued" ? planDispatch(world, job) : undefined;
      const waitMs = at - this.#ports.timers.now();
      if (job === undefined || dispatch === undefined || !("among" in dispatch)) this.#askAt.delete(id);
      else if (waitMs > 0) this.#context.wakeIn(waitMs);
      else if (asking++ < askingMax) void this.#assign(job, dispatch.among);
    }
    return commands;
  }

  #inLowPools(wakeup: Wakeup): readonly string[] {
    const world = this.#world;
    for (const node of wakeup.sweep ? Array.from(world.all(agents), ({ id }) => id) : changedIds(wakeup, agents.name))
      if (lowPoolsOf(world, node).length > 0 || hasFullDisk(world, node)) this.#lowNodes.add(node);
      else this.#lowNodes.delete(node);
    if (this.#lowNodes.size > 0) this.#context.wakeIn(dropEveryMs / 4);
    return [...this.#lowNodes].flatMap((node) => world.by(volumes, "kept", node).map(({ id }) => id));
  }

  /** The ids of the volumes whose jobs this wakeup may affect. */
  #concerned(wakeup: Wakeup): readonly string[] {
    const world = this.#world;
    const changed = ({ name }: { readonly name: string }) => changedIds(wakeup, name);
    const ofJobs = (jobs: Iterable<VolumeJob>) => Array.from(jobs, ({ row }) => row.volume);
    if (wakeup.sweep || changed(generations).length + changed(siteProfiles).length > 0)
      return [
        ...[...world.all(volumes), ...world.all(catalogs)].map(({ id }) => id),
        ...ofJobs(world.all(volumeJobs)),
      ].toSorted();
    // Any job may wait for a node, or for another job's end.
    const hasEnded = changed(volumeJobs).some((id) => world.get(volumeJobs, id)?.row.endedAt != null);
    const mayUnblockJobs = hasEnded || [agents, fences, migrations, protections].some((table) => changed(table).length > 0);
    // The jobs of a set also wait for each other's orders and steps.
    const hasSetChanged = changed(volumeJobs).some((id) => world.get(volumeJobs, id)?.row.set !== undefined);
    return [
      ...(hasSetChanged ? ofJobs(world.by(volumeJobs, "open", "queued").filter(({ row }) => row.set !== undefined)) : []),
      ...changed(volumes),
      ...changed(catalogs),
      ...changed(volumeJobs).map(parentOf),
      ...wakeup.due.flatMap(({ noun, id }) => (noun === catalogs.name ? id : [])),
      ...(changed(placements).length > 0 ? ofJobs(world.by(volumeJobs, "open", "staged")) : []),
      ...changed(workloads).flatMap((name) => [
        ...[...volumesOfWorkload(world, name), ...world.by(volumes, "user", name), ...world.by(catalogs, "workload", name)].map(
          ({ id }) => id,
        ),
        ...ofJobs(world.by(volumeJobs, "workload", name)),
      ]),
      ...(mayUnblockJobs ? ofJobs(world.by(volumeJobs, "open", "yes")) : []),
    ];
  }

  /**
   * Asks for bids, and submits them: the rule chooses the node. `among` are the nodes to ask, or null for all that match the workload. A
   * job that is still queued afterwards is tried again after `retryMs`.
   */
  async #assign(job: VolumeJob, among: readonly string[] | null): Promise<void> {
    this.#askAt.set(job.id, Infinity);
    try {
      const constraints = specOfVolume(this.#world, job.row.volume)?.constraints;
      if (constraints === undefined) return;
      const { pool } = constraints;
      this.#candidates.refreshAll();
      const names = among ?? this.#candidates.select(constraints).nodes;
      const requests = [{ pool, ...buildBidRequest(this.#world, job) }];
      const body: Announcement = { v: bidVersion, pools: { [pool]: bidRulesOf(this.#world, pool) }, requests };
      const replies = await this.#ports.askAgents({ names, topic: bidTopic, body, withinMs: bidMs });
      const bids = Object.fromEntries(names.map((name) => [name, replies.find((reply) => reply.name === name)?.body ?? null]));
      await this.#context.submit(AssignVolumeJob.of(job.id, { bids }));
    } catch (error) {
      this.#errors.push(error);
    } finally {
      this.#askAt.set(job.id, this.#ports.timers.now() + retryMs);
      this.#context.wake();
    }
  }
}
