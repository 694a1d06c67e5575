/**
 * The journal of the run that is under way. Each record is durable before the act that it announces, so the next run can undo or resume
 * one that was cut. The folder is root's alone, because the copies of replaced files may hold secrets.
 */
import { randomUUID } from "node:crypto";
import { appendFile, chmod, copyFile, link, lstat, mkdir, readlink, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { componentKinds, type ComponentKind } from "@aether/core/internal/bundles/format/role-index";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ifMissing, makeFolder, readIfThere, syncFile, syncFolder } from "@aether/system/internal/durable-file";
import type { Owner } from "./accounts.ts";
import type { LauncherHost, Words } from "./component.ts";
import type { PlannedStep, Verb } from "./events.ts";
import { runChecked } from "./host.ts";
import { removeFile, replaceFile } from "./replace-file.ts";
import { statePath, type Installed, type KeptBundle } from "./state.ts";

export interface Beginning {
  readonly run: string;
  readonly verb: Verb;
  readonly at: number;
  readonly bundle: KeptBundle;
}

type Saved = Owner & { readonly mode: number } & ({ readonly copy: string } | { readonly linkTo: string });

type Entry = { readonly kind: ComponentKind } & (
  | ({ readonly type: "step" } & PlannedStep)
  | { readonly type: "file"; readonly path: string; readonly was: Saved | null }
  | { readonly type: "folder"; readonly path: string }
  | { readonly type: "undo"; readonly words: Words }
  | { readonly type: "verified" | "undoing" | "undone" }
);

export class Journal {
  readonly beginning: Beginning;
  readonly #root: string;
  readonly #entries: Entry[];

  private constructor(root: string, beginning: Beginning, entries: Entry[]) {
    this.#root = root;
    this.beginning = beginning;
    this.#entries = entries;
  }

  /** Null if no run is unfinished. Writes nothing. */
  static async read(root: string, installed: Installed | null): Promise<Journal | null> {
    const text = (await readIfThere(statePath(root, "run/journal"))) ?? "";
    // A line that a power cut has torn announced an act that never began.
    const [first, ...entries] = text.split("\n").map(parseJson).filter(isRecord);
    if (first === undefined || first["run"] === installed?.run) return null;
    return new Journal(root, first as unknown as Beginning, entries as unknown as Entry[]);
  }

  static async begin(root: string, facts: Omit<Beginning, "run">): Promise<Journal> {
    const journal = new Journal(root, { run: randomUUID(), ...facts }, []);
    await journal.discard();
    await makeFolder(statePath(root, "run"), 0o700);
    await journal.#append(journal.beginning);
    for (const folder of ["run", "."]) await syncFolder(statePath(root, folder));
    return journal;
  }

  get steps(): readonly PlannedStep[] {
    return this.#entries.flatMap((entry) => {
      if (entry.type !== "step") return [];
      const { type: _, ...step } = entry;
      return step;
    });
  }

  async record(entry: Entry): Promise<void> {
    await this.#append(entry);
    this.#entries.push(entry);
  }

  /** Keeps what is at `path`, before it is replaced or removed. */
  async save(kind: ComponentKind, path: string): Promise<void> {
    const real = join(this.#root, path);
    const found = await lstat(real).catch(ifMissing(null));
    if (found === null) return this.record({ type: "file", kind, path, was: null });
    const facts = { mode: found.mode & 0o7777, uid: found.uid, gid: found.gid };
    if (found.isSymbolicLink()) return this.record({ type: "file", kind, path, was: { ...facts, linkTo: await readlink(real) } });
    if (!found.isFile()) throw new Error(`${path} is a folder or a device, and the bundle has a file there: move it away`);
    const copy = randomUUID();
    const kept = statePath(this.#root, "run", copy);
    // A link costs no space, and files are replaced by renaming, so its content stays.
    await link(real, kept).catch(() => copyFile(real, kept).then(() => syncFile(kept)));
    await syncFolder(dirname(kept));
    return this.record({ type: "file", kind, path, was: { ...facts, copy } });
  }

  async makeFolder(kind: ComponentKind, path: string): Promise<void> {
    await this.record({ type: "folder", kind, path });
    await mkdir(join(this.#root, path));
    // Not the caller's umask.
    await chmod(join(this.#root, path), 0o755);
    await syncFolder(dirname(join(this.#root, path)));
  }

  /** The components that have something to undo, the last one first. */
  listChanged = (): readonly ComponentKind[] => componentKinds.filter((kind) => this.#listUndoable(kind).length > 0).toReversed();

  /**
   * The components that were cut after writing a file. They are undone before they are planned again: the planner would find the new file,
   * and could not see that its service was never reloaded.
   */
  listCut = (): readonly ComponentKind[] =>
    this.listChanged().filter(
      (kind) =>
        this.#entries.findLast((entry) => entry.kind === kind)?.type !== "verified" &&
        this.#listUndoable(kind).some(({ type }) => type === "file"),
    );

  /** Restores the component's files, then runs its commands. Returns what failed. It can be repeated. */
  async undo(kind: ComponentKind, run: LauncherHost["run"]): Promise<readonly string[]> {
    const entries = this.#listUndoable(kind).toReversed();
    const faults: string[] = [];
    const note = (error: unknown): void => void faults.push(`${kind}: ${errorText(error)}`);
    // On a full disk the host must still get its files back.
    await this.record({ type: "undoing", kind }).catch(() => undefined);
    for (const entry of entries) await this.#restore(entry).catch(note);
    for (const entry of entries)
      if (entry.type === "undo") await runChecked({ run }, entry.words, { timeoutMs: 600_000 }).catch(note);
    await this.record({ type: "undone", kind }).catch(() => undefined);
    return faults;
  }

  async discard(): Promise<void> {
    // The journal goes first: it must never name a copy that is gone.
    await removeFile(statePath(this.#root, "run/journal"));
    for (const name of ["run", "scratch"]) await rm(statePath(this.#root, name), { recursive: true, force: true });
  }

  /** A step with no way back is its component's commit point: what it wrote, and what was written for it, stays. */
  #listUndoable(kind: ComponentKind): readonly Entry[] {
    const own = this.#entries.filter((entry) => entry.kind === kind);
    const isFinal = (entry: Entry): boolean => entry.type === "step" && entry.noWayBack !== undefined;
    const rest = own.slice(
      Math.max(
        0,
        own.findLastIndex((entry) => entry.type === "undone" || isFinal(entry)),
      ),
    );
    const first = rest.findIndex((entry) => entry.type === "step" && !isFinal(entry));
    return first === -1 ? [] : rest.slice(first).filter(({ type }) => ["file", "folder", "undo"].includes(type));
  }

  async #restore(entry: Entry): Promise<void> {
    // A folder into which something else has written stays.
    if (entry.type === "folder") await rmdir(join(this.#root, entry.path)).catch(() => undefined);
    if (entry.type !== "file") return;
    const path = join(this.#root, entry.path);
    const was = entry.was;
    if (was === null) return removeFile(path);
    return replaceFile(path, "copy" in was ? { copyOf: statePath(this.#root, "run", was.copy) } : was, was.mode, was);
  }

  /** The line break comes first, so that a torn line does not spoil the next one. */
  #append = (record: Beginning | Entry): Promise<void> =>
    appendFile(statePath(this.#root, "run/journal"), `\n${JSON.stringify(record)}`, { mode: 0o600, flush: true });
}
