/** The plan of a run: its length, sizes and fault rates, all drawn from the seed before the run begins. */
import type { DeviceFaults } from "../disk/device.ts";
import type { NetworkFaults } from "../net/network.ts";
import { besideAgents, drawAgents, hasAgents, type AgentsPlan } from "./agents.ts";
import { withFlips, type FlipsPlan } from "./bond-flip.ts";
import { faultKinds, type FaultKind } from "./fault-kinds.ts";
import { notWithClocks, withClocks, type ClocksPlan } from "./clocks.ts";
import { inChanges } from "./changes.ts";
import { withRollouts, type RolloutsPlan } from "./maintenance.ts";
import { withMigrations, type MigrationsPlan } from "./migration.ts";
import { forAlerts } from "./monitoring.ts";
import { withEverything } from "./everything.ts";
import { besideFences, drawFences, type FencesPlan } from "./fencing.ts";
import { withNetwork, type NetworkRunPlan } from "./network.ts";
import { withOutages, type OutagesPlan } from "./outages.ts";
import { withRehearsal } from "./rehearsal.ts";
import { shortened } from "./short.ts";
import { withUpgrade, type UpgradePlan } from "./upgrade.ts";
import { drawWorkloads, hasWorkloads, type WorkloadsPlan } from "./workloads.ts";
import { withMachines, type MachinesPlan } from "./metal.ts";
import { drawServices, type ServicesPlan } from "./delivery.ts";
import { makeStream, type Stream } from "../world/stream.ts";
import { withReplication, type ReplicationPlan } from "./replication.ts";

export { faultKinds, type FaultKind, type UpgradePlan };

/** Defects put into the world on purpose, to see that the checks notice. */
export const defects = ["lyingDisk", "staleReads", "forgetfulClients", "diceInRules", "wipedKeepsNumber"] as const;
export type Defect = (typeof defects)[number];

/**
 * Profiles make one situation far more frequent than usual, because some bugs show only when it repeats or overlaps with itself: an election
 * among half of the voters, or a write that completes after its entry was truncated. About a third of the runs have no profile.
 */
export const profiles = ["elections", "slowDisks", "overwrites", "snapshots"] as const;
type AgentProfile =
  | "agents"
  | "workloads"
  | "fences"
  | "deployments"
  | "alerts"
  | "machines"
  | "rollouts"
  | "migrations"
  | "replication"
  | "flips"
  | "network"
  | "rehearsals"
  | "failovers"
  | "outages"
  | "everything";
export type WorkloadProfile = (typeof profiles)[number] | "pairs" | "changes" | "clocks" | AgentProfile | "none";

/** No seed draws these profiles by itself. `short` is a form of `everything`, with a small fleet and a minute of faults. */
type Asked = Partial<Record<Exclude<AgentProfile, "agents" | "workloads"> | "short" | "clocks", boolean>>;

export interface RunOptions extends Readonly<Asked> {
  readonly seed: number;
  /** Length of the safety phase in virtual milliseconds. */
  readonly forMs?: number;
  readonly without?: readonly FaultKind[];
  readonly defect?: Defect;
  /** The first release forms the cluster, which is upgraded under the seed's faults. */
  readonly mixed?: boolean;
  /** Whether the run has the profile `agents`. Default: the seed decides. */
  readonly agents?: boolean;
  /** The same for `workloads`. The seed decides only if `agents` is not given. */
  readonly workloads?: boolean;
  /** A fixed plan to use instead of drawing one from the seed. Only `forMs` overrides it. */
  readonly plan?: PinnedPlan;
}

/** A plan that was recorded earlier. It may lack fields that were added since. */
export type PinnedPlan = Partial<Omit<Plan, "network" | "device">> & {
  readonly seed: number;
  readonly network?: Partial<NetworkFaults>;
  readonly device?: Partial<DeviceFaults>;
};

