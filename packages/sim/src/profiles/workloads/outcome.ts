/** What is still wrong after the faults, in words. Each list must become empty. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { defaultPool, pools } from "@aether/core/internal/workloads/pool/state";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { workloads, type WorkloadRow } from "@aether/core/internal/workloads/workload/state";
import { isInstalled } from "../../world/names.ts";
import type { Machine } from "./machine.ts";
import {
  allSuccessors,
  downOf,
  hasQuotaFor,
  heldMemoryOf,
  idsOf,
  mayOverlap,
  memoryOf,
  placed,
  serves,
  slotsOf,
  takesWork,
  type Placed,
} from "./rows.ts";
import { hasProgram, roomOf, tenant } from "./specs.ts";

/** Whether a job has finished its run, or is scheduled and has not come due yet. */
export const isBetweenRuns = ({ outcome, spec, dueAt }: WorkloadRow): boolean =>
  outcome !== null || (spec.schedule !== undefined && dueAt === null);

export class Outcome {
  readonly #rows: World;
  readonly #machines: readonly Machine[];
  readonly #onDuty: readonly Machine[];

  constructor(rows: World, machines: readonly Machine[]) {
    this.#rows = rows;
    this.#machines = machines;
    this.#onDuty = machines.filter(({ simHost }) => !simHost.retired && takesWork(rows, simHost.name));
  }

