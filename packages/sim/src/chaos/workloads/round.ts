/**
 * One round: a new cluster with a singleton on each node, the plan's faults at once, and the checks. Every singleton keeps appending lines
 * to one file, which shows whether two instances of it ever ran at once.
 */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { textIn } from "@aether/system/internal/read-or-empty";
import { bringBack, strike } from "./faults.ts";
import { LocalCluster, memberNames, patienceMs, type Daemon } from "./local-cluster.ts";
import { Network } from "./network.ts";
import type { AgentFault, MemberFault, Plan } from "./plan.ts";
import { checkWrites, lagging, parseWrites, writeForever, type Write } from "./writes.ts";

export interface Report {
  /** Empty if the round passed. */
  readonly findings: readonly string[];
  /** Keys are "GROUP: WHAT". */
  readonly counts: Readonly<Record<string, number>>;
  /** The folder with the logs of a round that has findings. */
  readonly kept: string | null;
}

const pollMs = 100;
/** How many writes of a moved singleton are awaited, so that an old instance that still runs has time to write in between. */
const witnessWrites = 8;
const member = (node: string): Daemon => ({ role: "member", node });
const singletonOf = (node: string): string => `from-${node}`;

export class Round {
  readonly #plan: Plan;
  readonly #nodes: readonly string[];
  readonly #cluster = new LocalCluster();
  readonly #network = new Network(this.#cluster);
  readonly #file = join(this.#cluster.folder, "writes.log");
  readonly #ending = new AbortController();
  readonly #findings: string[] = [];
  readonly #counts: Record<string, number> = {};
  readonly #read = { length: 0, writes: new Array<Write>() };
  /** Nodes with a fault in progress, which `#supervise` must not restart. */
  readonly #held = new Set<string>();

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#nodes = [...plan.agents.map((_, at) => `a${at + 1}`), ...memberNames];
  }

  async run(): Promise<Report> {
    try {
      await this.#prepare()
        .then(() => Promise.race([this.#supervise(), this.#runFaults()]))
        .catch((error: Error) => this.#findings.push(error.message));
      return this.#buildReport();
    } finally {
      this.interrupt();
      await this.#cluster.stop();
      await this.#network.close();
    }
  }

  interrupt(): void {
    this.#ending.abort();
  }

  async #prepare(): Promise<void> {
    const cluster = this.#cluster;
    const { agents } = this.#plan;
    await cluster.form(agents.length);
    // Most nodes fall silent at once, which the pool's guard would take for a fault of the network.
    await cluster.submit(SetPool.of("default", { pool: { ...defaultPool, fenceAfterMs: 2_000, fenceGuardPercent: 100 } }));
    for (const [at, { level }] of agents.entries())
      if (level === "lease") await cluster.submit(SetFenceLevels.of(`a${at + 1}`, { levels: [{ type: "lease", by: "epochs" }] }));
    await this.#restartBehindProxies();
  }

  /**
   * Restarts all daemons so that their connections go through `Network`. If the plan has a failpoint, n1 is armed with it, and other
   * leaders are killed until n1 leads.
   */
  async #restartBehindProxies(): Promise<void> {
    const cluster = this.#cluster;
    const network = this.#network;
    const { members } = this.#plan;
    const failpoint = "failpoint" in members ? members.failpoint : undefined;
    await network.open();
    for (const daemon of cluster.daemons.toReversed()) await cluster.kill(daemon);
    await network.start(member("n1"), failpoint);
    await this.#until("the armed member leads", async () => {
      for (const node of memberNames) await network.start(member(node));
      const leader = await cluster.leader();
      if (failpoint === undefined || leader === "n1") return true;
      await cluster.kill(member(leader));
      return false;
    });
    for (const daemon of cluster.daemons) await network.start(daemon);
  }

  async #runFaults(): Promise<void> {
    // Each singleton is first tied to its node, so that it starts there, and then set free, so that a fence can move it.
    for (const node of this.#nodes) await this.#declare(node, [node]);
    await this.#allWrite("all singletons start", 1);
    for (const node of this.#nodes) await this.#declare(node, []);
    const { agents, members } = this.#plan;
    await Promise.all([this.#memberFault(members), ...agents.map((fault, at) => this.#agentFault(`a${at + 1}`, fault))]);
    await this.#until("all fences close", () =>
      this.#nodes.every((node) => (this.#fenceOf(node).at(-1) ?? "FenceClosed") === "FenceClosed"),
    );
    await this.#allWrite("all singletons run again", witnessWrites);
  }

  /** Starts whatever is down and held by no fault. On a stalled computer that can be a healthy node that was fenced. */
  async #supervise(): Promise<never> {
    for (let turn = 1; ; turn++) {
      await this.#pause(1_000);
      if (turn % 3 === 0) this.#cluster.watchElsewhere();
      for (const daemon of this.#cluster.daemons) {
        if (this.#held.has(daemon.node) || this.#cluster.pidOf(daemon) !== undefined) continue;
        if (this.#cluster.hasCrashed(daemon)) this.#explainCrash(daemon);
        await this.#network.start(daemon);
      }
    }
  }

  /** A daemon that has died at a failpoint since its last start did so as planned. Any other end is a finding. */
  #explainCrash(daemon: Daemon): void {
    const log = textIn(join(this.#cluster.folderOf(daemon), "aetherd.log"));
    const place = / warn failpoint .*place=(\w+)/.exec(log.slice(log.lastIndexOf(" info starting ")))?.[1];
    if (place === undefined) this.#findings.push(`the ${daemon.role} ${daemon.node} ended by itself`);
    else this.#note(daemon.node, `leader died at: ${place}`);
  }

  async #agentFault(node: string, { strike: how, atMs, backAt }: AgentFault): Promise<void> {
    await this.#pause(atMs);
    this.#note(node, `agent: ${how}`);
    // With `backAt` the node returns early: as soon as its fence has recorded that event.
    const isDue = (): boolean => backAt !== undefined && this.#fenceOf(node).includes(backAt);
    await this.#during([{ role: "agent", node }], how, () => this.#awaitMove(node, isDue));
    if (isDue()) this.#note(node, `machine came back at: ${backAt}`);
  }

  async #memberFault(fault: MemberFault): Promise<void> {
    if ("failpoint" in fault) return;
    await this.#pause(fault.atMs);
    const node = await this.#cluster.leader();
    const [name, daemons] = (
      {
        leader: ["leader", [member(node)]],
        node: ["leader and its agent", [member(node), { role: "agent", node }]],
        all: ["all members", memberNames.map(member)],
      } as const
    )[fault.target];
    this.#note(node, `${name}: ${fault.strike}`);
    await this.#during(daemons, fault.strike, () => (fault.target === "node" ? this.#awaitMove(node) : this.#pause(fault.forMs)));
  }

  /** Strikes the daemons, waits, and brings them back. */
  async #during(daemons: readonly Daemon[], how: AgentFault["strike"], wait: () => Promise<void>): Promise<void> {
    for (const { node } of daemons) this.#held.add(node);
    await Promise.all(daemons.map((daemon) => strike(this.#cluster, this.#network, daemon, how)));
    await wait();
    for (const daemon of daemons) await bringBack(this.#cluster, this.#network, daemon);
    for (const { node } of daemons) if (this.#held.delete(node)) this.#record(node, "is back");
  }

  #buildReport(): Report {
    const { events } = this.#cluster;
    const writes = this.#writes();
    const { violations, moves } = checkWrites(writes);
    const findings = [...violations.map(({ rule, workload, detail }) => `${rule}: ${workload}, ${detail}`), ...this.#findings];
    if (moves === 0 || !events.some(({ type }) => type === "PlacementFenced")) findings.push("no fence has moved a singleton");
    for (const { type, by } of events) if (type === "FenceProven") this.#count(`fences proven by: ${String(by)}`);
    const lines = events.map(
      ({ at, ...event }) => `${new Date(performance.timeOrigin + at).toISOString()} ${JSON.stringify(event)}\n`,
    );
    writeFileSync(join(this.#cluster.folder, "events.log"), lines.join(""));
    const counts = { ...this.#counts, "singletons: moves": moves, "singletons: writes": writes.length };
    return { findings, counts, kept: findings.length === 0 || this.#ending.signal.aborted ? null : this.#cluster.keepLogs() };
  }

  #declare(node: string, nodes: readonly string[]): Promise<unknown> {
    const template = { command: ["sh", "-c", writeForever, this.#file], singleton: true, whenCutOff: "stop" as const };
    const spec = specOf({ constraints: { ...specOf().constraints, nodes } }, template);
    return this.#cluster.submit(DeclareWorkload.of(singletonOf(node), { spec }));
  }

  #awaitMove(node: string, isOver = (): boolean => false): Promise<void> {
    const isElsewhere = (write: Write): boolean =>
      write.sequence === witnessWrites && write.workload === singletonOf(node) && write.node !== node;
    return this.#until(`the singleton of ${node} moves`, () => isOver() || this.#writes().some(isElsewhere));
  }

  /** Waits until every singleton has written so many more times. */
  #allWrite(what: string, times: number): Promise<void> {
    const from = this.#writes().length;
    return this.#until(what, () => lagging(this.#writes().slice(from), this.#nodes.map(singletonOf), times).length === 0);
  }

  #writes(): readonly Write[] {
    const text = readFileSync(this.#file, { encoding: "utf8", flag: "a+" }).slice(this.#read.length);
    this.#read.writes.push(...parseWrites(text));
    this.#read.length += text.lastIndexOf("\n") + 1;
    return this.#read.writes;
  }

  /** The types of the events of the node's fences so far, oldest first. */
  #fenceOf(node: string): readonly string[] {
    return this.#cluster.events.filter(({ type, id }) => id === node && type.startsWith("Fence")).map(({ type }) => type);
  }

  async #until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    for (const until = performance.now() + patienceMs; !(await holds()); await this.#pause(pollMs))
      if (performance.now() > until) throw new Error(`${what}: not within ${patienceMs / 1_000} s`);
  }

  #pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#ending.signal });
  }

  #note(node: string, what: string): void {
    this.#count(what);
    this.#record(node, what);
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }

  #record(node: string, what: string): void {
    appendFileSync(join(this.#cluster.folder, "faults.log"), `${new Date().toISOString()} ${node} ${what}\n`);
  }
}
