/**
 * The driver `bundle`: a rollout's steps as runs of the launcher (docs/internals/bundles.md). The launcher commits a bundle once
 * it has verified it. What makes that a trial is trial.json, which names the confirmed bundle until the cluster confirms the new one.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import { blobOf } from "@aether/core/internal/bundles/format/role-index";
import type { SystemName } from "@aether/core/internal/maintenance/rollout/protocol";
import { readIfThere, syncFolder, writePrivateFile } from "@aether/system/internal/durable-file";
import type { Call, Change, Command, DriverHost, Observed, OrderFor } from "../../maintenance/rollout/driver.ts";
import type { StageFacts, SystemDriver, TrialTraces } from "../../maintenance/rollout/driver.ts";
import { faultText, LauncherFault, type LauncherEvent } from "../launcher/events.ts";
import { readHistory, type KeptBundle } from "../launcher/state.ts";
import { Store } from "../launcher/store.ts";
import type { DepotSource } from "./member-source.ts";
import type { RoleCall, RoleHost, RunOptions } from "./role-host.ts";

type Order = OrderFor<"bundle">;

interface Trial {
  readonly to: string;
  readonly confirmed: SystemName;
  /** The id of the bundle that was installed before it. That is the confirmed one, unless an earlier trial was left as it was. */
  readonly from: string;
  /** Unix milliseconds. */
  readonly at: number;
}

const bare: SystemName = { id: "none", label: "no role bundle" };
const nameOf = ({ id, index }: KeptBundle): SystemName => ({ id, label: bundleText(index) });

export class BundleDriver implements SystemDriver<"bundle"> {
  readonly #host: DriverHost;
  readonly #launcher: RoleHost;
  readonly #trialPath: string;
  /** Of the last run that has failed. Each rollout begins with a check, which clears it. */
  #unitLog: readonly string[] = [];

  constructor(host: DriverHost, launcher: RoleHost) {
    this.#host = host;
    this.#launcher = launcher;
    this.#trialPath = join(host.folder, "trial.json");
  }

  async observe(): Promise<Observed> {
    const installed = await this.#launcher.readInstalled();
    const trial = await this.#readTrial();
    if (installed === null) return { running: bare, confirmed: bare, previous: null, drift: [] };
    const running = nameOf(installed);
    const drift = await this.#launcher.findDrift(installed);
    const confirmed = trial?.to === running.id ? trial.confirmed : running;
    const previous = installed.previous === undefined || confirmed.id !== running.id ? null : nameOf(installed.previous);
    return { running, confirmed, previous, drift, needsRepair: drift.length > 0 };
  }