  /** Compares the programs that run with the placements, and the placements with the workloads' specs. */
  gaps(): readonly string[] {
    const live = placed(this.#rows, { ended: null });
    const expected = new Set(live.map(({ id, node, run, runOnNode }) => `run ${runOnNode ?? run} of ${id} on ${node}`));
    const actual = new Set(
      this.#machines.flatMap(({ simHost, programs }) =>
        programs.running.map(({ id, run }) => `run ${run} of ${id} on ${simHost.name}`),
      ),
    );
    return [
      ...[...expected].filter((one) => !actual.has(one)).map((one) => `${one} is missing`),
      ...[...actual].filter((one) => !expected.has(one)).map((one) => `${one} is a stray`),
      ...live
        .filter((one) => one.stop !== null || one.workloadType === "job" || !serves(this.#rows, one))
        .map(({ id }) => `${id} is under way`),
      ...[...this.#rows.all(workloads)].flatMap(({ id, row }) => this.#gapsOf(id, row)),
    ];
  }

  /** What remains in the rows and on the hosts. Call it after every workload has been purged. */
  leftovers(): readonly string[] {
    const rows = this.#rows;
    const sums = [
      rows.sumBy(placements, "tenant", tenant),
      ...this.#machines.map(({ simHost }) => rows.sumBy(placements, "node", simHost.name)),
    ];
    return [
      ...[workloads, placements, successors, volumes, auctions].flatMap(({ name }) =>
        Array.from(rows.all(byName(name)), ({ id }) => `${name}/${id}`),
      ),
      ...sums.filter((sum) => Object.values(sum).some((amount) => amount !== 0)).map((sum) => JSON.stringify(sum)),
      ...[...rows.all(agents)]
        .filter(({ id, row }) => row.duty === "draining" && !isInstalled(id))
        .map(({ id }) => `the drain of ${id}`),
      ...this.#machines.flatMap(({ simHost, records }) =>
        simHost.retired ? [] : Array.from(records.keys(), (id) => `the record of ${id}`),
      ),
      ...this.gaps(),
    ];
  }

  /** Whether some node could take one more instance. */
  hasRoomFor(workload: string): boolean {
    const spec = this.#rows.get(workloads, workload)?.row.spec;
    return spec === undefined || this.#onDuty.some((machine) => this.#fits(machine, workload, "", spec));
  }

  #gapsOf(workload: string, row: WorkloadRow): readonly string[] {
    const rows = this.#rows;
    const { spec } = row;
    const isWanted = row.wanted === "running" && !isBetweenRuns(row);
    const slots = spec.type === "daemon" ? this.#onDuty.map(({ simHost }) => simHost.name) : slotsOf(spec);
    // A daemon is the last to leave a node, so it is no surplus while other workloads are there.
    const staysLast = ({ node }: Placed): boolean =>
      spec.type === "daemon" && placed(rows, { node, ended: null }).some(({ workloadType }) => workloadType !== "daemon");
    const surplus = placed(rows, { workload, ended: null }).filter(
      (one) => !isWanted || !(slots.includes(one.slot) || staysLast(one)),
    );
    if (surplus.length > 0) return [`${idsOf(surplus)} is not wanted`];
    const hasBudget = downOf(rows, workload, slots) < spec.maxUnavailable;
    return isWanted ? slots.flatMap((slot) => this.#gapOf(workload, slot, row, hasBudget) ?? []) : [];
  }

  /**
   * What the scheduler could still do for one instance (`slot`) of a workload, or null if nothing. `hasBudget`: the workload's
   * `maxUnavailable` lets one more instance go down.
   */
  #gapOf(workload: string, slot: string, { spec, run, revision }: WorkloadRow, hasBudget: boolean): string | null {
    const all = placed(this.#rows, { workload, slot });
    const [current, second] = all.filter(({ ended }) => ended === null);
    const last = all.at(-1);
    const hasQuota = hasQuotaFor(this.#rows, spec);
    const free = this.#onDuty
      .filter((machine) => hasQuota && this.#fits(machine, workload, slot, spec))
      .map(({ simHost }) => simHost.name);
    if (second !== undefined) return `${workload}.${slot} runs twice`;
    if (current === undefined) {
      const isDone = (last?.ended === "succeeded" || last?.ended === "failed") && last.report?.state.run === run && !last.retired;
      return isDone || free.length === 0 ? null : `${workload}.${slot} fits on ${free.join()}`;
    }
    const mayStop = hasBudget && this.#mayMakeWay(current, spec);
    // A restart needs no room, unless it makes a new placement for a singleton whose choice has changed.
    const isReplaced = current.revision !== revision || current.whenCutOff !== undefined;
    const owesRestart = spec.type !== "job" && run - current.run > revision - current.revision;
    if (current.run !== run) return (isReplaced && !owesRestart ? mayStop : hasBudget) ? `${current.id} is outdated` : null;
    if (!current.moving && takesWork(this.#rows, current.node)) return null;
    const canMove = mayOverlap(spec) && hasQuota ? free.some((node) => node !== current.node) : mayStop;
    return canMove ? `${current.id} could leave ${current.node}` : null;
  }

  /** Whether the placement may stop for an update or a move: its successor fits somewhere, or a drain needs its node empty. */
  #mayMakeWay(current: Placed, spec: WorkloadSpec): boolean {
    if (!takesWork(this.#rows, current.node) && !mayOverlap(spec)) return true;
    const hasQuota = hasQuotaFor(this.#rows, spec, current);
    const needsNoMore = spec.template.resources.memoryBytes <= current.reservation.memoryBytes;
    const isPinned = spec.type === "daemon" || spec.template.volumes.length > 0;
    return this.#onDuty
      .filter(({ simHost }) => hasQuota || (needsNoMore && simHost.name === current.node))
      .filter(({ simHost }) => isPinned || !current.moving || simHost.name !== current.node)
      .some((machine) => this.#fits(machine, current.workload, current.slot, spec, current));
  }

  /**
   * Whether the instance could be placed on this machine, by its program, volume, fixed ports and memory. The memory of placements that it
   * may preempt counts as free, and so does that of `leaving`.
   */
  #fits(
    { simHost: { name }, volumes: data }: Machine,
    workload: string,
    slot: string,
    { type, template, priority }: WorkloadSpec,
    leaving?: Placed,
  ): boolean {
    const rows = this.#rows;
    const volume = rows.get(volumes, `${workload}.${slot}.data`);
    const others = placed(rows, { node: name, ended: null }).filter(({ id }) => id !== leaving?.id);
    const holds = allSuccessors(rows).filter((row) => row.node === name && row.replaces !== leaving?.id);
    if ((type === "daemon" && slot !== name) || !hasProgram(name, template.command[0])) return false;
    if (volume !== undefined && (volume.row.node !== name || (volume.row.used && !data.has(volume.id)))) return false;
    if (template.ports.length > 0 && [...others, ...holds].some(({ ports }) => ports !== undefined)) return false;
    const { preemption } = rows.get(pools, "default")?.row ?? defaultPool;
    const yields = (other: Placed): boolean =>
      preemption &&
      other.workloadType !== "daemon" &&
      (rows.get(workloads, other.workload)?.row.spec.priority ?? 0) + 10 <= priority;
    const heldMemory = holds.reduce((sum, row) => sum + heldMemoryOf(row, others), 0);
    return memoryOf(others.filter((other) => !yields(other))) + heldMemory + template.resources.memoryBytes <= roomOf(name);
  }
}
