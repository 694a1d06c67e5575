/** A node that keeps to the protocol of migrations, with a guest in place of QEMU. It acts only on the view that it was last given. */
import type { World } from "../../../kernel/world.ts";
import type { MigrationReceipt, MigrationView } from "../protocol.ts";
import { migrations } from "../state.ts";
import { migrationView } from "../view.ts";
import type { PlacementView } from "../../../workloads/placement/assignment.ts";
import { placements } from "../../../workloads/placement/state.ts";
import { placementView } from "../../../workloads/placement/view.ts";
import { currentGeneration } from "../../../cluster/generation/state.ts";

/** `handed`: a source that has sent everything. `waiting` and `loaded`: a target before and after that. `down`: it may start again. */
type GuestState = "running" | "handed" | "waiting" | "loaded" | "down" | "stopped";

export interface Guest {
  state: GuestState;
  run: number;
  /** How many of the instance's writes its disks have. */
  writes: number;
}

interface Attempt {
  receipt: MigrationReceipt;
  /** The placement of a source that has sent memory. It starts no guest for it until it has seen the decision. */
  holds?: string;
}

export class ModelledNode {
  readonly guests = new Map<string, Guest>();
  readonly attempts = new Map<string, Attempt>();
  placements = new Map<string, PlacementView>();
  migrations = new Map<string, MigrationView>();
  isSettled = true;
  generation = 1;
  /** What it finds of the disks, if a migration is verified. */
  digest = "1".repeat(64);
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  see(world: World): void {
    const placed = world
      .by(placements, "view", this.name)
      .map(({ id, row }) => [id, placementView.render(row, 6, world)] as const);
    this.placements = new Map(placed.flatMap(([id, view]) => (view === undefined ? [] : [[id, view]])));
    const moving = world.by(migrations, "view", this.name);
    this.migrations = new Map(moving.map(({ id, row }) => [id, migrationView.render(row, 6, world) as MigrationView]));
    ({ generation: this.generation, settled: this.isSettled } = currentGeneration(world) ?? { generation: 1, settled: false });
  }

  act(): void {
    for (const [id, view] of this.migrations) {
      const attempt = this.attempts.get(id) ?? { receipt: { state: "working" } };
      this.attempts.set(id, attempt);
      if (view.source.node === this.name) this.#actAsSource(view, attempt);
      else this.#actAsTarget(view, attempt);
    }
    if (!this.isSettled) return;
    // A recovery has lost the migration, and perhaps its commit.
    for (const [id, { holds }] of this.attempts) {
      if (this.migrations.has(id)) continue;
      if (holds !== undefined) this.#put(holds, "stopped");
      this.attempts.delete(id);
    }
    const incoming = new Set([...this.migrations.values()].map(({ target }) => target.placement));
    for (const id of this.guests.keys()) if (!this.placements.has(id) && !incoming.has(id)) this.guests.delete(id);
    for (const [id, view] of this.placements) {
      const guest = this.guests.get(id);
      if (view.wanted !== "running") this.#put(id, "stopped");
      else if (guest === undefined) this.guests.set(id, { state: "running", run: view.run, writes: NaN });
      else if (guest.state !== "stopped" && ![...this.attempts.values()].some(({ holds }) => holds === id))
        Object.assign(guest, { state: "running", run: view.run });
    }
  }

  #actAsSource({ phase, source, keepsCopy }: MigrationView, attempt: Attempt): void {
    if (phase !== "committed" && phase !== "aborted") return;
    if (phase === "committed") this.#put(source.placement, "stopped");
    else if (attempt.holds !== undefined && this.guests.get(source.placement)?.state === "handed")
      this.#put(source.placement, "running");
    delete attempt.holds;
    if (keepsCopy !== true) attempt.receipt = { state: "released" };
  }

  /** It never reports `resumed`: the rules must also get by with the strays of its agent's report. */
  #actAsTarget({ phase, target, assignment }: MigrationView, attempt: Attempt): void {
    if (phase === "preparing" && attempt.receipt.state === "working" && !this.guests.has(target.placement)) {
      this.guests.set(target.placement, { state: "waiting", run: assignment?.run ?? 0, writes: -1 });
      attempt.receipt = { state: "prepared" };
    }
    if (phase === "aborted") this.guests.delete(target.placement);
    if (phase === "aborted" || phase === "committed") attempt.receipt = { state: "released" };
  }

  /** Sends the whole guest, if both ends are ready. It needs no member. */
  sendTo(peer: ModelledNode): void {
    for (const [id, { phase, source, target, limits }] of this.migrations) {
      const own = this.attempts.get(id);
      const other = peer.attempts.get(id);
      const guest = this.guests.get(source.placement);
      const copy = peer.guests.get(target.placement);
      if (phase !== "transferring" || own?.receipt.state !== "working" || other?.receipt.state !== "prepared") continue;
      if (guest?.state !== "running" || copy?.state !== "waiting") continue;
      Object.assign(own, { holds: source.placement, receipt: { state: "sent", ...(limits.verify && { digest: this.digest }) } });
      Object.assign(copy, { state: "loaded", writes: guest.writes });
      other.receipt = { state: "received", ...(limits.verify && { digest: peer.digest }) };
      guest.state = "handed";
    }
  }

  /** As after a timeout, or a restart of the agent. */
  giveUp(): void {
    for (const attempt of this.attempts.values())
      if (attempt.receipt.state !== "released") attempt.receipt = { state: "failed", why: "it gave up" };
  }

  losePower(): void {
    for (const guest of this.guests.values()) if (guest.state !== "stopped") guest.state = "down";
    this.giveUp();
  }

  /** What it has begun to run as a placement, and its view does not have. */
  get strays(): readonly string[] {
    const hasBegun = ({ state }: Guest): boolean => state === "running" || state === "handed";
    return [...this.guests].flatMap(([id, guest]) => (hasBegun(guest) && !this.placements.has(id) ? `placement/${id}` : []));
  }

  #put(id: string, state: GuestState): void {
    this.guests.set(id, { run: 0, writes: NaN, ...this.guests.get(id), state });
  }
}
