/**
 * The lock beside a spec. `pins` answer what could have another answer tomorrow, and later builds reuse them. `contents` are the digests
 * of all that went into the bundle, so that no input can change unnoticed, also one that has no pin.
 */
import { content, dictionary, digest, list, parseShape, record, whole } from "@aether/core/internal/bundles/format/shape";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { parseJson } from "@aether/core/internal/kernel/json";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readTextIfThere } from "../../base/terminal/text-file.ts";

/** `locked`: the lock must not change. `update`: no pin is reused. */
export type LockMode = "reuse" | "locked" | "update";

const entriesMax = 100_000;
/** A name is of any length: that of the wheels has all requirements. */
const lockShape = record({
  format: whole(1, 1),
  pins: dictionary(content, list(content, { most: entriesMax }), entriesMax),
  contents: dictionary(content, digest, entriesMax),
});

interface Locked {
  readonly pins: Readonly<Record<string, readonly string[]>>;
  readonly contents: Readonly<Record<string, string>>;
}

export class Lock {
  readonly path: string;
  readonly #mode: LockMode;
  readonly #before: Locked | null;
  readonly #pins = new Map<string, readonly string[]>();
  readonly #contents = new Map<string, string>();

  static async read(path: string, mode: LockMode): Promise<Lock> {
    const text = await readTextIfThere(path, { what: "the lock", bytesMax: 32 << 20 });
    if (text === null && mode === "locked")
      throw new Failure(
        exit.rejected,
        `--locked needs ${path}, which is missing`,
        "build once without --locked, and keep that file",
      );
    const before = text === null ? null : parseShape(lockShape, parseJson(text) ?? null);
    if (typeof before === "string" && mode !== "update")
      throw usage(`the lock ${path} cannot be read: ${printable(before)}`, "restore it, or write a new one with --update");
    return new Lock(path, mode, typeof before === "string" ? null : before);
  }

  constructor(path: string, mode: LockMode, before: Locked | null) {
    this.path = path;
    this.#mode = mode;
    this.#before = before;
  }

  async pin(name: string, resolve: () => Promise<readonly string[]>): Promise<readonly string[]> {
    const known = this.#pins.get(name) ?? (this.#mode === "update" ? undefined : this.#before?.pins[name]);
    if (known === undefined && this.#mode === "locked") throw this.#drifted([`${name} is not pinned`]);
    const value = known ?? (await resolve());
    this.#pins.set(name, value);
    return value;
  }

  record(name: string, contentDigest: string): void {
    this.#contents.set(name, contentDigest);
  }

  /** The lock's new text, and how it differs from the old one: null if there was none. Under `--locked`, a difference is a failure. */
  finish(): { readonly text: string; readonly changes: readonly string[] | null } {
    const now = { format: 1, pins: Object.fromEntries(this.#pins), contents: Object.fromEntries(this.#contents) };
    const changes = this.#before && [...compare(this.#before.contents, now.contents), ...compare(this.#before.pins, now.pins)];
    if (this.#mode === "locked" && changes !== null && changes.length > 0) throw this.#drifted(changes);
    return { text: canonicalJson(now), changes };
  }

  #drifted(changes: readonly string[]): Failure {
    const message = [`the inputs differ from ${this.path}:`, ...shortenList(changes)].join("\n  ");
    return new Failure(exit.rejected, message, "if that is meant, build without --locked, which writes the lock again");
  }
}

export const shortenList = (lines: readonly string[], most = 20): readonly string[] =>
  [...lines.slice(0, most), ...(lines.length > most ? [`and ${lines.length - most} more`] : [])].map(printable);

const compare = <A>(before: Readonly<Record<string, A>>, now: Readonly<Record<string, A>>): readonly string[] =>
  Object.keys({ ...before, ...now })
    .filter((name) => JSON.stringify(before[name]) !== JSON.stringify(now[name]))
    .toSorted()
    .map((name) => {
      if (!(name in before)) return `${name} is new`;
      return name in now ? `${name} has changed` : `${name} is gone`;
    });
