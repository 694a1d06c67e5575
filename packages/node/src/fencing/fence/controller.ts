/**
 * The leader's controller of fences: reviews the nodes that a change concerns, and runs the levels that are due. A review finds the next
 * event of a node's fence, such as that it opens or closes. A level is one method of fencing: a switch that cuts the power, or the wait for
 * the end of a lease.
 */
import { effectiveFenceLevels } from "@aether/core/internal/cluster/fence-levels/effective-levels";
import { protections } from "@aether/core/internal/maintenance/protection/state";
import { beatMs, suspectedMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { AllowFailover, reviewedMax, ReviewFences, StartFenceLevel } from "@aether/core/internal/fencing/fence/commands";
import { findFailoverWait } from "@aether/core/internal/fencing/fence/failover";
import { Guards } from "@aether/core/internal/fencing/fence/guards";
import { review, nextStartTime } from "@aether/core/internal/fencing/fence/review";
import { fences } from "@aether/core/internal/fencing/fence/state";
import type { Step } from "@aether/core/internal/fencing/fence/steps";
import { fenceStates } from "@aether/core/internal/fencing/fence/transitions";
import { fencings } from "@aether/core/internal/fencing/levels/state";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import { members } from "@aether/core/internal/cluster/member/state";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { FenceLevelRun, type FencePorts } from "./level-run.ts";

/** Fence devices in use at a time. */
const devicesMax = 64;
/** Levels started in one pass. They are few, because the pool's guard reads every agent for each start. */
const startsMax = 8;
/** A new leader starts no fence of its own accord for this long: the silence in the rows may be that of an outage. */
const newLeaderMs = suspectedMs + beatMs;
/** A guard depends on other nodes, so any change concerns all open fences. Many of them are reviewed less often. */
const pauseMsPerFence = 2;

export const fenceController = (ports: FencePorts): NodeController => ({
  name: "fences",
  gapMs: 100,
  start: (context) => new Fencer(context, ports),
});

interface Running {
  readonly abort: AbortController;
  readonly usesSwitch: boolean;
  /** Set once the level's start is committed. */
  step?: Step | undefined;
  done?: Promise<void>;
}

class Fencer implements Reconciler {
  readonly #context: ControllerContext;
  readonly #ports: FencePorts;
  readonly #mayStartAt: number;
  readonly #running = new Map<string, Running>();
  /** Nodes whose level is due, the longest waiting first, and whether it uses a switch. */
  readonly #due = new Map<string, boolean>();
  /** Nodes that await a failover, and since when this leader has known the entry that records each as lost. */
  readonly #lost = new Map<string, { readonly lostIndex: number; readonly since: number }>();
  #reviewAllAt = -Infinity;

  constructor(context: ControllerContext, ports: FencePorts) {
    this.#context = context;
    this.#ports = ports;
    this.#mayStartAt = ports.timers.now() + newLeaderMs;
  }

  reconcile(wakeup: Wakeup, now: number): readonly Command[] {
    const { world } = this.#context;
    const guards = new Guards(world);
    const toReview = new Array<string>();
    const concerned = this.#concerned(wakeup);
    for (const node of concerned) {
      if (review(world, guards, node, now) === null) this.#act(node, now);
      else toReview.push(node);
    }
    for (const node of toReview) this.#due.delete(node);
    this.#startDue();
    // One command for each `reviewedMax` nodes whose fences have an event to record.
    const reviews = toReview.flatMap((node, at) =>
      at % reviewedMax === 0 ? ReviewFences.of(node, { names: toReview.slice(at, at + reviewedMax) }) : [],
    );
    return [...reviews, ...concerned.flatMap((node) => this.#failOver(node, guards))];
  }

  async stop(): Promise<void> {
    const running = [...this.#running.values()];
    for (const { abort } of running) abort.abort();
    for (const { done } of running) await done;
  }

  #concerned(wakeup: Wakeup): readonly string[] {
    const { world, wakeIn } = this.#context;
    const nodes = new Set(
      [fences, fencings, agents, members, cloudInstances, protections].flatMap(({ name }) => changedIds(wakeup, name)),
    );
    if (wakeup.sweep)
      for (const { id } of [
        ...world.all(fences),
        ...["suspected", "lost"].flatMap((contact) => world.by(agents, "silent", contact)),
      ])
        nodes.add(id);
    const time = this.#ports.timers.now();
    if (time < this.#reviewAllAt) wakeIn(this.#reviewAllAt - time);
    else {
      const open = fenceStates.flatMap((state) => (state === "closed" ? [] : world.by(fences, "state", state)));
      for (const { id } of open) nodes.add(id);
      this.#reviewAllAt = time + open.length * pauseMsPerFence;
    }
    return [...nodes].toSorted();
  }

  /**
   * For a fence whose row is up to date: aborts a run that the row has left behind, or marks the next level as due, or sets a timer for it.
   */
  #act(node: string, now: number): void {
    const { world, wakeIn } = this.#context;
    const row = world.get(fences, node)?.row;
    const running = this.#running.get(node);
    const isOvertaken = running?.step !== undefined && (row?.step !== running.step.step || row.trying === null);
    if (isOvertaken) running.abort.abort();
    if (running !== undefined || row === undefined) return;
    // A new leader's wait does not apply to a fence that an operator asked for, or that an earlier leader has begun.
    const isUrgent = row.cause === "operator" || row.state === "acting";
    const waitMs = Math.max(nextStartTime(world, node, row) - now, isUrgent ? 0 : this.#mayStartAt - this.#ports.timers.now());
    if (waitMs <= 0)
      return void this.#due.set(node, (effectiveFenceLevels(world, node)[row.position]?.type ?? "lease") !== "lease");
    this.#due.delete(node);
    wakeIn(waitMs);
  }

  /** The wait runs beside the fence's levels, on the monotonic clock. A new leader begins it again. */
  #failOver(node: string, guards: Guards): readonly Command[] {
    const wait = findFailoverWait(this.#context.world, node, guards);
    if (wait === null) {
      this.#lost.delete(node);
      return [];
    }
    const { lostIndex, waitMs } = wait;
    const time = this.#ports.timers.now();
    const known = this.#lost.get(node);
    const since = known?.lostIndex === lostIndex ? known.since : time;
    this.#lost.set(node, { lostIndex, since });
    const waitedMs = Math.floor(time - since);
    if (waitedMs >= waitMs) return [AllowFailover.of(node, { lostIndex, waitedMs })];
    this.#context.wakeIn(waitMs - waitedMs);
    return [];
  }

  #startDue(): void {
    let starts = 0;
    let switches = [...this.#running.values()].filter(({ usesSwitch }) => usesSwitch).length;
    for (const [node, usesSwitch] of this.#due) {
      if (usesSwitch && switches++ >= devicesMax) continue;
      if (starts++ === startsMax) return this.#context.wake();
      const started: Running = { abort: new AbortController(), usesSwitch };
      this.#due.delete(node);
      this.#running.set(node, started);
      started.done = this.#run(node, started);
    }
  }

  async #run(node: string, running: Running): Promise<void> {
    const { submit, wake } = this.#context;
    if (failpoints.at !== null) await failpoints.at("beforeFenceLevel");
    const answer = await submit(StartFenceLevel.of(node, {}));
    running.step = answer.ok ? ((answer.answer ?? undefined) as Step | undefined) : undefined;
    if (running.step !== undefined)
      await new FenceLevelRun({ ...this.#ports, submit }, node, running.step, running.abort.signal).run();
    this.#running.delete(node);
    wake();
  }
}
