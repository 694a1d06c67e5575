/**
 * Whether the instances of a plan would find nodes: the auctions' formula on the nodes' present offers, with each instance taking room from
 * the next. It is an estimate. It leaves out preemption, and the room that removals and old releases will free.
 */
import { agents } from "../../cluster/agent/state.ts";
import { listMissingSecrets } from "../../delivery/copies/generated-secrets.ts";
import { workloadName } from "../../delivery/release/release.ts";
import type { World } from "../../kernel/world.ts";
import { Tallies, tallyText, type Reason } from "../../workloads/auction/reasons.ts";
import { plus } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import { isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { Bidders, type Bidder } from "../../scheduling/auction/bidders.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import { charged, reservationIn, Ledger } from "../../workloads/capacity/ledger.ts";
import { mayOverlap } from "../../scheduling/plan/overlap.ts";
import { Spread, spreadKeyOf } from "../../scheduling/auction/spread.ts";
import { needsSuccessor } from "../../scheduling/plan/succession.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { explainBusyFile } from "../../storage/backup/busy-file.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { volumeDemand } from "../../storage/claim/volume-claims.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { liveServices, wantedRelease } from "../object/application.ts";
import type { Change, DrainFit, Fit } from "./shapes.ts";
import { findBackupLack, listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { foreseeSupply } from "../../scheduling/demand/explain.ts";

export interface Demand {
  /** Of the workload or the service. */
  readonly name: string;
  readonly workload: string;
  readonly spec: WorkloadSpec;
  readonly needs: readonly string[];
}

const nodesMax = 5_000;
const needsMax = 1_000;
/** The most bids that are scored, because the member does nothing else meanwhile. */
const effortMax = 300_000;

/** `world` has the changes applied. */
export function listDemands(world: World, changes: readonly Change[]): readonly Demand[] {
  // The leader fills these as soon as the plan is applied.
  const generated = listMissingSecrets(world);
  const demand = (name: string, workload: string, spec: WorkloadSpec) => ({
    name,
    workload,
    spec,
    needs: needsIn(world, spec, workload, generated),
  });
  return changes.flatMap(({ kind, name, after }) => {
    if (after === null) return [];
    if (kind === "workload") return demand(name, name, world.get(workloads, name)?.row.spec ?? (after as WorkloadSpec));
    return (kind === "application" ? liveServices(world, name) : []).flatMap((service) => {
      const release = wantedRelease(world, service);
      return release === null
        ? []
        : demand(service.id, workloadName(service.id, release), { ...release.spec, replicas: service.row.total });
    });
  });
}

/** The workloads whose instances a drain of the node would move to other nodes. */
export function listDrainDemands(world: World, node: string): readonly Demand[] {
  const names = new Set(world.by(placements, "node", node).map(({ row }) => row.workload));
  return [...names].flatMap((name) => {
    const spec = world.get(workloads, name)?.row.spec;
    if (spec?.type !== "service" || isBoundToNode(spec)) return [];
    return { name, workload: name, spec, needs: needsIn(world, spec, name) };
  });
}

const isBoundToNode = (spec: WorkloadSpec): boolean =>
  hasHomeNode(spec) || spec.template.volumes.some(({ driver }) => !isShared(driver));

/** Whom to ask for a bid, and about what. */
export function listBidders(world: World, demands: readonly Demand[]): { names: readonly string[]; needs: readonly string[] } {
  const names = (demands.length === 0 ? [] : world.by(agents, "standing", "active")).map(({ id }) => id);
  const needs = [...new Set(demands.flatMap((demand) => [...demand.needs, ...listBackupNeeds(world, demand.spec)]))].slice(
    0,
    needsMax,
  );
  return { names: names.filter((name) => findCandidate(world, name)?.unavailable === null).slice(0, nodesMax), needs };
}

/** `answers`: by node; null for one that was asked and did not answer. */
export function estimateFit(world: World, demands: readonly Demand[], answers: Readonly<Record<string, unknown>>): Fit {
  const ledger = new Ledger(world);
  const bidders = new Bidders(world, ledger, answers);
  const nodes = Object.keys(answers);
  const waiting: Fit["waiting"][number][] = [];
  const warnings: string[] = [];
  let instances = 0;
  let effort = 0;
  for (const demand of demands.toSorted((a, b) => b.spec.priority - a.spec.priority)) {
    effort += Math.max(1, nodes.length) * (demand.spec.type === "daemon" ? 2 : 1 + demand.spec.replicas);
    if (effort > effortMax) return { instances, complete: false, waiting };
    const trial = new Trial(world, ledger, bidders, demand, nodes);
    const failures = trial.slots.flatMap((slot) => trial.place(slot) ?? []);
    instances += trial.slots.length;
    warnings.push(...trial.backups.warnings);
    warnings.push(...volumesOfWorkload(world, demand.workload).flatMap(({ id }) => explainBusyFile(world, id)));
    const tallies = failures[0]?.list();
    if (tallies === undefined) continue;
    const reasons = [
      ...tallies.map(tallyText),
      ...(demand.spec.type === "daemon" ? [] : foreseeSupply(world, demand.spec, tallies)),
    ];
    const counts = {
      instances: trial.slots.length,
      placed: trial.slots.length - failures.length,
      ...(trial.runningOn > 0 && { runningOn: trial.runningOn }),
    };
    waiting.push({ name: demand.name, ...counts, reasons: reasons.length === 0 ? ["nodes: none is on duty"] : reasons });
  }
  return { instances, complete: true, waiting, ...(warnings.length > 0 && { warnings: [...new Set(warnings)] }) };
}

/** `answers`: as for {@link estimateFit}. That of the node that would drain only tells whether it makes backups. */
export function estimateDrain(
  world: World,
  node: string,
  demands: readonly Demand[],
  answers: Readonly<Record<string, unknown>>,
): DrainFit {
  const ledger = new Ledger(world);
  const bidders = new Bidders(world, ledger, answers);
  const others = Object.keys(answers).filter((name) => name !== node);
  const carried = world.by(placements, "node", node).filter(({ row }) => isActive(row));
  const unplaced: DrainFit["unplaced"][number][] = [];
  let effort = 0;
  for (const demand of demands.toSorted((a, b) => b.spec.priority - a.spec.priority)) {
    const leaving = carried.filter(({ row }) => row.workload === demand.workload);
    effort += demand.spec.replicas + others.length * leaving.length;
    if (effort > effortMax) return { complete: false, unplaced };
    const trial = new Trial(world, ledger, bidders, demand, others, node);
    for (const placement of leaving) {
      const { workload, slot } = placement.row;
      const reasons = trial.place(slot)?.list().map(tallyText);
      if (reasons === undefined) continue;
      unplaced.push({
        instance: `${workload}.${slot}`,
        // A drain waits for a node that lacks only restic.
        stops: !mayOverlap(world, placement) && trial.backups.needs.length === 0,
        reasons: reasons.length === 0 ? ["nodes: no other is on duty"] : reasons,
      });
    }
  }
  return { complete: true, unplaced };
}

/** `needs`: what the backups demand of a node that gets a new instance. */
function assessBackups(world: World, bidders: Bidders, { name, spec, needs }: Demand, nodes: readonly string[]) {
  const ofBackups = listBackupNeeds(world, spec);
  const answers = ofBackups.length === 0 ? [] : nodes.map((node) => bidders.admitUntried(node, spec.constraints, needs));
  const able = answers.filter((answer): answer is Bidder => !("reason" in answer));
  const lacking = able.filter((bidder) => findBackupLack(bidder, ofBackups) !== undefined);
  const [first] = lacking;
  if (first === undefined) return { needs: [], warnings: [] };
  const why = `${first.name}: ${findBackupLack(first, ofBackups)}`;
  if (lacking.length === able.length) return { needs: [], warnings: [`the backups of ${name} will fail on every node (${why})`] };
  return {
    needs: ofBackups,
    warnings: [`${lacking.length} of ${able.length} nodes cannot back ${name} up, and get no new instance of it (${why})`],
  };
}

/** The instances of one workload. */
class Trial {
  readonly slots: readonly string[];
  readonly backups: { readonly needs: readonly string[]; readonly warnings: readonly string[] };
  /** The instances that have found no node, and keep their placements. */
  runningOn = 0;
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #bidders: Bidders;
  readonly #demand: Demand;
  readonly #nodes: readonly string[];
  readonly #running: ReadonlyMap<string, Placement>;
  readonly #spread: Spread;
  readonly #ports: readonly string[];

  constructor(world: World, ledger: Ledger, bidders: Bidders, demand: Demand, nodes: readonly string[], source?: string) {
    this.#world = world;
    this.#ledger = ledger;
    this.#bidders = bidders;
    this.#demand = demand;
    this.#nodes = nodes;
    const { type, replicas, constraints, template } = demand.spec;
    this.backups = assessBackups(world, bidders, demand, source === undefined ? nodes : [...nodes, source]);
    const running = world.by(placements, "workload", demand.workload).filter(({ row }) => isActive(row));
    this.#running = new Map(running.map((each) => [each.row.slot, each]));
    const matches = (name: string): boolean => {
      const node = findCandidate(world, name);
      return node !== undefined && ineligibility(node, constraints) === null;
    };
    this.slots = type === "daemon" ? nodes.filter(matches) : Array.from({ length: replicas }, (_, slot) => String(slot));
    this.#spread = new Spread(world, spreadKeyOf(demand.spec), running);
    this.#ports = fixedPortKeys(template.ports);
  }

  /** Null when it finds a node. What a running instance holds counts as free, and it keeps that if it finds none. */
  place(slot: string): Tallies | null {
    const own = this.#running.get(slot);
    if (own === undefined) return this.#findNode(slot, undefined);
    this.#charge(own.row.node, own.row.reservation, -1);
    const failure = this.#findNode(slot, own.row);
    if (failure !== null && needsSuccessor(this.#demand.spec, own)) {
      this.#charge(own.row.node, own.row.reservation, 1);
      this.runningOn += 1;
    }
    return failure;
  }

  #findNode(slot: string, own: Placement["row"] | undefined): Tallies | null {
    const { workload, spec } = this.#demand;
    const base = reservationIn(this.#world, spec.template);
    const asked = plus(base, volumeDemand(this.#world, { workload, slot, spec }, "node"));
    const tallies = new Tallies();
    const held = spec.tenant === undefined ? undefined : charged(this.#ledger.account("tenant", spec.tenant), asked);
    const excess = held && quotaExcess(this.#world, spec.tenant ?? "", held);
    if (excess != null) return new Tallies([{ ...excess, nodes: 0 }]);
    const home = isBoundToNode(spec) ? own?.node : undefined;
    const only = spec.type === "daemon" ? slot : home;
    let best: { readonly node: string; readonly score: number; readonly siblings: number } | undefined;
    const candidates = only === undefined ? this.#nodes : [only];
    for (const node of candidates) {
      const score = this.#score(node, asked, own?.node === node ? own : undefined);
      if (typeof score !== "number") {
        tallies.add(score);
        continue;
      }
      // As in an auction, the fewest siblings win first. An instance that can stay does so beside any.
      const siblings = score === Infinity ? 0 : this.#countSiblings(node);
      if (best === undefined || (best.siblings - siblings || score - best.score) > 0) best = { node, score, siblings };
    }
    if (best === undefined) return tallies;
    // A job holds its room only while it runs.
    if (spec.type === "job") return null;
    this.#charge(best.node, asked, 1);
    for (const port of this.#ports) this.#ledger.takePort(best.node, port);
    return null;
  }

  #countSiblings(node: string): number {
    const bidder = this.#bidders.admit(node, this.#demand.spec.constraints, []);
    return "reason" in bidder ? 0 : this.#spread.countAt(bidder);
  }

  /** `own`: the instance runs on this node now. It holds its ports there, and stays if it asks for no more than it has. */
  #score(node: string, asked: Placement["row"]["reservation"], own: Placement["row"] | undefined): number | Reason {
    const { spec, needs } = this.#demand;
    const isHeld = (port: string): boolean => own?.ports?.includes(port) === true;
    const ofNewNode = spec.type === "daemon" ? needs : [...needs, ...this.backups.needs];
    const open = own === undefined ? ofNewNode : needs.filter((need) => !isHeld(need.replace(/^port:|\/published$/g, "")));
    const bidder: Bidder | Reason = this.#bidders.admitUntried(node, spec.constraints, open);
    if ("reason" in bidder) return bidder;
    if (bidder.hasFullDisk === true && own === undefined) return { reason: "disk-full", detail: node };
    if (spec.spread?.strict === true && this.#spread.countAt(bidder) > 0) return { reason: "spread" };
    const taken = this.#ports.find(
      (port) => !isHeld(port) && (this.#ledger.isPortTaken(node, port, own?.ports) || this.#ledger.isEntrancePort(node, port)),
    );
    if (taken !== undefined) return { reason: "port", detail: `${taken} is taken` };
    if (
      own !== undefined &&
      (["cpuMillis", "memoryBytes", "diskBytes"] as const).every((key) => asked[key] <= own.reservation[key])
    )
      return Infinity;
    const state = { offer: bidder.offer, reserved: bidder.account.reserved, limits: bidder.profile.limits };
    return computeScore(asked, state, poolRules(this.#world, spec.constraints.pool));
  }

  #charge(node: string, reservation: Placement["row"]["reservation"], times: 1 | -1): void {
    this.#ledger.charge("node", node, reservation, times);
    if (this.#demand.spec.tenant !== undefined) this.#ledger.charge("tenant", this.#demand.spec.tenant, reservation, times);
    this.#spread.add(node, times);
  }
}
