/**
 * Decides when a node tries a feature out, by starting something as a workload would. The rules, in their order:
 *
 * 1. A feature that a workload has used under this agent needs no trial. So no trial can keep the successor of a running instance from its node.
 *    Nor does a feature for which an operator has labelled the node, since a trial can be wrong.
 * 2. The first need runs the trial; the agent's start does not.
 * 3. A trial that is slow counts as passed, because a busy node is not a broken one.
 * 4. An outcome holds until the host changes. A failure holds for half a minute at most, since not every remedy shows as a change.
 */
import { statSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { listTriedFeatures, type triedNeeds } from "@aether/core/internal/workloads/spec/needs";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { ToolTimedOut } from "../tool.ts";

/** Processes have a trial only in `aether node check`. */
export type Feature = "processes" | "network" | keyof typeof triedNeeds;
export type Outcome = { readonly state: "passed" | "slow" } | { readonly state: "failed"; readonly why: string };

export interface TrialPorts {
  /** Rejects with the reason. */
  readonly run: (feature: Feature) => Promise<void>;
  readonly runs: Launcher["runs"];
  /** Of the node. */
  readonly labels: () => Readonly<Record<string, string>>;
  /** A text that is another after each change of the host that may matter. */
  readonly readHostState: () => string;
  readonly now: () => number;
  readonly waitMs: number;
}

interface Attempt {
  readonly hostState: string;
  readonly outcome: Promise<Outcome>;
  /** Absent while it runs. */
  ended?: { readonly at: number; readonly hasPassed: boolean };
}

/** A trial throws it when its program has not ended in time. */
export class TrialTooSlow extends Error {}

export const skipLabelOf = (feature: Feature): string => `skip-trial-${feature}`;
export const trialMsMax = 60_000;
const failureMsMax = 30_000;

export class Trials {
  readonly #ports: TrialPorts;
  readonly #attempts = new Map<Feature, Attempt>();
  readonly #inUse = new Set<Feature>();

  constructor(ports: TrialPorts) {
    this.#ports = ports;
  }

  /** Call it at the agent's start, and every few seconds. */
  noteRunning(tasks: readonly Task[]): void {
    for (const task of tasks) {
      const unproven = listTriedFeatures(task.template).filter((feature) => !this.#inUse.has(feature));
      if (unproven.length > 0 && this.#ports.runs(task)) for (const feature of unproven) this.#inUse.add(feature);
    }
  }

  /** For a bid or a new placement: why the trial has failed, or null. */
  async findFault(feature: Feature): Promise<string | null> {
    if (this.#inUse.has(feature) || this.#ports.labels()[skipLabelOf(feature)] === "yes") return null;
    const known = this.#attempts.get(feature);
    const outcome = await (known !== undefined && this.#holds(known) ? known.outcome : this.tryAgain(feature));
    return outcome.state === "failed" ? outcome.why : null;
  }

  /** For `aether node check`. It shares a trial that is under way. Never rejects. */
  tryAgain(feature: Feature): Promise<Outcome> {
    const known = this.#attempts.get(feature);
    if (known !== undefined && known.ended === undefined) return known.outcome;
    const ended = this.#run(feature).then((outcome) => {
      attempt.ended = { at: this.#ports.now(), hasPassed: outcome.state === "passed" };
      return outcome;
    });
    const late = sleep<Outcome>(this.#ports.waitMs, { state: "slow" }, { ref: false });
    const attempt: Attempt = { hostState: this.#ports.readHostState(), outcome: Promise.race([ended, late]) };
    this.#attempts.set(feature, attempt);
    return attempt.outcome;
  }

  async #run(feature: Feature): Promise<Outcome> {
    try {
      await this.#ports.run(feature);
      return { state: "passed" };
    } catch (error) {
      const isSlow = error instanceof TrialTooSlow || error instanceof ToolTimedOut;
      return isSlow ? { state: "slow" } : { state: "failed", why: errorText(error) };
    }
  }

  #holds({ hostState, ended }: Attempt): boolean {
    if (ended === undefined) return true;
    if (hostState !== this.#ports.readHostState()) return false;
    return ended.hasPassed || this.#ports.now() < ended.at + failureMsMax;
  }
}

/** The databases of dpkg and rpm, and AppArmor's profiles. */
const changingFiles = ["/var/lib/dpkg/status", "/var/lib/rpm/rpmdb.sqlite", "/etc/apparmor.d", "/etc/apparmor.d/local"];
const switches = ["/sys/fs/selinux/enforce", "/proc/sys/kernel/apparmor_restrict_unprivileged_userns"];

export const readHostState = (): string => [...changingFiles.map(readChangeTime), ...switches.map(textIn)].join();

function readChangeTime(path: string): number {
  try {
    return statSync(path).mtimeMs;
  } catch {
    return 0;
  }
}
