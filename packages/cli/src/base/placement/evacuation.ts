/** What happens to the instances of a node that drains. */
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { Api } from "../context/api.ts";
import { counted } from "../terminal/counted.ts";
import { explainHeldStop, limitText, tiesTo } from "@aether/core/internal/maintenance/drain-plan/availability";
import { orNull, readCarried, readWorkload } from "./read.ts";
import { reasonsText, statusText } from "./text.ts";

/** One poll reads the details of at most so many workloads. */
const detailedMax = 10;

interface Move {
  readonly text: string;
  /** Something is under way that ends by itself. */
  readonly busy: boolean;
  readonly hasArrived?: true;
}

export class Evacuation {
  /** The volumes of the moving workloads whose data is still on the node. */
  readonly volumes = new Set<string>();
  readonly #api: Api;
  readonly #node: string;
  readonly #report: (line: string) => void;
  /** What was last told of each instance that has not arrived. */
  readonly #open = new Map<InstanceShown, Move>();
  /** The instances of services that were not seen ready on another node. */
  readonly #unarrived = new Set<InstanceShown>();

  constructor(api: Api, node: string, report: (line: string) => void) {
    this.#api = api;
    this.#node = node;
    this.#report = report;
  }

  /** Call it before the drain is requested: a quick move would be over before the first poll. */
  async begin(): Promise<void> {
    const { instances = [] } = (await orNull(readCarried(this.#api, this.#node))) ?? {};
    for (const instance of instances) this.#open.set(instance, resting("has to move"));
  }

  /** Tells what has changed. Undefined once no instance is on the node or on its way. `movingVolumes` have yet to arrive. */
  async poll(
    movingVolumes: ReadonlySet<string> = new Set(),
  ): Promise<{ readonly text: string; readonly advanced: boolean; readonly busy: boolean } | undefined> {
    const before = this.#open.size;
    if (before === 0) return undefined;
    const carried = await readCarried(this.#api, this.#node);
    const here = new Set(carried.instances.filter(({ state }) => state !== "unknown").map(({ placement }) => placement));
    // Only `detailedMax` workloads are read in a round, so instances that have left the node come first.
    const goneFirst = [...this.#open.keys()].toSorted((a, b) => Number(here.has(a.placement)) - Number(here.has(b.placement)));
    for (const [name, instances] of [...Map.groupBy(goneFirst, ({ workload }) => workload)].slice(0, detailedMax)) {
      const workload = await orNull(readWorkload(this.#api, name));
      for (const volume of workload?.volumes ?? []) this.volumes[tiesTo(this.#node, volume) ? "add" : "delete"](volume.id);
      for (const instance of instances) {
        const move = workload === null ? resting("cannot be read") : describeMove(instance, workload, movingVolumes);
        if (move.text !== this.#open.get(instance)?.text) this.#report(`${instance.name} ${move.text}`);
        if (move.busy || here.has(instance.placement)) this.#open.set(instance, move);
        else this.#open.delete(instance);
        if (move.hasArrived === true || workload?.type !== "service") this.#unarrived.delete(instance);
        else this.#unarrived.add(instance);
      }
    }
    const { size } = this.#open;
    if (size === 0) return undefined;
    return {
      text: `${counted(size, "instance")} to go`,
      advanced: size < before,
      busy: [...this.#open.values()].some(({ busy }) => busy),
    };
  }

  /** Whether each instance of a service was seen ready on another node, and has left no data behind. */
  get hasMovedAll(): boolean {
    return this.#unarrived.size === 0 && this.volumes.size === 0;
  }

  /** After the drain: the instances of services that have stopped, and wait for a node. */
  async listDown(): Promise<readonly InstanceShown[]> {
    const down: InstanceShown[] = [];
    for (const [name, instances] of Map.groupBy(this.#unarrived, ({ workload }) => workload)) {
      const workload = await orNull(readWorkload(this.#api, name));
      if (workload === null || workload.waiting === null) continue;
      const placed = new Set(workload.instances.flatMap((each) => (each.node === this.#node ? [] : each.name)));
      down.push(...instances.filter((each) => !placed.has(each.name)));
    }
    return down;
  }
}

const going = (text: string): Move => ({ text, busy: true });
const resting = (text: string): Move => ({ text, busy: false });

function describeMove(
  { name, placement, node }: InstanceShown,
  workload: WorkloadShown,
  movingVolumes: ReadonlySet<string>,
): Move {
  const old = workload.instances.find((each) => each.placement === placement);
  const next = workload.instances.find((each) => each.name === name && each.node !== node);
  if (next?.ready === true)
    return {
      ...resting(`moved to ${next.node}${coldText(workload.earlier?.find((each) => each.placement === placement))}`),
      hasArrived: true,
    };
  if (next !== undefined) {
    const isStuck = ["restarting", "failed", "succeeded", "unknown"].includes(next.state);
    return isStuck ? resting(`on ${next.node}: ${statusText(next)}`) : going(`moves to ${next.node}`);
  }
  const followsVolumes = workload.type === "service" && workload.volumes?.some(({ id }) => movingVolumes.has(id));
  if (followsVolumes && (old === undefined || old.state === "stopping" || old.state === "stopped"))
    return going("waits for its volumes");
  if (followsVolumes && workload.kind !== "vm") return resting("runs on while its volumes prepare to move");
  if (old?.state === "succeeded" || old?.state === "failed" || old?.state === "stopped") return resting(old.state);
  if (old?.state === "stopping")
    return going(old.migration?.fault ? `is stopping: it cannot migrate: ${old.migration.fault}` : "is stopping");
  if (workload.type === "daemon") return old === undefined ? resting("stopped") : resting("stops last");
  const migration = old === undefined ? undefined : describeMigration(old, workload);
  if (migration !== undefined && (workload.waiting === null || old?.migration?.operation != null)) return migration;
  // What waits for a node may be another instance, whose absence is what keeps this one running.
  const held =
    old !== undefined && workload.volumes?.some((each) => tiesTo(node, each)) ? explainHeldStop(old, workload) : undefined;
  if (held !== undefined) return resting(`waits: ${held}`);
  if (workload.waiting !== null && workload.waiting.reasons.length > 0)
    return resting(`waits for a node: ${reasonsText(workload.waiting)}`);
  if (old === undefined)
    return workload.instances.length < workload.desired && workload.type !== "job" ? going("is stopping") : resting("stopped");
  if (old.message.startsWith("it runs on while")) return going(old.message.replace(/^it /, ""));
  if (workload.type === "job") return going("runs to its end");
  if (workload.ready === workload.desired && workload.volumes?.some((each) => tiesTo(node, each)))
    return resting("has to stop, since its data is here; clients on this node leave first");
  const down = workload.desired - workload.ready;
  const { maxUnavailable } = workload.spec;
  return resting(
    down >= maxUnavailable ? `waits: ${down} of ${workload.name} not ready, and ${limitText(workload)}` : "has to move",
  );
}

/** Why a machine has moved by a stop, as its ended placement says. */
const coldText = (old: InstanceShown | undefined): string => /\swithout a live migration: .*/.exec(old?.message ?? "")?.[0] ?? "";

/** Undefined for an instance that is to leave by a stop. */
function describeMigration({ migration, node }: InstanceShown, { spec: { onDrain } }: WorkloadShown): Move | undefined {
  if (migration === undefined) return undefined;
  if (migration.operation !== null) return going(`migrates; see: aether operation show ${migration.operation}`);
  const why = migration.blocker ?? migration.fault;
  if (migration.holdsUpDrain && why !== null)
    return resting(`runs on, and cannot migrate: ${why}; to stop it: aether node drain ${node} --deadline 1m`);
  return onDrain === "stop" || migration.blocker !== null ? undefined : going("waits for its turn to migrate");
}