/** Chances are per second of virtual time and, where that makes sense, per node. */
export interface Plan extends ServicesPlan {
  readonly seed: number;
  readonly profile: WorkloadProfile;
  readonly forMs: number;
  readonly members: number;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly network: NetworkFaults;
  readonly device: DeviceFaults;
  /** Share of nodes whose disk is slower than the others', and how many times. */
  readonly slowNodes: number;
  readonly slowTimes: number;
  readonly partitionsPerS: number;
  readonly healsPerS: number;
  /** Chance of a new leader to be cut off at once, together with one member that is the same for the whole run. */
  readonly pairs: number;
  readonly crashesPerS: number;
  readonly restartsPerS: number;
  readonly pausesPerS: number;
  /** To "rot" is for stored bytes to be corrupted. */
  readonly rotPerS: number;
  /** Chance of a snapshot that is being received to rot, with each piece of it. */
  readonly rotReceived: number;
  /** Share of crashes that also lose the whole disk, where the cluster can spare it. */
  readonly wipes: number;
  /** Machines that die and come back with an older image of their whole disk. */
  readonly oldDisksPerS: number;
  /** Share of them that come back cut off from all others. */
  readonly oldDisksAlone: number;
  readonly transfersPerS: number;
  readonly growthsPerS: number;
  readonly drainsPerS: number;
  /** Changes of several members at once, which take Raft's joint membership. */
  readonly jointsPerS: number;
  readonly leavesPerS: number;
  readonly changesPerS: number;
  /** Chance of a leader to be asked for a change as soon as it leads, and for another while one is under way; no disk is lost then. */
  readonly changesInARow: number;
  /** Chance that a run begins in the middle of a change. */
  readonly beginsWithChange: number;
  readonly fullDisksPerS: number;
  /** Connections between two processes that live are reset, and each takes the other for gone. */
  readonly resetsPerS: number;
  /** Chance that at the end all disks are lost but one, and that is recovered. */
  readonly recovers: number;
  /** The most by which a clock runs fast or slow, as a fraction. `wallStepMs` is the most by which a wall clock is off or jumps. */
  readonly skew: number;
  readonly wallStepMs: number;
  readonly clients: number;
  /** How many settings the clients work on. `thinkMs` is a client's mean pause between two operations. */
  readonly keys: number;
  readonly thinkMs: number;
  /** Share of writes that are tried once only: what they are told is final. */
  readonly onceShare: number;
  readonly snapshotEvery: number;
  readonly keepEntries: number;
  readonly flushMs: number;
  readonly defect: Defect | null;
  /** Only in runs with mixed versions. */
  readonly upgrade?: UpgradePlan;
  readonly agents?: AgentsPlan;
  readonly workloads?: WorkloadsPlan;
  readonly fences?: FencesPlan;
  readonly machines?: MachinesPlan;
  readonly outages?: OutagesPlan;
  readonly rollouts?: RolloutsPlan;
  readonly migrations?: MigrationsPlan;
  readonly replication?: ReplicationPlan;
  readonly flips?: FlipsPlan;
  readonly privateNetwork?: NetworkRunPlan;
  readonly clocks?: ClocksPlan;
  readonly short?: boolean;
  /** Empty appends are held for the time that members use, not for the simulator's longer one. */
  readonly holdsAsShipped?: boolean;
}

/** The numbers of members to draw from. A repeated one is more likely. */
const sizes = [1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 7];

/** Gives `value`, or 0 if the run leaves this kind of fault out. The value is drawn either way, so the other draws stay the same. */
type Off = (kind: FaultKind, value: number) => number;
const leaveOut =
  (kinds: readonly FaultKind[]): Off =>
  (kind, value) =>
    kinds.includes(kind) ? 0 : value;

/**
 * Draws the plan of a seed's run. The values of its profile override those that are drawn for every run. Profiles build on each other: each
 * clears its own option and draws the plan below it. The order of the draws from a stream, here and in the functions below, decides which
 * run a seed stands for.
 */
