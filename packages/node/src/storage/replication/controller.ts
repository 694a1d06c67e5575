/**
 * The leader's controller of replicated volumes: it finds replicas, has copies made when they are due, and promotes within `max_loss`. To
 * promote a replica is to make its node the volume's own.
 */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { bidTopic, bidVersion, noReservation, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { isSettled } from "@aether/core/internal/cluster/generation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { reviewEach, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { isResponding, estimateLossMs, userOfVolume } from "@aether/core/internal/storage/failover/volume-failover";
import { workloadOfVolume } from "@aether/core/internal/workloads/placement/volume-users";
import { diskSetOf } from "@aether/core/internal/storage/failover/disk-set";
import { findRival } from "@aether/core/internal/storage/failover/volume-rival";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { AssignReplica, RecordVolumeCopy, ReviewReplica } from "@aether/core/internal/storage/volume/commands";
import { volumes, type Volume } from "@aether/core/internal/storage/volume/state";
import { needsIn } from "@aether/core/internal/workloads/secret/needs";
import type { Replication } from "@aether/core/internal/workloads/spec/spec";
import { replicationOf, specOfVolume } from "@aether/core/internal/storage/volume/replicas";
import { reviewReplica } from "@aether/core/internal/storage/volume/replica-review";
import { listBackupNeeds } from "@aether/core/internal/workloads/placement/backup-needs";
import { reasonOf } from "../../agent/workloads/tasks/record.ts";
import { bidRulesOf } from "../../workloads/scheduler/announcement.ts";
import { Candidates } from "../../workloads/scheduler/candidates.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import type { Copied, CopyRequest } from "./relay.ts";
import { needsOfGroup } from "@aether/core/internal/storage/claim/volume-group";
import { groupOfVolume } from "@aether/core/internal/storage/claim/application-volumes";
import { isDataGone } from "@aether/core/internal/storage/backup/gone-data";
import { whyAgentIsUnfit } from "@aether/core/internal/old-data/old-agent-work";
import {
  findSwitchingDisk,
  isCopied,
  isCopiedSinceStop,
  replicaDueAt,
} from "@aether/core/internal/storage/failover/with-standby";

export interface ReplicationPorts extends AuctionPorts {
  readonly copyVolume: (request: CopyRequest, signal: AbortSignal) => Promise<Copied>;
}

const stepsMax = 8;
const bidMs = 2_000;
const retryMs = 1_000;
const retryMsMax = 300_000;
/** The longest pause between two searches for a replica's node, and before the last copy of a volume that is no longer in use. */
const assignMsMax = 15_000;
/** A stream that stays open while a disk hangs must not hold its place for ever. The next copy goes on with the chunks of this one. */
const copyMsMax = 6 * 3_600_000;

export const replicationController = (ports: ReplicationPorts): NodeController => ({
  name: "volume-replicas",
  gapMs: 250,
  start: (context) => new Replicas(context, ports),
});

class Replicas implements Reconciler {
  readonly #context: ControllerContext;
  readonly #ports: ReplicationPorts;
  readonly #world: World;
  readonly #candidates: Candidates;
  /**
   * The volumes that have or want a replica, in the order in which they are served. The value counts a volume's consecutive failures, and
   * holds only while its row has this `index`, which changes with each new order for the volume.
   */
  readonly #watched = new Map<string, { readonly index: number; readonly failures: number; readonly notBefore: number } | null>();
  /** The steps under way, by volume. A step either finds a node for the replica, or makes one copy. */
  readonly #steps = new Map<string, { readonly index: number; readonly until: number; readonly ending: AbortController }>();

  constructor(context: ControllerContext, ports: ReplicationPorts) {
    this.#world = context.world;
    this.#ports = ports;
    this.#context = context;
    this.#candidates = new Candidates(context.world);
  }

  reconcile(wakeup: Wakeup, now: number): readonly Command[] {
    const world = this.#world;
    for (const id of reviewEach(world, wakeup, [volumes], (each) => (this.#hasOrWantsReplica(each) ? [each] : [])))
      this.#watched.set(id, this.#watched.get(id) ?? null);
    for (const [id, { index, until, ending }] of this.#steps)
      if (world.get(volumes, id)?.row.index !== index || now > until) ending.abort();
    if (!isSettled(world)) return [];
    const haveNodesChanged = this.#watched.size > 0 && this.#refreshNodes(wakeup);
    const commands: Command[] = [];
    for (const id of this.#watched.keys()) {
      const volume = world.get(volumes, id);
      const replication = replicationOf(world, id);
      if (volume === undefined || !this.#hasOrWantsReplica(id)) this.#watched.delete(id);
      else if (reviewReplica(world, volume, now).length > 0) commands.push(ReviewReplica.of(id, {}));
      else if (replication !== undefined && !this.#steps.has(id)) {
        // A changed node may now take the replica, so the pause after earlier failures is dropped.
        if (haveNodesChanged && volume.row.replica === null) this.#watched.set(id, null);
        const waitMs = this.#setDueAt(volume, replication, now) - now;
        if (waitMs > 0) this.#context.wakeIn(Math.min(waitMs, retryMsMax));
        else if (this.#steps.size < stepsMax) void this.#step(volume, replication, now);
      }
    }
    return commands;
  }

  stop(): void {
    for (const { ending } of this.#steps.values()) ending.abort();
  }

  #hasOrWantsReplica(id: string): boolean {
    const row = this.#world.get(volumes, id)?.row;
    return row?.wanted === "kept" && (row.replica !== null || replicationOf(this.#world, id) !== undefined);
  }

  /** Whether a node has changed in a way that matters to replicas. */
  #refreshNodes(wakeup: Wakeup): boolean {
    return reviewEach(this.#world, wakeup, [agents], (name) => [this.#candidates.refresh(name)]).includes(true);
  }

  /**
   * The first disk of a machine takes the step that copies them all. That is due when it is for any, and can be taken once all have their
   * replicas on one node.
   */
  #setDueAt(volume: Volume, replication: Replication, now: number): number {
    const { node, replica, index } = volume.row;
    const disks = this.#listCopied(volume);
    const last = this.#watched.get(volume.id);
    const notBefore = last?.index === index ? last.notBefore : 0;
    if (replica === null) return Math.max(notBefore, this.#dueAt(volume, replication, now));
    const canBeCopied = (disk: Volume): boolean =>
      disk.row.node === node && disk.row.replica?.node === replica.node && !this.#isHeldUp(disk);
    if (disks[0]?.id !== volume.id || !disks.every(canBeCopied)) return Infinity;
    return Math.max(notBefore, Math.min(...disks.map((disk) => this.#dueAt(disk, replication, now))));
  }

  /** The volumes of its set, without a database that has a standby. */
  #listCopied(volume: Volume): readonly Volume[] {
    return diskSetOf(this.#world, volume).filter((disk) => isCopied(this.#world, disk));
  }

  #isHeldUp(volume: Volume): boolean {
    const { node, used, promotion } = volume.row;
    if (!used || promotion !== null || !isResponding(this.#world, node)) return true;
    // There is nothing to copy before the restore, and with a new replica the volume would no longer count as lost.
    if (isDataGone(this.#world, volume)) return true;
    // A rival is a node that claims to have had this volume promoted to it. As the replica, it would set that newer data aside.
    if (findRival(this.#world, volume) !== undefined) return true;
    // While a restore or rollback swaps the data, a copy would have the old data or half of each, and count as one without loss.
    return this.#world.by(volumeJobs, "volume", volume.id).some(({ row }) => row.state === "swapping");
  }

  /** When the volume's next step is due, in cluster time. Infinity while none can or need be made. */
  #dueAt(volume: Volume, { everyMs }: Replication, now: number): number {
    const { replica } = volume.row;
    if (this.#isHeldUp(volume)) return Infinity;
    if (replica === null) return replicaDueAt(this.#world, volume);
    if (!isResponding(this.#world, replica.node, replica.incarnation)) return Infinity;
    if (replica.copy === null) return 0;
    // The database's writes wait for this copy.
    const isSwitching =
      findSwitchingDisk(this.#world, volume) !== undefined && userOfVolume(this.#world, volume.id) === undefined;
    if (isSwitching) return isCopiedSinceStop(this.#world, volume) ? Infinity : 0;
    // No record proves that the writers of an application's volume have ended before the last copy: see `estimateLossMs`.
    const mayChange = volume.row.shortName !== undefined || userOfVolume(this.#world, volume.id) !== undefined;
    if (mayChange) return replica.copy.asOf + everyMs;
    // No instance uses the volume, so one more copy is due only if the replica may still lack some writes.
    return estimateLossMs(this.#world, volume, now) === 0 ? Infinity : replica.copy.asOf + Math.min(everyMs, assignMsMax);
  }

  async #step(volume: Volume, replication: Replication, now: number): Promise<void> {
    const { id, row } = volume;
    const began = this.#ports.timers.now();
    const ending = new AbortController();
    const { index } = row;
    this.#steps.set(id, { index, until: now + copyMsMax, ending });
    const disks = row.replica === null ? [volume] : this.#listCopied(volume);
    const step = row.replica === null ? this.#assign(id) : this.#copy(disks, row.replica.node, replication, now, ending.signal);
    const hasCopied = await step.catch(async (error: unknown) => {
      // The first copy may come before the views that announce it.
      if (row.replica?.copy === null && this.#watched.get(id)?.index !== index) return false;
      await this.#record(disks, () => ({ fault: reasonOf(error) }));
      return false;
    });
    const last = this.#watched.get(id);
    const tookMs = this.#ports.timers.now() - began;
    const failures = last?.index === index ? last.failures : 0;
    // A copy that failed slowly may have paused the instance, so the rest is ten times as long as it took, up to `everyMs`.
    const restMs = Math.min(
      row.replica === null ? assignMsMax : retryMsMax,
      Math.max(backoffMs(retryMs, failures), Math.min(10 * tookMs, replication.everyMs)),
    );
    // Deleting and setting again moves the volume to the end of the order.
    for (const map of [this.#steps, this.#watched]) map.delete(id);
    this.#watched.set(id, hasCopied ? null : { index, failures: failures + 1, notBefore: now + tookMs + restMs });
    this.#context.wake();
  }

  /** Asks for bids, and submits them: the rule chooses the node. Resolves with false, because no copy was made. */
  async #assign(id: string): Promise<false> {
    const spec = specOfVolume(this.#world, id);
    if (spec === undefined) return false;
    const { pool } = spec.constraints;
    this.#candidates.refreshAll();
    const { nodes: names } = this.#candidates.select(spec.constraints);
    const ofLead = needsIn(this.#world, spec, workloadOfVolume(this.#world, id));
    const needs = [
      ...new Set([
        ...ofLead,
        ...listBackupNeeds(this.#world, spec),
        ...needsOfGroup(this.#world, groupOfVolume(this.#world, id)),
      ]),
    ];
    const requests = [{ pool, reservation: noReservation, needs }];
    const body: Announcement = { v: bidVersion, pools: { [pool]: bidRulesOf(this.#world, pool) }, requests };
    const replies = await this.#ports.askAgents({ names, topic: bidTopic, body, withinMs: bidMs });
    await this.#context.submit(
      AssignReplica.of(id, { bids: Object.fromEntries(replies.map((reply) => [reply.name, reply.body ?? null])) }),
    );
    return false;
  }

  /** Copies one volume, or all disks of a machine. */
  async #copy(
    disks: readonly Volume[],
    to: string,
    replication: Replication,
    now: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const [
      {
        id,
        row: { node },
      },
    ] = disks as readonly [Volume];
    const source = this.#world.get(agents, node)?.row.incarnation ?? 0;
    const began = this.#ports.timers.now();
    const isOfFolders = specOfVolume(this.#world, id)?.template.kind !== "vm";
    const set = disks.length === 1 ? undefined : { id: `${id} ${now}`, size: disks.length, ...(isOfFolders && { isOfFolders }) };
    const unfit = set && [node, to].find((name) => whyAgentIsUnfit(this.#world, name) !== null);
    if (unfit !== undefined) throw new Error(`the agent of ${unfit} ${whyAgentIsUnfit(this.#world, unfit)}`);
    // The other copies of a set would wait for ever for one that has failed.
    const ending = new AbortController();
    const copies = disks.map((disk) => {
      const { maxPauseMs } = replicationOf(this.#world, disk.id) ?? replication;
      const request = { volume: disk.id, index: disk.row.index, from: node, to, maxPauseMs, ...(set && { set }) };
      return this.#ports.copyVolume(request, AbortSignal.any([signal, ending.signal]));
    });
    const answers = await Promise.all(copies).finally(() => ending.abort());
    if (!answers.flatMap(({ afterMs, bytes }) => [afterMs, bytes]).every((count) => Number.isSafeInteger(count) && count >= 0))
      throw new Error(`${node} has sent no valid answer`);
    // The copy shows the volume as it was `afterMs` after the request or later. The sender's figure is capped by the time that has passed
    // here.
    const afterMs = Math.max(...answers.map((answer) => answer.afterMs));
    const asOf = Math.floor(now + Math.min(afterMs, this.#ports.timers.now() - began));
    return this.#record(disks, (at) => ({ asOf, bytes: answers[at]!.bytes, source }));
  }

  async #record(
    disks: readonly Volume[],
    outcomeOf: (index: number) => (typeof RecordVolumeCopy.Type)["outcome"],
  ): Promise<boolean> {
    const commands = disks.map(({ id, row }, at) => RecordVolumeCopy.of(id, { index: row.index, outcome: outcomeOf(at) }));
    return (await Promise.all(commands.map((command) => this.#context.submit(command)))).every(({ ok }) => ok);
  }
}
