/** One run of the launcher: admit, preflight, stage, plan, apply, verify, and commit or undo (docs/internals/bundles.md). */
import { existsSync } from "node:fs";
import { chmod } from "node:fs/promises";
import type { BundleFile, ComponentKind } from "@aether/core/internal/bundles/format/role-index";
import type { SignerPolicy } from "@aether/core/internal/identity/signature/signer-policy";
import { jsonEqual } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { errnoOf, makeFolder } from "@aether/system/internal/durable-file";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { BundleSource } from "../../../host/role-bundle/source.ts";
import { admitSignatures, admitSuccessor, keepSigners, nothingInstalled, readSigners, signersPath } from "./admit.ts";
import type { LauncherHost } from "./component.ts";
import { applyAll, findComponent, planAll, removableKinds, type Planners, type Work } from "./converge.ts";
import {
  bundleText,
  LauncherFault,
  nameBundle,
  type BundleName,
  type LauncherEvent,
  type LauncherResult,
  type PlannedStep,
  type Verb,
} from "./events.ts";
import { fileInspector, programRunner } from "./host.ts";
import { hideInputs, plainInputs, type Inputs } from "./inputs.ts";
import { Journal } from "./journal.ts";
import { claimsBeyond, listClaims, pruneOriginals, readOriginals, type ClaimsByKind } from "./originals.ts";
import { runPreflight } from "./preflight.ts";
import { Removal, type Removers } from "./removal.ts";
import { removeFile } from "./replace-file.ts";
import { addToHistory, lockState, readInstalled, statePath, writeInstalled, type Installed, type KeptBundle } from "./state.ts";
import { listContents, Store } from "./store.ts";

export interface LauncherOptions {
  /** `plan` and `check` write nothing. `stage` fills the store and leaves the rest of the host alone. */
  readonly verb: Verb;
  /** Of the Aether that runs this. */
  readonly launcherVersion: string;
  /** Absent: the bundle of the unfinished run, or the installed one, from the store. The caller closes it. */
  readonly source?: BundleSource | undefined;
  /** Default: "/". Below any other root, programs are looked for in that root's /usr/bin and so on. */
  readonly root?: string | undefined;
  /** The host keeps them, in place of those that it had. Absent or null: those that it keeps. */
  readonly trust?: SignerPolicy | null | undefined;
  readonly inputs?: Inputs | undefined;
  /** Stops the run without undoing it. */
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: ((event: LauncherEvent) => void) | undefined;
  /** For `rollback`: the id of the bundle to end with, be it the installed one. So a repeated rollback goes no further. */
  readonly to?: string | undefined;
  readonly allowOlder?: boolean | undefined;
  readonly replaceRole?: boolean | undefined;
  /** For `remove`: only plan. */
  readonly isDryRun?: boolean | undefined;
  /** For `remove`: a host with another role stays as it is. */
  readonly role?: string | undefined;
}

/** What a run depends on besides the host's files. */
export interface LaunchEnvironment {
  readonly planners: Planners;
  readonly removers: Removers;
  readonly claims: ClaimsByKind;
  readonly now: () => number;
  /** In place of the host's programs. */
  readonly run?: LauncherHost["run"];
}

interface Run extends Work {
  readonly verb: Verb;
  readonly bundle: KeptBundle;
  readonly installed: Installed | null;
  readonly unfinished: Journal | null;
  readonly missing: readonly BundleFile[];
}

type Ending = Omit<LauncherResult, "bundle">;

export class Launch {
  readonly #options: LauncherOptions;
  readonly #environment: LaunchEnvironment;
  readonly #root: string;
  readonly #signal: AbortSignal;
  #bundle: BundleName | null;

  constructor(options: LauncherOptions, environment: LaunchEnvironment) {
    this.#options = options;
    this.#environment = environment;
    this.#root = options.root ?? "/";
    this.#signal = options.signal ?? new AbortController().signal;
    this.#bundle = options.source === undefined ? null : nameBundle(options.source);
  }

