/**
 * Runs the steps of a bootstrap in order. It shows progress, keeps the journal (the file from which an interrupted run resumes), and
 * reports what exists when a step fails.
 */
import type { Redacted } from "effect/Redacted";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { provider, providerFor } from "../../base/provider/provider-call.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import type { HostWarning } from "../../base/nodes/host-reports.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { stepProgress, type StepProgress } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Provisioner } from "./machines.ts";
import {
  readJournal,
  stepNames,
  stepNamesFromBackup,
  writeJournal,
  type Journal,
  type StepName,
} from "../../base/home/journal.ts";

/** What the steps after "preflight" share. */
export interface Bootstrap {
  readonly shell: Shell;
  readonly steps: Steps;
  readonly plan: ClusterPlan;
  readonly folder: ClusterFolder;
  readonly provider: CloudProvider;
  readonly provisioner: Provisioner;
  /** The cluster secret. */
  readonly secret: Redacted;
  /** The longest wait in one step. */
  readonly waitMs: number;
}

/** A step's result, and what it did in a few words. */
export interface Did<A> {
  readonly result: A;
  readonly detail: string;
}

export class Steps {
  /** What the checks of the hosts have found, as lines. Empty if none ran. */
  hostSummary = "";
  /** What the preflight has warned of, so that `hostSummary` does not repeat it. */
  readonly hostWarnings: HostWarning[] = [];
  private readonly progress: StepProgress;
  private readonly names: readonly StepName[];
  private current: StepName = stepNames[0];
  private running = false;
  private aborted = false;
  private folder: ClusterFolder | null = null;
  /** The end of the queue of writes. */
  private writing: Promise<void> = Promise.resolve();
  /** The journal; null until `open`, so the steps before that are not written down. */
  private kept: Journal | null = null;
  private readonly warned: string[] = [];
  private readonly shell: Shell;

  /** `isQuiet`: it prints only warnings. */
  constructor(shell: Shell, fromBackup: boolean, { isQuiet = false } = {}) {
    this.shell = shell;
    this.names = fromBackup ? stepNamesFromBackup : stepNames;
    this.progress = stepProgress(this.names, {
      ...shell,
      ...(isQuiet && { err: () => undefined }),
      now: () => performance.now(),
    });
  }

  /** The journal as it was last written. */
  get journal(): Journal {
    if (this.kept === null) throw new Error("the journal is opened before it is read");
    return this.kept;
  }

  /**
   * Reads the journal of an earlier run, or begins one. From here on every step is written down before it acts. A journal that has no
   * cluster identity yet is replaced, because the cluster file may have been corrected since.
   */
  async open(plan: ClusterPlan, folder: ClusterFolder): Promise<void> {
    this.folder = folder;
    const earlier = await readJournal(folder.journal);
    const isEmpty = earlier === null || (earlier.identity === null && earlier.state === "forming");
    const { fromBackup } = earlier ?? {};
    this.kept = isEmpty ? { ...newJournal(plan), ...(fromBackup === undefined ? {} : { fromBackup }) } : earlier;
  }

  async run<A>(name: StepName, act: () => Promise<Did<A>>): Promise<A> {
    if (this.aborted) throw new Failure(exit.interrupted, "interrupted", "");
    this.current = name;
    if (this.kept !== null) await this.recordStep("started");
    this.running = true;
    this.progress.begin(this.number - 1);
    const { result, detail } = await act();
    if (this.kept !== null) await this.recordStep("done");
    this.progress.done(detail);
    this.running = false;
    return result;
  }

  /** The number of the current step, counted from 1. */
  private get number(): number {
    return this.names.indexOf(this.current) + 1;
  }

  /** Live detail of the running step. */
  inform(detail: string): void {
    this.progress.inform(detail);
  }

  /** Keeps a warning to print at the end, or with a failure, which it may explain. */
  warn(text: string): void {
    this.warned.push(text);
  }

  get warnings(): readonly string[] {
    return this.warned;
  }

  /** Changes the journal durably. Call it before doing what the change describes. Concurrent calls are applied one after the other. */
  write(change: Partial<Journal> | ((journal: Journal) => Partial<Journal>)): Promise<void> {
    const { folder } = this;
    if (folder === null) throw new Error("the journal is opened before it is written");
    const written = this.writing.then(async () => {
      this.kept = { ...this.journal, ...(typeof change === "function" ? change(this.journal) : change) };
      await writeJournal(folder.journal, this.kept);
    });
    // A failed write rejects for its own caller only, and does not stop the writes after it.
    this.writing = written.catch(() => undefined);
    return written;
  }

  /** A ready cluster's journal is not touched by a run that only verifies. */
  private async recordStep(state: "started" | "done" | "failed"): Promise<void> {
    if (this.journal.state === "ready") return;
    await this.write({ step: { number: this.number, name: this.current, state, at: Date.now() } });
  }

  /** No further step begins: the next one fails instead. */
  abort(): void {
    this.aborted = true;
  }

  /** Shows the running step as interrupted by Ctrl-C. Nothing is undone, because the next run resumes from the journal. */
  interrupted(): void {
    if (this.running) this.progress.failed(`interrupted; ${this.howToGoOn()}`);
  }

  /** Adds to a step's failure what exists now and how to go on. */
  async explain(failure: Failure): Promise<Failure> {
    if (!this.running) return failure;
    if (this.kept !== null && this.folder !== null) await this.recordStep("failed").catch(() => undefined);
    this.progress.failed(failure.message.split("\n")[0] ?? "");
    const where = `step ${this.number}/${this.names.length}, ${this.current}: ${failure.message}`;
    const warnings = this.warned.map((text) => `warning: ${text}`);
    const hint = [failure.hint, ...warnings, ...(await this.whatExists()), this.howToGoOn()]
      .filter((line) => line !== "")
      .join("\n      ");
    return new Failure(failure.code, where, hint, failure.reason);
  }

  private howToGoOn(): string {
    if (this.kept === null || this.folder === null) return "";
    if (this.kept.state === "ready") return "the cluster stays as it is";
    return `go on: run the same command again; clean up: aether cluster destroy ${this.kept.name} --yes`;
  }

  private async whatExists(): Promise<readonly string[]> {
    if (this.kept?.identity == null || this.folder === null) return this.kept === null ? [] : ["exists now: no instance"];
    const { kept, folder, shell } = this;
    const list = async () => provider((await providerFor(kept, folder, shell)).compute.list(clusterLabels(kept.name)));
    const instances = await list().catch(() => null);
    if (instances === null) return [`exists now: cluster id ${this.kept.identity.clusterId}; the instances could not be listed`];
    const words = instances.map((instance) => `${instance.name} ${instance.rawState}`).join(", ");
    return [`exists now: cluster id ${this.kept.identity.clusterId}; instances: ${words === "" ? "none" : words}`];
  }
}

const newJournal = (plan: ClusterPlan): Journal => ({
  format: 1,
  name: plan.name,
  provider: plan.cloud?.provider ?? (plan.hosts === undefined ? "local" : "hosts"),
  ...(plan.hosts === undefined ? {} : { hosts: plan.hosts }),
  ...(plan.cloud === null ? {} : { cloud: plan.cloud }),
  state: "forming",
  createdAt: Date.now(),
  configuration: plan.configuration,
  settings: plan.settings,
  identity: null,
  formed: false,
  step: { number: 1, name: stepNames[0], state: "done", at: Date.now() },
});
