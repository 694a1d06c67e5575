/**
 * Carries out the plans for instances, a few calls at once, and records what came of them. An intent is in the log before its call, so a new
 * leader finds what the old one had begun and repeats it: every call is idempotent. An executor lives for one leadership at most.
 *
 * An instance here is a node's machine in the cloud. A node's plan is to submit a command (`say`), to make a call, or to wait. A condition
 * is a condition that is shown to operators until it is resolved.
 */
import {
  RaiseInstanceCondition,
  ResolveInstanceCondition,
} from "@aether/core/internal/cluster/cloud-instance-condition/commands";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import {
  planNodes,
  type Call,
  type ProvisioningSettings,
  type Observation,
} from "@aether/core/internal/maintenance/provisioning/plan";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { WantInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { cloudInstances, type CloudInstanceRow } from "@aether/core/internal/cluster/cloud-instance/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { fencings } from "@aether/core/internal/fencing/levels/state";
import { members } from "@aether/core/internal/cluster/member/state";
import type { Log } from "../../base/process/log.ts";
import { BackOff } from "../../cluster/runner/back-off.ts";
import type { ControllerContext } from "../../cluster/runner/controller.ts";
import type { ConditionText, Outcome } from "./calls.ts";

type Work = (signal: AbortSignal) => Promise<Outcome>;

/** Work that concerns no single node. */
export interface PeriodicTask {
  /** Contains a space, so that it is no node's name. */
  readonly name: string;
  /** What is due now, or null. Asked in every pass. */
  readonly due: () => Work | null;
  /** When it is due again if no row changes, in cluster time. */
  readonly nextAt: () => number;
  /** What the work is to achieve. A new goal ends the back-off, so that a port that cannot open does not keep another from closing. */
  readonly goal?: () => string;
}

/** All that the executor needs of a cloud. */
export interface Cloud {
  readonly settings: ProvisioningSettings;
  /** Digest of all that the vendor would be asked for. */
  readonly specDigest: (who: Pick<CloudInstanceRow, "node" | "attempt" | "zone" | "size" | "agent" | "program">) => string;
  /** Where a new attempt's machine is to fetch the program, unless it has another source. */
  readonly offerProgram?: (who: Pick<CloudInstanceRow, "node" | "attempt">) => CloudInstanceRow["program"];
  /** The hash of the token in an agent's user data. */
  readonly agentTokenHash: (who: Pick<CloudInstanceRow, "node" | "attempt">) => string;
  readonly call: (call: Call, signal: AbortSignal) => Promise<Outcome>;
  readonly tasks: readonly PeriodicTask[];
  /** Further tasks, which come and go with rows. Asked in every pass. */
  readonly listTasks?: () => readonly PeriodicTask[];
}

export interface ExecutorParts extends ControllerContext {
  readonly cluster: { readonly name: string };
  readonly cloud: Cloud;
  /** Whether this member surely leads, and its rows show all that had been acknowledged before the call. */
  readonly caughtUp: () => Promise<boolean>;
  readonly log: Log;
  /** Cluster time. */
  readonly now: () => number;
  /** For how long this member has known a leader without a break. A gap as short as an election is no break. */
  readonly steadyMs?: number;
}

/** The nouns whose ids are names of nodes that may have an instance. */
export const plannedNouns = [members.name, agents.name, cloudInstances.name, fences.name, fencings.name];
/** Calls to the vendor at once. */
export const atOnce = 4;
/** Shortest and longest back-off: after a refused command, after a call that must be repeated, and after a call that raised a condition. */
const refusedMs = [500, 10_000] as const;
const againMs = [2_000, 120_000] as const;
const conditionMs = [60_000, 600_000] as const;

/** A key is the name of a node or of a periodic task. */
export class ProvisioningExecutor {
  readonly #parts: ExecutorParts;
  readonly #leadingSince: number;
  /** What the cloud last showed of each node's machine. */
  readonly #seen = new Map<string, Observation>();
  /** When to plan for a node again though its rows have not changed. A node that is as wanted is not in here. */
  readonly #agenda = new Map<string, number>();
  /** By key. `least` tells which kind of back-off it is: a failure of another kind starts a new one. */
  readonly #backOffs = new Map<string, { readonly least: number; readonly backOff: BackOff }>();
  /** The last goal of each periodic task. */
  readonly #goals = new Map<string, string>();
  /** The area of each key whose condition is not resolved. */
  readonly #conditions = new Map<string, ConditionText["area"]>();
  /** Calls that wait for their turn, oldest first. Those about agents' machines come last: there may be thousands. */
  readonly #queued = { first: new Map<string, Work>(), last: new Map<string, Work>() };
  readonly #running = new Map<string, { readonly done: Promise<void>; readonly abort: AbortController }>();
  #stopped = false;
  #swept = false;

  constructor(parts: ExecutorParts) {
    this.#parts = parts;
    this.#leadingSince = parts.now();
  }

  /** Plans for the nodes that changed or are due, submits their commands and begins their calls. Does not wait for the calls. */
  async pass(wakeup: Wakeup): Promise<void> {
    const { world, cloud, wakeIn } = this.#parts;
    const now = this.#parts.now();
    const facts = {
      world,
      seen: this.#seen,
      leadingSince: this.#leadingSince,
      steadySince: this.#leadingSince - (this.#parts.steadyMs ?? 0),
    };
    const plans = planNodes(facts, cloud.settings, now, wakeup.sweep || !this.#swept ? "all" : this.#namesOf(wakeup, now));
    const commands = plans.flatMap(({ node, act }) =>
      act?.do === "say" && !this.#running.has(node) ? [this.#withSpec(act.command)] : [],
    );
    this.#swept = true;
    for (const { node, act, nextAt } of plans) {
      const retryAt = this.#queueWork(node, act?.do === "call" ? (signal) => this.#callNow(act, signal) : null, now);
      const at = Math.min(nextAt, retryAt);
      if (at === Infinity) this.#agenda.delete(node);
      else this.#agenda.set(node, at);
      if (act === null && at === Infinity) this.#forget(node);
    }
    for (const { name, due, nextAt, goal } of [...cloud.tasks, ...(cloud.listTasks?.() ?? [])]) {
      if (goal !== undefined && !this.#running.has(name)) this.#noteGoal(name, goal());
      wakeIn(this.#queueWork(name, due(), now) - now);
      if (nextAt() > now) wakeIn(nextAt() - now);
    }
    this.#beginQueued();
    await Promise.all(commands.map((command) => this.#submitPlanned(command)));
    wakeIn([...this.#agenda.values()].reduce((a, b) => Math.min(a, b), Infinity) - this.#parts.now());
  }

  /** Keys that calls are under way for. */
  get calling(): readonly string[] {
    return [...this.#running.keys()];
  }

  /** Resolves when no call is under way. */
  async idle(): Promise<void> {
    while (this.#running.size > 0) await Promise.all([...this.#running.values()].map(({ done }) => done));
  }

  /** Aborts the calls under way; the next executor goes on with them. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const { abort } of this.#running.values()) abort.abort();
    await this.idle();
  }

  /** For a node that needs no call. No later call would end its condition, and an old absence must not count towards a later proof. */
  #forget(node: string): void {
    this.#conditions.delete(node);
    this.#seen.delete(node);
  }

  #noteGoal(task: string, goal: string): void {
    if (this.#goals.get(task) !== goal) this.#backOffs.delete(task);
    this.#goals.set(task, goal);
  }

  #isActive(): boolean {
    return !this.#stopped && this.#parts.isActive();
  }

  #namesOf(wakeup: Wakeup, now: number): readonly string[] {
    const names = new Set(plannedNouns.flatMap((noun) => changedIds(wakeup, noun)));
    for (const [node, at] of this.#agenda) if (at <= now) names.add(node);
    return [...names];
  }

  /** Replaces the key's queued work. Returns the end of the back-off that holds it back, or Infinity. */
  #queueWork(key: string, work: Work | null, now: number): number {
    const until = this.#backOffs.get(key)?.backOff.until ?? now;
    const queue = this.#parts.world.get(cloudInstances, key)?.row.agent === undefined ? this.#queued.first : this.#queued.last;
    if (work !== null && until <= now && !this.#running.has(key)) queue.set(key, work);
    else queue.delete(key);
    return work !== null && until > now ? until : Infinity;
  }

  /**
   * Completes a `WantInstance` with what the pure planner cannot know: the digest of the vendor's request, the program, and the hash
   * of an agent's token.
   */
  #withSpec(command: Command): Command {
    if (command.type !== WantInstance.type) return command;
    const { cloud } = this.#parts;
    const { id: node, attempt, zone, size, why, agent } = command as typeof WantInstance.Type;
    const program = cloud.offerProgram?.({ node, attempt });
    const machine = {
      attempt,
      zone,
      size,
      ...(program && { program }),
      ...(agent && { agent: { ...agent, hash: cloud.agentTokenHash({ node, attempt }) } }),
    };
    return WantInstance.of(node, { ...machine, spec: cloud.specDigest({ node, ...machine }), why });
  }

  async #submitPlanned(command: Command): Promise<void> {
    if (!(await this.#submit(command))) this.#agenda.set(command.id, this.#backOffAfterFailure(command.id, refusedMs));
  }

  /** Whether it was accepted. */
  async #submit(command: Command): Promise<boolean> {
    const { log, submit } = this.#parts;
    const answer = await submit(command);
    const { type, id, ...fields } = command;
    if (!answer.ok) {
      const { reason, message } = answer.rejection;
      log.warn("fleet-refused", { command: type, id, reason, message });
    } else if (answer.changed) log.info("fleet", { command: type, id, facts: JSON.stringify(fields), index: answer.index });
    return answer.ok;
  }

  #beginQueued(): void {
    this.#beginFrom(this.#queued.first);
    this.#beginFrom(this.#queued.last);
  }

  /** Nothing is submitted or begun for a node while its call runs, so it is planned for again when the call ends. */
  #beginFrom(queue: Map<string, Work>): void {
    for (const [key, work] of queue) {
      if (this.#running.size >= atOnce || !this.#isActive()) return;
      queue.delete(key);
      const abort = new AbortController();
      const done = this.#run(key, work, abort.signal).finally(() => {
        this.#running.delete(key);
        if (this.#parts.world.get(cloudInstances, key) !== undefined) this.#agenda.set(key, 0);
        this.#parts.wake();
        this.#beginQueued();
      });
      this.#running.set(key, { done, abort });
    }
  }

  /** Only the current leader makes a call, and only while it still leads does it write the receipt. */
  async #run(key: string, work: Work, signal: AbortSignal): Promise<void> {
    try {
      if (!(await this.#parts.caughtUp()) || !this.#isActive()) return;
      const outcome = await work(signal);
      if (!this.#isActive()) return;
      await this.#record(key, outcome);
    } catch (error) {
      if (signal.aborted) return;
      this.#parts.log.error("fleet-failed", { what: key, message: errorText(error) });
      this.#backOffAfterFailure(key, againMs);
    }
  }

  /** Skips the call if the machine's row has changed its attempt or state since the call was planned. */
  #callNow(call: Call, signal: AbortSignal): Promise<Outcome> {
    const row = this.#parts.world.get(cloudInstances, call.node)?.row;
    const fits = row?.attempt === call.attempt && statesOf[call.call].includes(row.state);
    if (!fits) return Promise.resolve({ receipts: [], observation: null, again: false, condition: null });
    return this.#parts.cloud.call(call, signal);
  }

  async #record(key: string, { receipts, observation, again, condition }: Outcome): Promise<void> {
    if (observation !== null) this.#note(key, observation);
    if (condition !== null) await this.#raise(key, condition);
    if (again) this.#backOffAfterFailure(key, condition === null ? againMs : conditionMs);
    else {
      this.#backOffs.delete(key);
      this.#conditions.delete(key);
      await this.#resolve();
    }
    for (const receipt of receipts) await this.#submit(receipt);
  }

  /** Remembers an observation, and since when the same machine has been absent. */
  #note(node: string, observation: NonNullable<Outcome["observation"]>): void {
    const { instance, state } = observation;
    const at = this.#parts.now();
    const before = this.#seen.get(node);
    const since = before?.instance === instance ? before.absentSince : null;
    this.#seen.set(node, { ...observation, at, absentSince: state === "absent" ? (since ?? at) : null });
  }

  /** Returns when the wait ends. */
  #backOffAfterFailure(key: string, [least, most]: readonly [number, number]): number {
    const before = this.#backOffs.get(key);
    const backOff = before?.least === least ? before.backOff : new BackOff(least, most);
    backOff.failed(this.#parts.now());
    this.#backOffs.set(key, { least, backOff });
    return backOff.until;
  }

  async #raise(key: string, condition: ConditionText): Promise<void> {
    this.#conditions.set(key, condition.area);
    const { cluster, log } = this.#parts;
    log.warn("fleet-trouble", { ...condition });
    await this.#submit(RaiseInstanceCondition.of(cluster.name, condition));
  }

  /** After a successful call, resolves each area in which no key still fails. One from an earlier leader is raised again if it still holds. */
  async #resolve(): Promise<void> {
    const { world, cluster } = this.#parts;
    for (const { area } of conditionsOf(world).troubles) {
      const isFailing = [...this.#conditions.values()].includes(area);
      if (!isFailing) await this.#submit(ResolveInstanceCondition.of(cluster.name, { area }));
    }
  }
}

/** In which states of the row a call is made. */
const statesOf: Readonly<Record<Call["call"], readonly CloudInstanceRow["state"][]>> = {
  ensure: ["wanted"],
  look: ["accepted", "running", "enrolled"],
  enrol: ["running"],
  delete: ["removing"],
};