export function drawPlan(options: RunOptions): Plan {
  if (options.plan !== undefined) return pinned(options.plan, options.forMs);
  if (options.mixed === true) return withUpgrade(drawPlan({ ...options, mixed: false, agents: false }), options.forMs);
  const { seed } = options;
  const off = leaveOut(options.without ?? []);
  if (options.clocks === true) {
    const without = [...notWithClocks, ...(options.without ?? [])];
    return withClocks(drawPlan({ seed, without, agents: false }), options.forMs, off);
  }
  if (options.failovers === true) return { ...drawPlan({ seed, rehearsals: true }), profile: "failovers" };
  if (options.rehearsals === true) return withRehearsal(drawPlan({ seed, fences: true, without: faultKinds }));
  const outages = () => withOutages(withWorkloads({ ...options, outages: false, everything: false }, off), options, off);
  if (options.everything === true && options.short === true) return shortened(withEverything(outages(), off));
  if (options.everything === true) return withEverything(outages(), off);
  if (options.outages === true) return outages();
  if (options.rollouts === true) return withRollouts(withWorkloads({ ...options, rollouts: false }, off), options.forMs, off);
  if (options.replication === true)
    return withReplication(withWorkloads({ ...options, replication: false }, off), options.forMs, off);
  if (options.migrations === true)
    return withMigrations(withWorkloads({ ...options, migrations: false }, off), options.forMs, off);
  if (options.network === true) return withNetwork(withWorkloads({ ...options, network: false }, off), options.forMs, off);
  if (options.flips === true) return withFlips(withWorkloads({ ...options, flips: false }, off), options.forMs, off);
  if (options.alerts === true) return forAlerts(withAgents({ ...options, alerts: false }, drawAgents(seed, off)), options.forMs);
  if (options.machines === true) return withMachines(withAgents({ ...options, machines: false }, drawAgents(seed, off)), off);
  const runsWorkloads = options.workloads ?? (options.agents === undefined && hasWorkloads(seed));
  if (options.fences === true || options.deployments === true || runsWorkloads) return withWorkloads(options, off);
  if (options.agents ?? hasAgents(seed)) return withAgents(options, drawAgents(seed, off));
  const draw = makeStream(seed, "mood");
  const profile: WorkloadProfile = draw.chance(0.5) ? "none" : draw.pick(profiles);
  const rare = { pairs: 0, changesInARow: 0, oldDisksAlone: off("partition", 0.4) };
  const plan: Plan = { ...drawCommon(options, off), ...drawServices(seed, off), ...rare, profile: "none" };
  if (profile !== "none") return { ...plan, profile, ...inProfile[profile](plan, draw, off) };
  const pairs = makeStream(seed, "mood/pairs");
  if (pairs.chance(0.2)) return { ...plan, profile: "pairs", ...inPairs(plan, pairs, off) };
  const changes = makeStream(seed, "mood/changes");
  return changes.chance(0.2) ? { ...plan, profile: "changes", ...inChanges(plan, changes, off) } : plan;
}

function withAgents(options: RunOptions, agents: AgentsPlan): Plan {
  const never = ["leave", "restore", "recover", "backup", "cloud", "refusal"] as const;
  const without = agents.calm ? faultKinds : [...never, ...(options.without ?? [])];
  const plan = drawPlan({ ...options, without, agents: false });
  const slower = besideAgents(plan, leaveOut(without));
  return { ...plan, ...slower, forMs: options.forMs ?? slower.forMs, profile: "agents", agents };
}

function withWorkloads(options: RunOptions, off: Off): Plan {
  const { seed, fences = false } = options;
  const profile = options.deployments === true ? "deployments" : "workloads";
  const agents = { ...drawAgents(seed, off), copiesPerS: 0 };
  const workloads = drawWorkloads(seed, off);
  const plan = withAgents({ ...options, workloads: false, fences: false, deployments: false }, agents);
  if (!fences) return { ...plan, profile, workloads, fences: drawFences(seed, off, 0.2) };
  const forMs = options.forMs ?? 0.7 * plan.forMs;
  const fewer = { ...workloads, ordersPerS: workloads.ordersPerS / 10, programFaults: workloads.programFaults / 3 };
  return { ...plan, ...besideFences(seed, agents), forMs, workloads: fewer, fences: drawFences(seed, off, 1) };
}

/** Completes a recorded plan. Kinds of faults that were added since it was recorded stay off. */
function pinned(plan: PinnedPlan, forMs = plan.forMs): Plan {
  const quiet = drawPlan({ seed: plan.seed, without: faultKinds, agents: false });
  const network = { ...quiet.network, ...plan.network };
  const device = { ...quiet.device, ...plan.device };
  return { ...quiet, ...plan, network, device, forMs: forMs ?? quiet.forMs };
}