  /** Never rejects. */
  async run(): Promise<LauncherResult> {
    const { verb, isDryRun = false } = this.#options;
    const isBare = verb === "remove" && !existsSync(statePath(this.#root));
    const ending = verb === "plan" || verb === "check" || isDryRun || isBare ? this.#observe() : this.#changeLocked();
    const result = this.#toResult(await ending.catch((error: unknown) => this.#stopped("refused", error)));
    this.#options.onEvent?.({ type: "ended", ...result });
    return result;
  }

  async #observe(): Promise<Ending> {
    // Only to see whether a run is under way: a check must not keep the operator's installation out.
    await lockState(this.#root, "shared").then((release) => release());
    if (this.#options.verb === "remove") return this.#remove(true);
    const run = await this.#admit();
    this.#announce(run);
    if (run.verb === "plan") for (const file of run.missing) for await (const _ of run.store.fetch(file));
    const steps = await this.#plan(run);
    if (steps.length === 0 && isSettled(run)) return { outcome: "unchanged", steps };
    if (run.unfinished !== null) this.#note("a run was cut before its end: aetherd bundle repair finishes it");
    else if (run.installed?.id !== run.bundle.id)
      this.#note(`this host has ${run.installed === null ? "no role bundle" : bundleText(run.installed.index)}`);
    return { outcome: run.verb === "plan" ? "planned" : "drifted", steps };
  }

  async #changeLocked(): Promise<Ending> {
    // Once before the lock, so that a refusal leaves a bare host without a state folder.
    if (!existsSync(statePath(this.#root))) {
      await this.#admit();
      await makeFolder(statePath(this.#root), 0o755);
      await chmod(statePath(this.#root), 0o755);
    }
    const release = await lockState(this.#root, "exclusive");
    try {
      const ending = await this.#change().catch((error: unknown) => this.#stopped("refused", error));
      // `diagnose` prints the history, and must quote no service's log.
      const { unitLog: _, ...result } = this.#toResult(ending);
      const past = { verb: this.#options.verb, at: this.#environment.now(), ...result };
      if (ending.outcome !== "unchanged" && ending.outcome !== "staged")
        await addToHistory(this.#root, past).catch((error: unknown) => this.#note(`no history was kept: ${errorText(error)}`));
      return ending;
    } finally {
      await release();
    }
  }

  async #change(): Promise<Ending> {
    if (this.#options.verb === "remove") return this.#remove(false);
    const run = await this.#admit();
    this.#announce(run);
    await this.#stage(run);
    if (run.verb === "stage") return { outcome: "staged", steps: [] };
    const { trust = null, source } = this.#options;
    if (trust !== null && source !== undefined && (await keepSigners(this.#root, trust)) === "replaced")
      this.#note("the given signers replace those that this host had");
    const resumed = await this.#resume(run);
    const steps = await this.#plan(run);
    if (steps.length === 0 && isSettled(run)) return { outcome: "unchanged", steps };
    const { verb, bundle } = run;
    const journal = resumed ?? (await Journal.begin(this.#root, { verb, at: this.#environment.now(), bundle }));
    try {
      await applyAll(run, journal);
      await this.#commit(run, journal);
    } catch (error) {
      const ending = { ...this.#stopped("failed", error), steps: journal.steps };
      return this.#signal.aborted ? ending : { ...ending, left: await this.#undoAll(journal) };
    }
    await this.#tidy(journal, run.store).catch((error: unknown) => this.#note(`old files stay: ${errorText(error)}`));
    return { outcome: "changed", steps: journal.steps };
  }

  /** Without preflight: a role must also leave a host that has since got another release of Linux. */
  async #remove(isDryRun: boolean): Promise<Ending> {
    const root = this.#root;
    const signal = this.#signal;
    const { removers, now, run = programRunner(root, signal) } = this.#environment;
    requireRoot(root);
    const installed = await readInstalled(root);
    const unfinished = await Journal.read(root, installed);
    const bundle = installed ?? unfinished?.beginning.bundle;
    if (bundle === undefined) return { outcome: "unchanged", steps: [] };
    this.#bundle = nameBundle(bundle);
    if (this.#options.role !== undefined && this.#options.role !== bundle.index.role)
      throw new LauncherFault("role", `this host has the role ${bundle.index.role}, not ${this.#options.role}`, "");
    const isResumed = unfinished?.beginning.verb === "remove";
    this.#emit({ type: "started", verb: "remove", bundle: this.#bundle, isResumed });
    const store = new Store(root, undefined, signal);
    // Of a first installation that was cut, the journal alone says what the host has.
    const index = installed?.index ?? { ...bundle.index, components: [] };
    const host = { root, index, inputs: bundle.inputs, signal, run, inspect: fileInspector(root), read: store.read.bind(store) };
    const removal = new Removal({ host, store, removers, emit: this.#emit });
    if (isDryRun) {
      const steps = await removal.plan();
      await removal.tryOut();
      return { outcome: "planned", steps, kept: await removal.listKept() };
    }

    if (unfinished !== null) {
      const left = isResumed ? await this.#undo(unfinished, unfinished.listCut()) : await this.#undoAll(unfinished);
      for (const text of left) this.#note(`not undone: ${text}`);
    }
    await removal.plan();
    const journal = isResumed ? unfinished : await Journal.begin(root, { verb: "remove", at: now(), bundle: keptOf(bundle) });
    try {
      await removal.apply(journal);
    } catch (error) {
      const ending = { ...this.#stopped("failed", error), steps: journal.steps };
      return signal.aborted ? ending : { ...ending, left: await this.#undoAll(journal) };
    }
    const ending = { outcome: "changed", steps: journal.steps, kept: await removal.listKept() } as const;
    // The journal goes first. Without installed.json it would count as a cut run, and the next run would bring the role's files back.
    await journal.discard();
    await removeFile(statePath(root, "installed.json"));
    await this.#tidy(journal, store).catch((error: unknown) => this.#note(`old files stay: ${errorText(error)}`));
    return ending;
  }

  /** Writes nothing. */
  async #admit(): Promise<Run> {
    const root = this.#root;
    const signal = this.#signal;
    const { verb, source, trust, launcherVersion, inputs: given = {} } = this.#options;
    const { planners, claims, now, run = programRunner(root, signal) } = this.#environment;
    requireRoot(root);
    const installed = await readInstalled(root);
    const unfinished = await Journal.read(root, installed);
    const cut = unfinished?.beginning.bundle;
    const { id, index } = source ?? chooseKept(this.#options, installed, cut);
    this.#bundle = nameBundle({ id, index });
    if (source !== undefined) {
      admitSignatures(source, trust ?? (await readSigners(signersPath(root))), now());
      admitSuccessor(source, { ...this.#options, installed, unfinished: cut });
    }
    const inputs = { ...installed?.inputs, ...(cut?.id === id && cut.inputs), ...given };
    const store = new Store(root, source, signal);
    const missing = await store.listMissing(index);
    const stagedBytes = sumBytes(listContents(index)) - sumBytes(missing);
    const isFirst = installed === null && unfinished === null;
    const neededBytes = verb === "check" ? 0 : Math.max(sumBytes(missing), isFirst ? index.requires.diskBytes - stagedBytes : 0);
    await runPreflight({ root, run, index, launcherVersion, neededBytes, now: now() });
    const host = { root, index, inputs, signal, run, inspect: fileInspector(root), read: (file: BundleFile) => store.read(file) };
    const bundle = { id, index, inputs: plainInputs(inputs) };
    return {
      verb,
      bundle,
      installed,
      unfinished,
      missing,
      host,
      store,
      planners,
      claims,
      previous: installed?.index,
      emit: this.#emit,
    };
  }

  #announce({ verb, bundle, unfinished, previous }: Run): void {
    this.#emit({ type: "started", verb, bundle: nameBundle(bundle), isResumed: unfinished?.beginning.bundle.id === bundle.id });
    for (const { kind } of previous?.components ?? [])
      if (!removableKinds.includes(kind) && findComponent(bundle.index, kind) === undefined)
        this.#note(`this bundle has no ${kind}: what the installed one has put there stays`);
  }

  /** All of it before the first step, so that a damaged bundle changes nothing. */
  async #stage({ store, missing }: Run): Promise<void> {
    const bytesTotal = sumBytes(missing);
    let bytes = 0;
    let toldAt = performance.now();
    for (const file of missing)
      await store.stage(file, (more) => {
        bytes += more;
        if (performance.now() - toldAt < 1_000) return;
        toldAt = performance.now();
        this.#emit({ type: "staging", bytes, bytesTotal });
      });
    if (missing.length > 0) this.#emit({ type: "staging", bytes: bytesTotal, bytesTotal });
  }

  /** The journal to continue. The unfinished run of another bundle is undone, or its files would belong to no bundle. */
  async #resume({ unfinished, bundle }: Run): Promise<Journal | null> {
    if (unfinished === null) return null;
    const isSame = unfinished.beginning.bundle.id === bundle.id;
    if (!isSame) this.#note(`undoing the unfinished run of ${bundleText(unfinished.beginning.bundle.index)}`);
    const left = isSame ? await this.#undo(unfinished, unfinished.listCut()) : await this.#undoAll(unfinished);
    for (const text of left) this.#note(`not undone: ${text}`);
    return isSame ? unfinished : null;
  }

  async #plan(run: Run): Promise<readonly PlannedStep[]> {
    await this.#noteUnknownOriginals(run);
    const steps = await planAll(run);
    this.#emit({ type: "planned", steps });
    return steps;
  }

  async #noteUnknownOriginals({ bundle, previous, claims }: Run): Promise<void> {
    const dropped = claimsBeyond(listClaims(previous, claims), listClaims(bundle.index, claims));
    const { files } = await readOriginals(this.#root);
    const unknown = dropped.paths.filter((path) => files[path] === undefined);
    if (unknown.length === 0) return;
    const cause = "an earlier launcher wrote them, and kept no copy of what the host had";
    this.#note(`these files are no longer in the bundle, and stay, because ${cause}: ${someOf(unknown, 20)}`);
  }

  /** After a rollback there is no previous bundle, so that a second one cannot return to the bad one. */
  #commit({ bundle, installed }: Run, { beginning: { run, verb } }: Journal): Promise<void> {
    const replaced = installed === null || verb === "rollback" ? undefined : keptOf(installed);
    const previous = installed?.id === bundle.id ? installed.previous : replaced;
    return writeInstalled(this.#root, { format: 1, run, at: this.#environment.now(), ...bundle, ...(previous && { previous }) });
  }

  async #tidy(journal: Journal, store: Store): Promise<void> {
    await journal.discard();
    const installed = await readInstalled(this.#root);
    await pruneOriginals(this.#root, listClaims(installed?.index, this.#environment.claims));
    await store.prune([installed, installed?.previous].flatMap((kept) => kept?.index ?? []));
  }

  async #undoAll(journal: Journal): Promise<readonly string[]> {
    const changed = journal.listChanged();
    const faults = await this.#undo(journal, journal.beginning.verb === "remove" ? changed.toReversed() : changed);
    await journal.discard();
    const final = journal.steps.filter(({ noWayBack }) => noWayBack !== undefined).map(({ kind, text }) => `${kind}: ${text}`);
    return [...new Set(final), ...faults];
  }

  /** The signal does not stop it. */
  async #undo(journal: Journal, kinds: readonly ComponentKind[]): Promise<readonly string[]> {
    const faults: string[] = [];
    for (const kind of kinds) {
      faults.push(...(await journal.undo(kind, this.#environment.run ?? programRunner(this.#root))));
      this.#emit({ type: "undone", kind });
    }
    return faults;
  }

  #stopped(outcome: "refused" | "failed", error: unknown): Ending {
    if (this.#signal.aborted) {
      const stop = { reason: "state", message: "the run was interrupted", hint: "run it again: it resumes" } as const;
      return { outcome: "interrupted", steps: [], error: stop };
    }
    const hint = errnoOf(error) === "ENOSPC" ? "free some space and run it again" : "correct that and run it again";
    const fault = error instanceof LauncherFault ? error : new LauncherFault("state", errorText(error), hint);
    const { reason, message, unitLog } = fault;
    return { outcome, steps: [], error: { reason, message, hint: fault.hint }, ...(unitLog.length > 0 && { unitLog }) };
  }

  #toResult = (ending: Ending): LauncherResult => hideInputs({ ...ending, bundle: this.#bundle }, this.#options.inputs ?? {});
  #emit = (event: LauncherEvent): void => this.#options.onEvent?.(hideInputs(event, this.#options.inputs ?? {}));
  #note = (text: string): void => this.#emit({ type: "note", text });
}

function requireRoot(root: string): void {
  if (root === "/" && process.getuid?.() !== 0)
    throw new LauncherFault("preflight", "the launcher needs root", "run it with sudo");
}

/** For a run without a source. Its signatures were verified when it came to this host. */
function chooseKept({ verb, to }: LauncherOptions, installed: Installed | null, cut: KeptBundle | undefined): KeptBundle {
  if (verb !== "rollback" && cut !== undefined) return cut;
  if (installed === null) throw nothingInstalled();
  if (verb === "rollback" && to !== undefined) {
    const kept = [installed, installed.previous].find((one) => one?.id === to);
    if (kept !== undefined) return kept;
    throw new LauncherFault("state", `this host does not keep the bundle ${to}`, "install it again, with --allow-older");
  }
  // A cut upgrade is rolled back to the bundle that it began from.
  if (verb !== "rollback" || (cut !== undefined && cut.id !== installed.id && cut.id !== installed.previous?.id))
    return installed;
  if (installed.previous !== undefined) return installed.previous;
  const hint = "install an older one with --allow-older";
  throw new LauncherFault("state", `this host keeps no bundle from before ${bundleText(installed.index)}`, hint);
}

const isSettled = ({ installed, unfinished, bundle }: Run): boolean =>
  unfinished === null && installed?.id === bundle.id && jsonEqual(installed.inputs, bundle.inputs);

const keptOf = ({ id, index, inputs }: KeptBundle): KeptBundle => ({ id, index, inputs });

const sumBytes = (files: readonly BundleFile[]): number => files.reduce((sum, { bytes }) => sum + bytes, 0);
