/** What must hold between the log, the two ends' disks and their bonds (docs/internals/testing/simulator.md). */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { fences } from "@aether/core/internal/fencing/fence/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { departureOf } from "@aether/core/internal/maintenance/operation/node-state";
import { operations, targets } from "@aether/core/internal/maintenance/operation/state";
import { protections } from "@aether/core/internal/maintenance/protection/state";
import { auditSinks } from "@aether/core/internal/sites/audit-sink/state";
import { nodeFacts } from "@aether/core/internal/sites/facts/state";
import { hold } from "../../checks/violation.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { End } from "./end.ts";
import type { Link } from "./link.ts";

/** For the change of the mode itself, and a tick. */
const timerSlackMs = 2_000;

export class FlipRules {
  readonly #scene: Scene;
  readonly #link: Link;
  /** "OPERATION NODE PHASE" of each note that has reached a disk, and "OPERATION NODE switched". */
  readonly #seen = new Set<string>();
  /** "OPERATION STEP" of the log. */
  readonly #begun = new Set<string>();
  /** By operation, the first outcome that an end or the log has stated. */
  readonly #outcomes = new Map<string, { readonly isFlipped: boolean; readonly by: string }>();

  constructor(scene: Scene, link: Link) {
    this.#scene = scene;
    this.#link = link;
  }

  committed(events: readonly DomainEvent[]): void {
    const { rows } = this.#scene;
    for (const event of events) {
      const { type, id } = event;
      const [operation = "", node = ""] = event.id.split("/");
      if (type === "TargetStepBegun") this.#begun.add(`${operation} ${String(event["step"])}`);
      if (type === "TargetStepBegun" && event["step"] === "arm") this.#checkGates(operation, node);
      if (type === "TargetStepBegun" && event["step"] === "confirm")
        hold(this.#both(operation, "verified"), "a flip is confirmed only when both ends have verified", () => id);
      if (type === "OperationEnded") this.#ended(id, String(event["as"]));
      if (type === "FenceHeld" && rows.get(protections, id) !== undefined) this.#scene.count("heldFences");
      if (type === "FenceLevelStarted" && rows.get(fences, id)?.row.cause !== "operator")
        hold(rows.get(protections, id) === undefined, "a protected node is not fenced for silence", () => id);
    }
  }

  onArm({ simHost }: End): void {
    hold(this.#link.isReplicating, "no end is armed while a copy is behind", () => simHost.label);
  }

  onNote({ note, simHost, mode, bootMode }: End): void {
    if (note === null) return;
    const { operation, phase, order, isSettled } = note;
    this.#seen.add(`${operation} ${simHost.name} ${phase}`);
    if (phase === "flipped" || phase === "reverted") this.#stated(operation, phase === "flipped", simHost.label);
    const wanted = phase === "flipped" ? order.to : order.from;
    if (isSettled && !note.isClosed)
      hold(mode === wanted && bootMode === wanted, "a settled end runs and boots in its mode", () => `${simHost.label}: ${mode}`);
  }

  onMode(end: End): void {
    const { note, simHost, trial } = end;
    const key = `${note?.operation} ${simHost.name} switched`;
    if (note === null || this.#seen.has(key) || end.mode !== note.order.to) return;
    const { operation, order } = note;
    this.#seen.add(key);
    hold(this.#both(operation, "trial"), "no end flips before both have their order", () => simHost.label);
    if (order.role === "participant") return;
    const check = (): void => {
      if (end.trial === trial && !this.#begun.has(`${operation} confirm`))
        hold(end.mode === order.from, "an end goes back by its own timer", () => simHost.label);
    };
    // In two parts, because after a pause of the whole host all its timers fire at once.
    const afterSlack = () => simHost.at(simHost.now() + timerSlackMs, () => this.#scene.cluster.observe(check));
    simHost.at(simHost.now() + order.confirmWithinMs, afterSlack);
  }

  onFile({ note, simHost, bootMode }: End): void {
    if (note?.order.to !== bootMode) return;
    const { flaw } = this.#link;
    hold(this.#begun.has(`${note.operation} confirm`), "the new mode is written only when it is confirmed", () => simHost.label);
    if (this.#scene.rows.get(operations, note.operation)?.row.ended === null)
      hold(flaw?.mode !== bootMode, "a mode that does not work is never kept", () => `${flaw?.kind} on ${simHost.label}`);
  }

  /** On the rows of the entry that arms the end. */
  #checkGates(operation: string, node: string): void {
    const { rows } = this.#scene;
    const people = new Set(rows.get(operations, operation)?.row.approvals?.map(({ by }) => by));
    hold(people.size === 2, "two people approve a flip", () => [...people].join());
    const now = rows.get(targets, `${operation}/${node}`)?.row.since ?? 0;
    const lagging = [...rows.all(auditSinks)].find(({ row }) => now - (row.behindSince ?? now) >= row.spec.maxLagMs);
    hold(lagging === undefined, "no flip is armed while an audit sink lags", () => operation);
    for (const { simHost } of this.#link.ends) {
      const facts = JSON.stringify(rows.get(nodeFacts, simHost.name)?.row.report?.facts);
      const isWell = rows.get(agents, simHost.name)?.row.contact === "reachable" && !/"up":false|SyncSource/.test(facts);
      hold(isWell, "a flip is armed only on fresh and healthy facts", () => `${simHost.name}: ${facts}`);
      hold(rows.get(protections, simHost.name) !== undefined, "both ends are protected when one is armed", () => simHost.name);
    }
  }

  #ended(operation: string, as: string): void {
    if (as !== "needs-operator") this.#stated(operation, as === "completed", `the log (${as})`);
    if (as === "completed") hold(this.#both(operation, "flipped"), "a completed flip is on both disks", () => operation);
  }

  #stated(operation: string, isFlipped: boolean, by: string): void {
    // A participant is sent back without the answer of a coordinator that has left the cluster.
    const { rows } = this.#scene;
    if (rows.by(targets, "operation", operation).some(({ row }) => departureOf(rows, {}, row) !== null)) return;
    const first = this.#outcomes.get(operation) ?? { isFlipped, by };
    this.#outcomes.set(operation, first);
    hold(first.isFlipped === isFlipped, "a flip has one outcome", () => `${by} contradicts ${first.by} on ${operation}`);
  }

  #both = (operation: string, phase: string): boolean =>
    this.#link.ends.every(({ simHost }) => this.#seen.has(`${operation} ${simHost.name} ${phase}`));
}
