/** The nodes of one run, the network between them, and what everybody in the simulator needs to know of the whole. */
import type { Command } from "@aether/core/internal/kernel/command";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { asError } from "@aether/core/internal/kernel/text/error-text";
import type { OpenFenceDevice } from "@aether/node/internal/fencing/devices/fence-device";
import type { NodeController } from "@aether/node/internal/cluster/runner/controller";
import type { Liveness } from "@aether/node/internal/cluster/agent-sessions/lost-node-detector";
import type { Question, Reply } from "@aether/node/internal/cluster/agent-sessions/questions";
import {
  type Entry,
  type EntryId,
  type Envelope,
  Kind,
  type Membership,
  type NodeId,
  type OpenVerdict,
} from "@aether/raft/internal/types";
import type { Answer, Submission } from "@aether/store/internal/types";
import { presentBuild } from "../builds/build.ts";
import { Answers } from "../checks/answers.ts";
import { Candidacies } from "../checks/candidacies.ts";
import { LivenessCheck, type OpenCall } from "./liveness-check.ts";
import { membershipsAt } from "./memberships.ts";
import { History, isQuorum } from "../checks/history.ts";
import { hold, Violation } from "../checks/violation.ts";
import type { Device, DeviceFaults } from "../disk/device.ts";
import { calm, Network } from "../net/network.ts";
import type { Plan } from "../plan/plan.ts";
import { makeStream, type Stream } from "../world/stream.ts";
import { type Process, World } from "../world/world.ts";
import { diskEnds } from "../world/names.ts";
import { SimCloud } from "./cloud.ts";
import { buildRegistry, rulesWithJobs, withIndexedSettings } from "./rules.ts";
import { type Image, type Running, SimNode } from "./node.ts";
import type { StartParts } from "./start.ts";
import { ForcedSweeps } from "./forced-sweeps.ts";

/** A disk is "rotten" when the simulator has corrupted it, and "stale" when it was put back to an older image. `hold` asserts a rule. */
export class Cluster {
  readonly sweeps = new ForcedSweeps();
  /** The simulator's clock and scheduler, and not the rows that the product calls a world. */
  readonly world = new World();
  readonly plan: Plan;
  readonly history: History;
  readonly cloud: SimCloud;
  readonly network: Network;
  readonly nodes: SimNode[] = [];
  readonly rules: Registry;
  deviceFaults: DeviceFaults;
  readonly calmDevice: DeviceFaults = { meanMs: 0.2, stallChance: 0, stallMs: 0, errorChance: 0, lies: false };
  readonly counts = {
    starts: 0,
    diskEnds: 0,
    lostLogs: 0,
    refused: 0,
    rebuilt: 0,
    damagedSnapshots: 0,
    tornFiles: 0,
    forgottenNames: 0,
    forwarded: 0,
    operations: 0,
    stalls: 0,
    errors: 0,
    full: 0,
  };
  /** When the faults end: no disk stalls for longer. */
  faultsEndAt = Infinity;
  /** What a new node comes with. */
  newcomersBuild = presentBuild;
  /** From when on the feature level may rise. */
  settlingSince = Infinity;
  /** Sees every process of the present build that begins to take part. */
  onRuns: (parts: StartParts, running: Running, liveness: Liveness) => void = () => undefined;
  askAgents: (asker: Pick<StartParts, "node">, question: Question) => Promise<readonly Reply[]> = () => Promise.resolve([]);
  /** In runs with alerts. */
  controllersOf: (parts: StartParts, running: Running) => readonly NodeController[] = () => [];
  /** In runs with workloads. */
  switchesOf: ((process: Process) => OpenFenceDevice) | undefined;
  /** Sees every member that begins to lead. */
  onLeads: (node: SimNode) => void = () => undefined;
  /** Sees every piece of a snapshot that a node has received and written, and when all of it counts. */
  onReceived: (node: SimNode, what: "a piece" | "all") => void = () => undefined;
  /** The first thing that went wrong; the run ends with it. */
  violation: Error | null = null;
  readonly answers = new Answers();
  readonly #candidacies = new Candidacies();
  /** The entries with changes of the membership that were ever sent. */
  readonly #changes: EntryId[] = [];
  readonly #streams = new Map<string, Stream>();
  /** Submissions that were not answered yet: who took each, and when. */
  readonly #unanswered = new Set<OpenCall>();
  readonly #liveness = new LivenessCheck();
  #commonClockOffsetMs = 0;

