/** The leader's controller of jobs on volumes: it takes their steps, keeps their schedules, and asks for bids where a job needs a node. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { bidTopic, bidVersion, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { isSettled } from "@aether/core/internal/cluster/generation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { planDispatch, buildBidRequest } from "@aether/core/internal/storage/backup/dispatch";
import { dropEveryMs, hasFullDisk, lowPoolsOf } from "@aether/core/internal/storage/backup/low-pools";
import { reviewVolume } from "@aether/core/internal/storage/backup/review";
import { catalogs } from "@aether/core/internal/storage/backup/state";
import { databases } from "@aether/core/internal/storage/database/state";
import { AssignVolumeJob, ReviewVolumeJobs } from "@aether/core/internal/storage/job/commands";
import { volumeJobs, type VolumeJob } from "@aether/core/internal/storage/job/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { specOfVolume } from "@aether/core/internal/storage/volume/replicas";
import { bidRulesOf } from "../../workloads/scheduler/announcement.ts";
import { Candidates } from "../../workloads/scheduler/candidates.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";

const bidMs = 2_000;
const retryMs = 5_000;
const askingMax = 8;

export const volumeJobController = (ports: AuctionPorts): NodeController => ({
  name: "volume-jobs",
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
    const { outdated, review } = subjectsOf(world, wakeup, [volumes, catalogs, volumeJobs, databases]);
    // A job is reviewed with its volume, which may have no row yet.
    const concerned = outdated.map((id) => world.get(volumeJobs, id)?.row.volume ?? id);
    const commands = [...new Set([...concerned, ...this.#inLowPools(wakeup)])].flatMap((volume) =>
      review(volume, () => this.#review(volume, now)),
    );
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
    const { outdated, review } = subjectsOf(world, wakeup, [agents]);
    for (const node of outdated)
      if (review(node, () => lowPoolsOf(world, node).length > 0 || hasFullDisk(world, node))) this.#lowNodes.add(node);
      else this.#lowNodes.delete(node);
    if (this.#lowNodes.size > 0) this.#context.wakeIn(dropEveryMs / 4);
    return [...this.#lowNodes].flatMap((node) => world.by(volumes, "kept", node).map(({ id }) => id));
  }

  #review(volume: string, now: number): readonly Command[] {
    const world = this.#world;
    for (const job of world.by(volumeJobs, "volume", volume)) {
      const needsBids = job.row.state === "queued" && "among" in planDispatch(world, job);
      if (needsBids && !this.#askAt.has(job.id)) this.#askAt.set(job.id, 0);
    }
    // A dry run of the rule: the command is submitted only if it would record something.
    return reviewVolume(world, volume, now, "").length > 0 ? [ReviewVolumeJobs.of(volume, {})] : [];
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