  async check(order: Order, call: Call): Promise<StageFacts> {
    const source = await this.#open(order, call);
    if (source === undefined) return { needsReboot: false, fetchBytes: 0 };
    // The check plans, and some components cannot be planned without their inputs.
    const inputs = await this.#launcher.awaitInputs(source, roleCall(call));
    await this.#run({ verb: "check", source, inputs, allowOlder: order.allowOlder }, call);
    const missing = await new Store(this.#host.root, source, call.signal).listMissing(source.index);
    return { needsReboot: false, fetchBytes: missing.reduce((sum, file) => sum + blobOf(file).bytes, 0) };
  }

  async stage(order: Order, call: Call): Promise<StageFacts> {
    const source = await this.#open(order, call);
    if (source === undefined) return { needsReboot: false, fetchBytes: 0 };
    const onEvent = (event: LauncherEvent) => event.type === "staging" && call.progress(event.bytes, event.bytesTotal);
    await this.#run({ verb: "stage", source, allowOlder: order.allowOlder, onEvent }, call);
    await this.#launcher.awaitInputs(source, roleCall(call));
    return { needsReboot: false, fetchBytes: source.fetched.bytes };
  }

  async activate(order: Order, call: Call): Promise<Change> {
    const { id } = order.system;
    const { running, confirmed } = await this.observe();
    // A second call after the launcher's commit must not take the new bundle for the way back.
    if (running.id !== id || confirmed.id === id) {
      const trial: Trial = { to: id, confirmed, from: running.id, at: Date.now() };
      await writePrivateFile(this.#trialPath, JSON.stringify(trial));
    }
    // The timer's launcher needs the lock that this run holds.
    const late = AbortSignal.timeout(Math.floor(order.confirmWithinMs * 0.9));
    const timed = { ...call, signal: AbortSignal.any([call.signal, late]) };
    const onEvent = (event: LauncherEvent) => event.type === "step" && call.waits?.(`${event.kind}: ${event.text}`);
    try {
      const source = await this.#open(order, timed);
      const inputs = source && (await this.#launcher.awaitInputs(source, roleCall(timed)));
      const change =
        source === undefined ? ({ verb: "rollback", to: id } as const) : ({ verb: "install", source, inputs } as const);
      await this.#run({ ...change, allowOlder: order.allowOlder, onEvent }, timed);
    } catch (error) {
      throw late.aborted ? new Error("the launcher has not ended in time; raise confirm_within") : error;
    }
    return "switched";
  }

  async wayBack({ system }: Order): Promise<Command> {
    const { running } = await this.observe();
    const trial = await this.#readTrial();
    const to = running.id === system.id && trial?.to === system.id ? trial.from : running.id;
    if (to === bare.id) return { words: ["echo", noWayBack] };
    return {
      words: [...this.#launcher.program, "bundle", "rollback", "--to", to],
      environment: { AETHER_ROOT: this.#host.root },
    };
  }

  async confirm(): Promise<void> {
    await rm(this.#trialPath, { force: true });
    await syncFolder(this.#host.folder);
  }

  async revert({ system }: Order, call: Call): Promise<Change> {
    const trial = await this.#readTrial();
    if (trial?.to !== system.id) return "switched";
    if (trial.from !== bare.id) await this.#run({ verb: "rollback", to: trial.from }, call);
    else if ((await this.#launcher.readInstalled()) !== null) throw new Error(noWayBack);
    await this.confirm();
    return "switched";
  }

  async inspectTrial(): Promise<TrialTraces> {
    const since = (await this.#readTrial())?.at ?? Infinity;
    const lines = (await readHistory(this.#host.root))
      .filter(({ at }) => at >= since)
      .flatMap(({ verb, outcome, steps, error, left = [] }) => [
        ...steps.map(({ kind, text }) => `${kind}: ${text}`),
        `${verb}: ${outcome}${error === undefined ? "" : `: ${error.message}`}`,
        ...left.map((text) => `not undone: ${text}`),
      ]);
    // A run that a power cut has ended is resumed from its journal.
    const isCut = lines.length === 0 || lines.at(-1)?.startsWith("install: interrupted") === true;
    return { started: !isCut, evidence: [{ title: "launcher", text: [...lines, ...this.#unitLog].join("\n") }] };
  }

  /** Undefined for a rollback, whose bundle the host keeps. */
  async #open({ system: { id, bundle } }: Order, { signal }: Call): Promise<DepotSource | undefined> {
    if (bundle !== undefined) return this.#launcher.open({ id, ...bundle }, signal);
    const installed = await this.#launcher.readInstalled();
    if (id !== installed?.id && id !== installed?.previous?.id) throw new Error("the host no longer keeps that role bundle");
    return undefined;
  }

  async #run(options: RunOptions, call: Call): Promise<void> {
    if (options.verb === "check") this.#unitLog = [];
    await this.#launcher.run(options, roleCall(call)).catch((error: unknown) => {
      if (!(error instanceof LauncherFault)) throw error;
      this.#unitLog = error.unitLog;
      throw new Error(faultText(error));
    });
  }

  async #readTrial(): Promise<Trial | null> {
    return JSON.parse((await readIfThere(this.#trialPath)) ?? "null") as Trial | null;
  }
}

const noWayBack = "the host had no role bundle before this one, so it keeps what was installed";

function roleCall({ signal, view, waits }: Call): RoleCall {
  if (view === undefined) throw new Error("the driver bundle needs the agent's view");
  return { signal, view, waits };
}