  constructor(plan: Plan) {
    this.plan = plan;
    const nouns = plan.agents === undefined ? undefined : rulesWithJobs;
    this.history = new History(nouns);
    this.cloud = new SimCloud(this);
    const streams = { messages: this.stream("network"), cutting: this.stream("cut frames"), dialling: this.stream("dials") };
    this.network = new Network(this.world, { ...calm }, streams);
    this.network.onCarry = (envelope) => {
      const { m } = envelope;
      const sender = this.nodes.find(({ member }) => member === envelope.from)?.process;
      this.observe(() => this.#candidacies.sends(envelope, () => this.memberships(), sender));
      this.observe(() => this.answers.sends(envelope, this.world.now, () => this.memberships()));
      if (m.t === "vote" || m.t === "preVote") this.observe(() => this.#asksForVotes(envelope));
      if (m.t === "voteResp" && m.granted) this.observe(() => this.#voteIsDurable(envelope, envelope.to));
      if (m.t === "vote") this.observe(() => this.#voteIsDurable(envelope, envelope.from));
      this.#liveness.sends(sender, envelope);
      if (m.t !== "app") return;
      for (const { kind, index, term } of m.entries)
        if (kind === Kind.config) this.observe(() => this.#sendsChange(envelope, { index, term }));
    };
    this.network.onArrival = (envelope) => {
      const node = this.nodes.find(({ member }) => member === envelope.to);
      if (node?.running) this.#liveness.arrives(node, node.running, envelope);
    };
    this.deviceFaults = this.calmDevice;
    const rules = buildRegistry(plan.defect === "diceInRules" ? this.stream("dice") : null, nouns);
    // In every other run, settings get an index and due times, so that those are exercised on the rows that change most.
    this.rules = plan.seed % 2 === 1 ? withIndexedSettings(rules) : rules;
  }

  /** A candidate must have applied every membership change that it knows is committed, or it would count the wrong quorum. */
  #asksForVotes({ from }: Envelope): void {
    const running = this.nodes.find(({ member }) => member === from)?.running;
    if (!running) return;
    const { role, applied, hard } = running.driver.status();
    // One that has heard of a commit since is a candidate no more.
    if (role.state !== "candidate" && role.state !== "preCandidate") return;
    const { view } = running.storage;
    for (let i = Math.max(applied + 1, view.first()); i <= Math.min(hard.commit, view.last().index); i++) {
      const [entry] = view.read(i, i + 1, 1) as [Entry];
      const why = (): string => `member ${from} has applied ${applied} and knows of the change ${i}`;
      hold(entry.kind !== Kind.config, "who campaigns has applied the changes that it knows of", why);
    }
  }

  /** A vote must be on disk before it is sent. A request for votes counts as the sender's vote for itself. */
  #voteIsDurable({ from, term }: Envelope, to: NodeId): void {
    const hard = this.nodes.find(({ member }) => member === from)?.hardRecord()?.hard;
    const durable = hard !== undefined && (hard.term > term || (hard.term === term && hard.vote === to));
    const why = (): string => `member ${from} votes for ${to} in term ${term}; on disk is ${JSON.stringify(hard)}`;
    hold(durable, "a vote is told when it is durable", why);
  }

  /** A leader may append a membership change only after it has applied all earlier ones in its log, including those of earlier leaders. */
  #sendsChange(envelope: Envelope, change: EntryId): void {
    this.history.sendsChange(change.index);
    const running = this.nodes.find(({ member }) => member === envelope.from)?.running;
    if (change.term === envelope.term && running) {
      const { applied } = running.driver.status();
      const { view } = running.storage;
      const open = this.#changes.find(
        ({ index, term }) => index > applied && index < change.index && (term === change.term || view.term(index) === term),
      );
      const why = (): string =>
        `member ${envelope.from} begins ${change.index}/${change.term} before it has applied ${open?.index}`;
      hold(open === undefined, "a change waits for the one before", why);
    }
    if (!this.#changes.some(({ index, term }) => index === change.index && term === change.term)) this.#changes.push(change);
  }

  /** One stream of seeded random numbers per concern, the same one whenever it is asked for. */
  stream(concern: string): Stream {
    let stream = this.#streams.get(concern);
    if (stream === undefined) {
      stream = makeStream(this.plan.seed, concern);
      this.#streams.set(concern, stream);
    }
    return stream;
  }

  /** One more node, with an empty disk. */
  add(): SimNode {
    const name = `n${this.nodes.length + 1}`;
    const draw = this.stream("clocks");
    const rate = 1 + draw.between(-this.plan.skew, this.plan.skew);
    const wallOffsetMs = this.#commonClockOffsetMs + draw.between(-1, 1) * this.plan.wallStepMs;
    const node = new SimNode(this, name, { rate, wallOffsetMs });
    this.nodes.push(node);
    return node;
  }

  /** Nodes that are added later get the step too. Most runs have no cluster clock, so the log's time would stand still while such a node leads. */
  stepAllClocks(ms: number): void {
    this.#commonClockOffsetMs += ms;
    for (const node of this.nodes) node.stepClock(ms);
  }

  /** Runs a check outside of what it checks, so that no member can catch what it throws. */
  observe(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.failed(error);
    }
  }

  failed(error: unknown): void {
    this.violation ??= asError(error);
  }

  /** A process has exited with an error. That is a violation unless an injected disk fault explains it. */
  ended(node: SimNode, process: Process, error: Error): void {
    if (!process.alive) return;
    const text = `${error.name} ${error.message} ${(error.cause as Error | undefined)?.message ?? ""}`;
    const ownRows = error.name.endsWith("Damaged") && node.stateRotten;
    // An append that cuts a block reads it first.
    const ownLog = (error.cause as Error | undefined)?.name === "LogDamaged" && node.rotten === node.member;
    if (diskEnds.test(text) || ownRows || ownLog) this.counts.diskEnds += 1;
    else this.failed(new Violation("no member ends itself", `${node.name}: ${error.stack ?? text}`));
    node.crash(`ends: ${error.message.split("\n", 1)[0]}`);
  }

  /** Only a disk that was made to rot may lose what it promised. */
  foundLost(node: SimNode, verdict: OpenVerdict): void {
    this.counts.lostLogs += 1;
    if (node.rotten === node.member || this.plan.defect === "lyingDisk") return;
    this.failed(new Violation("a whole log opens", `${node.name} finds its log ${JSON.stringify(verdict)}`));
  }

  /**
   * The node may not take part: its disk failed the rejoin check or is inconsistent. A violation unless the disk was rolled back or
   * corrupted.
   */
  refused(node: SimNode, why: string): void {
    this.counts.refused += 1;
    const rotten = node.rotten === node.member || node.stateRotten;
    const deserved = node.stale || rotten || this.plan.defect === "lyingDisk";
    if (!deserved) this.failed(new Violation("a whole disk takes part", `${node.name} is refused: ${why}`));
    node.retire(`may not take part: ${why}`);
  }

  takesPart(node: SimNode): void {
    this.counts.starts += 1;
    if (!node.stale) return;
    this.failed(new Violation("an old copy of a disk takes no part", `${node.name} takes part as member ${node.member}`));
  }

  stateRebuilt(node: SimNode, why: string): void {
    this.counts.rebuilt += 1;
    this.world.record(node.name, `builds its rows anew: ${why}`);
    const deserved = node.stateRotten || this.plan.defect === "lyingDisk";
    if (!deserved) this.failed(new Violation("whole rows open", `${node.name}: ${why}`));
  }

  /** A file that has the name of a snapshot was whole when it got it. */
  snapshotDamaged(node: SimNode, file: string): void {
    this.counts.damagedSnapshots += 1;
    this.world.record(node.name, `sets the damaged snapshot ${file} aside`);
    const deserved = node.stateRotten || this.plan.defect === "lyingDisk";
    if (!deserved) this.failed(new Violation("a whole snapshot opens", `${node.name}: ${file}`));
  }

  addCrash({ torn, forgotten }: ReturnType<SimNode["disk"]["crash"]>): void {
    this.counts.tornFiles += torn;
    this.counts.forgottenNames += forgotten;
  }

  addDisk(counts: Device["counts"]): void {
    this.counts.full += counts.full;
    this.counts.operations += counts.operations;
    this.counts.stalls += counts.stalls;
    this.counts.errors += counts.errors;
  }

  /** From all others, in both directions, until the network heals. */
  cutOff(node: SimNode): void {
    this.world.record("network", `${node.name} is cut off`);
    for (const { name } of this.nodes) {
      if (name === node.name) continue;
      this.network.cut(node.name, name);
      this.network.cut(name, node.name);
    }
  }

  /** A member begins to lead, and tells what it knows then. */
  elected(node: SimNode, { driver, member }: Running, term: number): void {
    const { last, membership } = driver.status();
    this.#candidacies.leads(member, term, membership);
    this.#liveness.leads(node.process);
    this.history.leaderHolds(member, term, last.index);
    this.onLeads(node);
  }

  /** Of the members that take themselves for the leader, the one with the highest term. */
  leader(): (Running & { readonly node: SimNode }) | undefined {
    let found: { readonly node: SimNode; readonly running: Running } | undefined;
    for (const node of this.nodes) {
      const { running } = node;
      if (running === null || running.store.role.state !== "leader") continue;
      if (found === undefined || running.store.role.term > found.running.store.role.term) found = { node, running };
    }
    return found === undefined ? undefined : { ...found.running, node: found.node };
  }

  /** Every membership that is in force at some member whose disk is open, or that a config entry in its log may bring. */
  memberships(): Membership[] {
    return this.nodes.flatMap((node) => [...membershipsAt(node)]);
  }

  /** Would every such membership still have a quorum on healthy disks, were it not for these nodes? */
  sparesQuorum(lost: ReadonlySet<SimNode>): boolean {
    const intact = new Set(this.nodes.flatMap((node) => (lost.has(node) || node.mayBeLost ? [] : [node.member])));
    return this.memberships().every((membership) => isQuorum(membership, (id) => intact.has(id)));
  }

  /**
   * Whether the rejoin check is guaranteed to detect this older image of a disk (docs/internals/cluster.md). It is, if in every
   * membership each set of other voters that suffices for the check includes one whose stored watermark is ahead of the image.
   */
  wouldFindOut({ member, last, term, votesAlone }: Image): boolean {
    if (votesAlone) return false;
    const knows = (id: number): boolean => {
      const watermark = this.nodes.find((node) => node.member === id)?.watermarkOf(member);
      return watermark !== undefined && (watermark.index > last.index || watermark.term > term);
    };
    return this.memberships().every(({ voters, outgoing }) => {
      const others = [...new Set([...voters, ...outgoing])].filter((id) => id !== member);
      return others.filter((id) => !knows(id)).length < Math.floor(voters.length / 2);
    });
  }

  /** Asks the leader once, as an operator, and does not wait for what comes of it. */
  order(command: Command): void {
    const leader = this.leader();
    const actor = { name: "operator", role: "operator" } as const;
    if (leader !== undefined) this.call(leader.node, { command, actor, request: null }, () => undefined);
  }

  /** Over the network, there and back, to whatever process then runs; `direct`: not on to the leader. An answer may never come. */
  call(target: SimNode, submission: Submission, done: (a: Answer) => void, direct = false): void {
    this.reach(target, ({ store, gateway, member }, back) => {
      let answers = 0;
      const { type } = submission.command;
      const open = { by: target.process as Process, since: this.world.now, type, direct };
      this.#unanswered.add(open);
      const before = this.history.top;
      const { term } = store.role;
      (direct ? store : gateway).submit(submission, (answer) => {
        answers += 1;
        this.#unanswered.delete(open);
        if (direct && tellsOfState(answer)) {
          this.observe(() => checkBasis(store.applied, before));
          // Its barrier may have been confirmed before the membership changed: then it waited for what it was decided on.
          const lately = (): Membership[] => [...this.memberships(), ...this.history.latestMemberships()];
          this.observe(() => this.answers.refuses(member, term, open.since, lately));
        }
        if (answers > 1) this.failed(new Violation("one answer per submission", `${submission.command.type} got ${answers}`));
        back(() => done(answer));
      });
    });
  }

  /** Runs the liveness check: the messages and answers that members owe each other and their callers. */
  checkLiveness(): void {
    this.#liveness.poll(this.nodes, this.#unanswered, this.world.now);
  }

  /** Commands that a process which still runs has owed an answer for longer than `ms`. */
  overdue(ms: number): string[] {
    const late = [...this.#unanswered].filter(({ by, since }) => by.alive && since < this.world.now - ms);
    return late.map(({ by, since, type }) => `${type} at ${by.name} since ${(since / 1000).toFixed(3)} s`);
  }

  /** Runs `ask` in the target's process; what it hands to `back` runs at the caller's, if nothing is lost on the way. */
  reach(target: SimNode, ask: (running: Running, back: (then: () => void) => void) => void): void {
    const { world, network } = this;
    const chance = this.stream("callers");
    if (chance.chance(network.faults.loss)) return;
    world.after(network.tripMs(), null, "call", () => {
      const { process } = target;
      if (process === null) return;
      world.within(process, "asked", () => {
        if (target.running === null) return;
        ask(target.running, (then) => {
          if (!chance.chance(network.faults.loss)) world.after(network.tripMs(), null, "answer", then);
        });
      });
    });
  }
}

/** Whether the answer is a refusal that reveals the state, and so must be as fresh as a read. */
const tellsOfState = (answer: Answer): boolean =>
  !answer.ok && (answer.rejection.reason === "stale" || answer.rejection.reason === "not_found");

/** A refusal must rest on a state (at `applied`) that includes all that was committed when the command arrived (`before`). */
function checkBasis(applied: number, before: number): void {
  hold(applied >= before, "a refusal sees what was committed before it", () => `refused at ${applied}, committed ${before}`);
}
