/** What happens to the volumes of a node that drains. */
import type { DrainMove } from "@aether/core/internal/migration/volume/drain";
import { clientOf, type Api } from "../context/api.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import { lookUpFullNames } from "../names/lookup.ts";

export interface MovesProgress {
  readonly text: string;
  readonly advanced: boolean;
  /** A migration is under way, and ends by itself. */
  readonly busy: boolean;
}

export class VolumeMoves {
  /** The volumes that have yet to move, or whose old copy has yet to be deleted. */
  open: ReadonlySet<string> = new Set();
  readonly #api: Api;
  readonly #node: string;
  readonly #report: (line: string) => void;
  readonly #knownToStay: readonly string[];
  readonly #states = new Map<string, DrainMove["state"]>();
  readonly #names = new Map<string, string>();
  #text = "";

  /** The volumes in `knownToStay` are neither reported nor waited for. */
  constructor(api: Api, node: string, report: (line: string) => void, knownToStay: readonly string[] = []) {
    this.#api = api;
    this.#node = node;
    this.#report = report;
    this.#knownToStay = knownToStay;
  }

  /** Tells what has changed. Undefined once no volume has to move any more. Throws if a migration has failed. */
  async poll(): Promise<MovesProgress | undefined> {
    const { moves: all } = await clientOf(this.#api).volumeMigrations.ofDrain(this.#node);
    const moves = all.filter(({ volumes }) => volumes.some((id) => !this.#knownToStay.includes(id)));
    await this.#learnNames(moves);
    this.#reportChanges(moves);
    const failed = moves.find(({ state }) => state === "failed");
    if (failed !== undefined) throw describeFailure(this.#node, this.#nameAll(failed.volumes), failed);
    const open = moves.filter(({ state }) => state !== "staying");
    this.open = new Set(open.flatMap(({ volumes }) => volumes));
    // The migrations that are under way come first.
    const [first] = open;
    if (first === undefined) return undefined;
    const before = this.#text;
    const more = open.length > 1 ? `; ${open.length - 1} more to go` : "";
    this.#text = printable(`${this.#nameAll(first.volumes)}: ${first.detail}${more}`);
    return { text: this.#text, advanced: this.#text !== before, busy: first.state !== "waiting" };
  }

  async #learnNames(moves: readonly DrainMove[]): Promise<void> {
    const ids = moves.flatMap(({ volumes }) => volumes).filter((id) => !this.#names.has(id));
    const nameOf = await lookUpFullNames(this.#api, "volume", ids);
    for (const id of ids) this.#names.set(id, nameOf(id));
  }

  #nameAll(ids: readonly string[]): string {
    return ids.map((id) => this.#names.get(id) ?? id).join(", ");
  }

  #reportChanges(moves: readonly DrainMove[]): void {
    const listed = new Map(moves.flatMap((move) => move.volumes.map((id) => [id, move] as const)));
    for (const id of new Set([...this.#states.keys(), ...listed.keys()])) {
      // A small volume can get from `waiting` to its new node between two polls.
      const { state, detail } = listed.get(id) ?? { state: "moved", detail: "" };
      if (state === this.#states.get(id)) continue;
      if (state === "moved") this.#report(`${this.#nameAll([id])} has moved`);
      if (state === "staying") this.#report(printable(`${this.#nameAll([id])} cannot move: ${detail}`));
      this.#states.set(id, state);
    }
  }
}

const describeFailure = (node: string, names: string, { detail, operation }: DrainMove): Failure =>
  new Failure(
    exit.failed,
    printable(`the migration of ${names} has failed, and ${node} is not drained: ${detail}`),
    `see: aether operation show ${operation}; then run this again, or give the drain up: aether node undrain ${node}`,
  );
