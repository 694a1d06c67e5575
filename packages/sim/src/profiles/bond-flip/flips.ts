/** The flips of a run: gives the first two hosts a bond, puts people, faults and rules together, and leads through the checks at the end. */
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { protections } from "@aether/core/internal/maintenance/protection/state";
import type { FlipSpec } from "@aether/core/internal/sites/bond-flip/spec";
import { isUnclosed } from "@aether/node/internal/agent/sites/bond-flip/note";
import type { FlipsPlan } from "../../plan/bond-flip.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import { strikeLeader } from "../fencing/faults.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { End, type EndParts } from "./end.ts";
import { degradeReplication, strike, strikeParticipant } from "./faults.ts";
import { flaws, Link } from "./link.ts";
import { FlipOperator } from "./operator.ts";
import { FlipRules } from "./rules.ts";

const pollMs = 500;

export class Flips {
  readonly #scene: Scene;
  readonly #plan: FlipsPlan;
  readonly #workloads: Workloads;
  readonly #link: Link;
  readonly #parts: EndParts;
  readonly #rules: FlipRules;
  readonly #operator: FlipOperator;

  constructor(workloads: Workloads, plan: FlipsPlan) {
    const { cluster } = workloads.scene;
    const scene = new Scene(cluster, workloads.scene.plan);
    const link = new Link(scene, plan);
    const rules = new FlipRules(scene, link);
    this.#scene = scene;
    this.#plan = plan;
    this.#workloads = workloads;
    this.#link = link;
    this.#rules = rules;
    this.#operator = new FlipOperator(scene, link);
    const after =
      (rule: "onNote" | "onMode" | "onFile", name?: string) =>
      (end: End): void => {
        cluster.observe(() => rules[rule](end));
        const phase = name ?? end.note?.phase ?? "";
        // Fewer flips get as far as these phases, and a fault does most harm in them.
        const chance = plan.stepFaults * (["verified", "file", "flipped"].includes(phase) ? 3 : 0.7);
        if (end.note?.isSettled === false) strike(scene, link, chance, phase);
        if (rule === "onFile") strikeParticipant(scene, link, Math.min(0.6, 2 * chance));
      };
    this.#parts = {
      scene,
      link,
      onArm: (end) => cluster.observe(() => rules.onArm(end)),
      onNote: after("onNote"),
      onMode: after("onMode", "switch"),
      onFile: after("onFile", "file"),
    };
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  readonly workOf = (simHost: SimHost, process: WorkHost): HostWork => {
    const { ends } = this.#link;
    const inner = this.#workloads.workOf(simHost, process);
    if (ends.length < 2 && ends.every((end) => end.simHost.name !== simHost.name)) ends.push(new End(simHost, this.#parts));
    const end = ends.find((each) => each.simHost === simHost);
    return end === undefined ? inner : { ...inner, work: end.wrap(inner.work, process) };
  };

  start(): void {
    const scene = this.#scene;
    const { cluster } = this.#scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      for (const event of events) if (/^(Operation|Target|Protection|AuditSink)/.test(event.type)) this.#follow(event, index);
      if (events.some(({ type }) => /^Target(?!Reported)/.test(type))) strikeLeader(scene, this.#plan, "Target");
      cluster.observe(() => this.#rules.committed(events));
    };
    this.#operator.start(this.#plan);
    scene.beforeEnd(Infinity, () => (this.#link.flaw = null));
    this.#poll();
  }

  /** `must` lets time pass until the list is empty. Where a host is gone for good, a person must decide. */
  async conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const link = this.#link;
    const operator = this.#operator;
    const settled = (): readonly string[] => {
      operator.attend();
      const modes = new Set(link.ends.flatMap(({ mode, bootMode }) => [mode, bootMode]));
      const open = link.ends.filter(({ note }) => isUnclosed(note));
      return [
        ...(operator.open === undefined ? [] : [`${operator.open.id} is open`]),
        ...(this.#scene.rows.count(protections) === 0 ? [] : ["a node is protected"]),
        ...open.map(({ simHost, note }) => `${simHost.label} is ${note?.phase}`),
        ...(modes.size === 1 && link.loss === 0 ? [] : [`the bonds are ${[...modes].join(" and ")}`]),
      ].filter(() => link.isWhole);
    };
    await must("a site ends flipped or as it was, by itself", settled);
    const completed = (): number => this.counts["OperationEnded.completed"] ?? 0;
    const before = completed();
    await must("without faults a flip completes", () => {
      if (completed() > before || !link.isWhole) return [];
      operator.attend();
      return [operator.open?.id ?? operator.request()];
    });
    await must("a site ends flipped or as it was, by itself", settled);
  }

  #poll(): void {
    this.#link.poll(pollMs);
    this.#scene.cluster.world.after(pollMs, null, "link", () => this.#poll());
  }

  #follow(event: DomainEvent, index: number): void {
    const scene = this.#scene;
    const link = this.#link;
    const { type, id } = event;
    const draw = scene.cluster.stream("flips/flaws");
    const kind = (event["step"] ?? event["outcome"] ?? event["as"]) as string | undefined;
    scene.count(kind === undefined ? type : `${type}.${kind}`);
    scene.cluster.world.record("log", `${index} ${type} ${id} ${kind ?? ""} ${(event["why"] as string | undefined) ?? ""}`);
    if (/^(OperationApproved|TargetPrepared)$/.test(type) && draw.chance(this.#plan.closedGates / 3))
      degradeReplication(scene, link, draw);
    if (type !== "OperationRequested") return;
    const { to: mode } = event["spec"] as FlipSpec;
    const possible = flaws.filter((each) => (each === "noPartner") === (mode === "802.3ad"));
    const flaw = { kind: draw.pick(possible), mode, end: draw.pick(link.ends) };
    // A plan from facts that are some seconds old can name the mode that runs.
    const isNew = link.ends.every((end) => end.mode !== mode && end.bootMode !== mode);
    link.flaw = isNew && scene.hasFaults && draw.chance(this.#plan.badModes) ? flaw : null;
    if (link.flaw !== null) scene.count(flaw.kind);
  }
}