const inProfile: Readonly<Record<(typeof profiles)[number], (plan: Plan, draw: Stream, off: Off) => Partial<Plan>>> = {
  /** Even numbers of voters that fall into equal halves, for long enough to elect twice. */
  elections: ({ network }, draw, off) => ({
    members: draw.pick([2, 4, 4, 4, 6]),
    network: { ...network, meanMs: draw.between(0.2, 3), loss: 0, clogChance: 0, capacity: 4_096 },
    partitionsPerS: off("partition", draw.between(0.4, 1.2)),
    healsPerS: draw.between(0.3, 1),
    transfersPerS: off("transfer", draw.between(0, 1)),
    jointsPerS: off("joint", draw.between(0, 0.8)),
    crashesPerS: off("crash", draw.between(0, 0.1)),
  }),
  /** Leaders change while writes are under way. */
  slowDisks: ({ network, device }, draw, off) => ({
    members: draw.pick([3, 3, 5]),
    network: { ...network, meanMs: draw.between(0.2, 5), loss: off("loss", draw.between(0, 0.05)) },
    device: { ...device, meanMs: draw.between(5, 60) },
    slowNodes: off("slowNode", 0.4),
    slowTimes: draw.between(3, 10),
    transfersPerS: off("transfer", draw.between(0.5, 2)),
    partitionsPerS: off("partition", draw.between(0.3, 1.5)),
    healsPerS: draw.between(1, 5),
    clients: 4 + draw.below(5),
    thinkMs: draw.between(5, 20),
  }),
  /** Leaders are cut off with entries that nobody else has, come back soon, and some die while these are replaced. */
  overwrites: ({ network }, draw, off) => ({
    members: draw.pick([3, 3, 3, 5]),
    network: { ...network, meanMs: draw.between(0.2, 10), loss: off("loss", draw.between(0, 0.05)) },
    partitionsPerS: off("partition", draw.between(0.5, 2)),
    healsPerS: draw.between(0.7, 3),
    clients: 4 + draw.below(5),
    thinkMs: draw.between(5, 20),
    onceShare: 0.4,
  }),
  /** Followers fall behind the log that is still held. */
  snapshots: (_, draw, off) => ({
    members: draw.pick([3, 3, 5]),
    snapshotEvery: 10 + draw.below(10),
    keepEntries: draw.below(3),
    flushMs: draw.pick([5, 100, 500]),
    partitionsPerS: off("partition", draw.between(0.3, 0.8)),
    crashesPerS: off("crash", draw.between(0.1, 0.5)),
    pausesPerS: off("pause", draw.between(0.1, 0.4)),
    growthsPerS: off("growth", draw.between(0, 0.2)),
    clients: 4 + draw.below(5),
    thinkMs: draw.between(5, 25),
  }),
};

/**
 * The profile `pairs`: each new leader is cut off together with the same follower, and keeps replicating to it for a while. So that follower
 * writes and acknowledges entries of many terms, and its log is truncated again and again.
 */
function inPairs({ network, device }: Plan, draw: Stream, off: Off): Partial<Plan> {
  const clogs = draw.chance(0.5);
  return {
    members: draw.pick([5, 5, 5, 7]),
    electionTicks: 10 + draw.below(6),
    pairs: off("partition", draw.between(0.5, 1)),
    partitionsPerS: off("partition", draw.between(0.5, 1.5)),
    healsPerS: draw.between(0.2, 1),
    network: {
      ...network,
      meanMs: draw.between(0.2, 15),
      loss: off("loss", draw.between(0, 0.05)),
      clogChance: off("clog", clogs ? draw.between(0, 0.008) : 0),
      clogMs: draw.between(300, 3_000),
      capacity: 4_096,
    },
    device: { ...device, meanMs: draw.between(0.2, draw.pick([2, 60])) },
    slowNodes: off("slowNode", 0.3),
    slowTimes: draw.between(4, 25),
    clients: 4 + draw.below(5),
    keys: 2 + draw.below(2),
    thinkMs: draw.between(5, 20),
  };
}

type Common = Omit<Plan, "profile" | "pairs" | "changesInARow" | "oldDisksAlone" | keyof ServicesPlan>;

