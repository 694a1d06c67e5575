/** What must hold of guests and disks. The rows tell only where a volume is bound, and which hosts an operator has given up. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { volumeMigrations } from "@aether/core/internal/migration/volume/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { keepsCopy, migrations, type MigrationRow } from "@aether/core/internal/migration/vm/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { hold } from "../../checks/violation.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Machine } from "../workloads/machine.ts";
import { memoryOf } from "../workloads/rows.ts";
import { roomOf } from "../workloads/specs.ts";
import type { Guest, History } from "./guest.ts";
import type { Hypervisor } from "./hypervisor.ts";

export class MigrationRules {
  readonly #scene: Scene;
  readonly #hosts: readonly Hypervisor[];
  /** By volume. */
  readonly #histories = new Map<string, History>();
  /** The volumes' migrations whose verification has failed, so that a person decides. */
  readonly #excused = new Set<string>();

  constructor(scene: Scene, hosts: readonly Hypervisor[]) {
    this.#scene = scene;
    this.#hosts = hosts;
  }

  /** Before a guest boots or continues. */
  beforeRun(guest: Guest): void {
    const { disk, label, program } = guest;
    const history = (disk.history ??= this.#beginHistory(guest));
    const twin = this.#running(history)[0];
    hold(twin === undefined, "an instance has one running guest", () => `${label} beside ${twin?.label}`);
    const isWhole = disk.writes === history.writes && guest.memory === history.writes;
    const why = (): string => `${label} has ${disk.writes} on its disk and ${guest.memory} in memory, of ${history.writes}`;
    hold(isWhole, "a running guest has all its writes", why);
    if (guest.state === "postmigrate") this.#scene.count("takenBack");
    if (guest.state === "paused") this.#scene.count(program.task.template.singleton ? "arrivals.singleton" : "arrivals.plain");
    if (guest.state === "inmigrate" && history.writer !== guest.machine) this.#scene.count("bootedAtTarget");
    history.writer = guest.machine;
  }

  committed(events: readonly DomainEvent[]): void {
    for (const { type, id } of events) {
      if (type === "VolumeMigrationDisputed") this.#excused.add(id);
      const history = this.#histories.get(id);
      const host = this.#boundHost(id);
      if (type === "VolumeMigrated" && history !== undefined && host !== undefined) history.home = host.machine;
    }
    this.checkBindings();
  }

  beforeDiscard(migration: string, volume: string, verifications: ReadonlySet<string>): void {
    const isVerified = ["source", "target"].every((role) => verifications.has(`${migration} ${role}`));
    const isFree = this.#excused.has(migration) || this.#scene.rows.get(volumes, volume)?.row.wanted !== "kept";
    hold(isVerified || isFree, "a source is kept until the full verification", () => `${migration} deletes ${volume}`);
  }

  checkBindings(): void {
    for (const [id, history] of this.#kept()) {
      const host = this.#boundHost(id);
      const disk = host?.disks.get(id);
      const why = (): string =>
        `${host?.machine.simHost.label} has ${disk?.writes ?? "none"} of ${history.writes} writes to ${id}`;
      hold(disk?.history === history && disk.writes === history.writes, "a volume is bound to a node that has its data", why);
    }
  }

  /** What is still wrong after the faults, when no node drains. */
  unsettled(): readonly string[] {
    const { rows } = this.#scene;
    const missing = this.#kept().filter(([id, history]) => {
      const row = rows.get(workloads, id.split(".", 1)[0] ?? "")?.row;
      const { simHost, programs } = history.home;
      const fits = memoryOf(programs.running) + (row?.spec.template.resources.memoryBytes ?? 0) <= roomOf(simHost.name);
      return row?.wanted === "running" && fits && this.#running(history).length === 0;
    });
    return [
      ...missing.map(([id]) => `no guest runs with ${id}`),
      ...rows.by(operations, "is", "open").map(({ id }) => `the operation ${id} holds its instance`),
      ...[...rows.all(migrations)]
        .filter(({ row }) => (!row.source.isReleased || !row.target.isReleased) && !this.#holdsLastCopy(row))
        .map(({ id, row }) => `the migration ${id} is ${row.phase}, and not released`),
      ...rows
        .by(volumeMigrations, "is", "unreleased")
        .map(({ id, row }) => `the migration ${id} is ${row.phase}, and not released`),
      ...this.#hosts.flatMap((host) => (this.#isGone(host.machine) ? [] : this.#leftovers(host))),
    ];
  }

  #leftovers(host: Hypervisor): readonly string[] {
    const { guests, disks, notes, machine } = host;
    // A first placement that was refused leaves a blank disk. That is no migration's.
    const used = [...disks].flatMap(([id, { history, incoming, filling }]) =>
      history === null && incoming === null && !filling ? [] : id,
    );
    const isLastCopy = (id: string): boolean =>
      this.#scene.rows
        .by(migrations, "volume", id)
        .some(({ row }) => row.source.node === machine.simHost.name && this.#holdsLastCopy(row));
    return [
      ...guests.flatMap(({ label, state }) => (state === "running" ? [] : `${label} is ${state}`)),
      ...used.flatMap((id) =>
        this.#boundHost(id) === host || isLastCopy(id) ? [] : `${machine.simHost.label} has a copy of ${id}`,
      ),
      ...[...disks].flatMap(([id, { closed }]) => (closed === undefined ? [] : `${id} is closed by ${closed}`)),
      ...[...notes].flatMap(([id, note]) => (note === "" ? [] : `${id} has the note of ${note}`)),
    ];
  }

  /** Its target was given up before it confirmed the commit. */
  #holdsLastCopy(row: MigrationRow): boolean {
    const target = this.#hosts.find(({ machine }) => machine.simHost.key === row.target.key);
    return keepsCopy(row) && (target === undefined || this.#isGone(target.machine));
  }

  /** A guest may begin on a blank disk only if there is no data, or that was lost with its host. */
  #beginHistory({ machine, volume, label, disk }: Guest): History {
    const earlier = this.#histories.get(volume);
    const history = { writes: 0, home: machine, writer: machine };
    if (this.#isGone(machine) && disk.incoming === null) return history;
    const isFirst = disk.incoming === null && (earlier === undefined || this.#isGone(earlier.home));
    hold(isFirst, "a running guest has all its writes", () => `${label} has none of ${earlier?.writes}`);
    this.#histories.set(volume, history);
    return history;
  }

  #running = (history: History): readonly Guest[] =>
    this.#hosts.flatMap(({ guests }) => guests.filter(({ disk, state }) => disk.history === history && state === "running"));

  #kept = (): readonly (readonly [string, History])[] =>
    [...this.#histories].filter(
      ([id, { home }]) => this.#scene.rows.get(volumes, id)?.row.wanted === "kept" && !this.#isGone(home),
    );

  #boundHost(volume: string): Hypervisor | undefined {
    const { rows } = this.#scene;
    const key = rows.get(agents, rows.get(volumes, volume)?.row.node ?? "")?.row.key;
    return this.#hosts.find(({ machine }) => machine.simHost.key === key);
  }

  #isGone({ simHost }: Machine): boolean {
    const row = this.#scene.rows.get(agents, simHost.name)?.row;
    return simHost.retired || row?.key !== simHost.key || row.revoked || row.left || row.duty === "shutting-down";
  }
}