function drawCommon({ seed, forMs, defect }: RunOptions, off: Off): Common {
  const draw = makeStream(seed, "plan");
  /** Some seeds are spared a fault altogether, so that others show alone. */
  const some = (kind: FaultKind, high: number): number => {
    const spared = draw.chance(0.4);
    const value = draw.next() * high;
    return off(kind, spared ? 0 : value);
  };
  const members = draw.pick(sizes);
  const heartbeatTicks = 1 + draw.below(3);
  const long = draw.between(8_000, 20_000);
  const lasts = makeStream(seed, "plan/length");
  // Most of what goes wrong does so in the first seconds: many short runs find more than few long ones, which are had as well.
  const length = lasts.chance(0.85) ? lasts.between(1_500, 6_000) : long;
  const gone = makeStream(seed, "plan/gone");
  const late = makeStream(seed, "plan/later knobs");
  return {
    seed,
    forMs: forMs ?? length,
    members,
    // Heartbeats come less often than an append without entries may wait for them, or more often.
    tickMs: late.chance(0.1) ? 5 : 10,
    electionTicks: 10 + draw.below(11),
    heartbeatTicks,
    network: drawNetwork({ draw, gone, some, off }),
    device: {
      meanMs: draw.chance(0.6) ? draw.between(0.1, 3) : draw.between(1, 30),
      stallChance: some("stall", 0.003),
      stallMs: draw.between(200, draw.pick([4_000, 20_000])),
      errorChance: some("diskError", 0.0003),
      lies: defect === "lyingDisk",
    },
    slowNodes: some("slowNode", 0.3),
    slowTimes: draw.between(2, 10),
    partitionsPerS: some("partition", 0.6),
    healsPerS: draw.between(0.3, 3),
    crashesPerS: some("crash", 0.6),
    restartsPerS: draw.between(0.3, 4),
    pausesPerS: some("pause", 0.3),
    rotPerS: some("rot", 0.1),
    rotReceived: off("rot", late.chance(0.4) ? 0.03 : 0),
    wipes: off("wipe", defect === "wipedKeepsNumber" ? 0.6 : 0.2),
    oldDisksPerS: some("oldDisk", 0.3),
    transfersPerS: some("transfer", 0.5),
    growthsPerS: some("growth", 0.1),
    drainsPerS: some("drain", 0.3),
    leavesPerS: some("leave", 0.1),
    changesPerS: some("change", 0.3),
    beginsWithChange: off("change", 0.2),
    fullDisksPerS: some("fullDisk", 0.05),
    resetsPerS: off("gone", gone.chance(0.5) ? 0 : gone.next() * 0.5),
    // A defect is to be found by what the cluster itself does.
    recovers: off("recover", defect === undefined ? 0.3 : 0),
    skew: some("skew", 0.3),
    wallStepMs: off("skew", 10_000),
    clients: 1 + draw.below(8),
    keys: 2 + draw.below(6),
    thinkMs: draw.between(5, draw.pick([25, 150])),
    onceShare: draw.between(0, 0.3),
    snapshotEvery: 10 + draw.below(draw.pick([20, 200])),
    keepEntries: draw.below(draw.pick([5, 50])),
    flushMs: draw.pick([5, 20, 100, 500]),
    jointsPerS: some("joint", 0.4),
    defect: defect ?? null,
  };
}

/** The streams of `drawCommon`. Its steps share them, so the order of the steps and of their fields decides what a seed means. */
interface CommonDraws {
  readonly draw: Stream;
  readonly gone: Stream;
  readonly some: (kind: FaultKind, high: number) => number;
  readonly off: Off;
}

function drawNetwork({ draw, gone, some, off }: CommonDraws): NetworkFaults {
  return {
    meanMs: draw.chance(0.5) ? draw.between(0.2, 3) : draw.between(1, 30),
    loss: some("loss", 0.3),
    repeat: some("repeat", 0.5),
    clogChance: some("clog", 0.002),
    clogMs: draw.between(50, 2_000),
    capacity: draw.chance(0.3) ? 2 + draw.below(63) : 4_096,
    cutChance: some("cut", 0.001),
    goneMs: off("gone", gone.chance(0.3) ? 0 : gone.between(1, gone.pick([30, 300]))),
  };
}
