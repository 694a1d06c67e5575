/** The two people of a run with flips. They flip again and again, and after the faults only do what the cluster asks for. */
import * as verbs from "@aether/core/internal/maintenance/operation/commands";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { RemoveAuditSink } from "@aether/core/internal/sites/audit-sink/commands";
import { auditSinks } from "@aether/core/internal/sites/audit-sink/state";
import { FlipBond, type FlipRequest } from "@aether/core/internal/sites/bond-flip/commands";
import { planFlip } from "@aether/core/internal/sites/bond-flip/plan";
import { flipModes } from "@aether/core/internal/sites/bond-flip/protocol";
import { insist } from "../../cluster/newcomers.ts";
import type { FlipsPlan } from "../../plan/bond-flip.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { addLaggingSink } from "./faults.ts";
import { ports, type Link } from "./link.ts";

export class FlipOperator {
  readonly #scene: Scene;
  readonly #link: Link;
  readonly #draw: Stream;

  constructor(scene: Scene, link: Link) {
    this.#scene = scene;
    this.#link = link;
    this.#draw = scene.cluster.stream("flips/operator");
  }

  get open() {
    return this.#scene.rows.by(operations, "is", "open")[0];
  }

  start({ ordersPerS, closedGates }: FlipsPlan): void {
    const scene = this.#scene;
    const draw = this.#draw;
    insist(scene.cluster, { type: "AddOperator", id: "ann", role: "operator" });
    scene.repeat("flips", 0.7, () => (this.open === undefined ? this.request() : this.attend()));
    scene.repeat("flip sinks", closedGates / 8, () => addLaggingSink(scene));
    scene.repeat("flip orders", ordersPerS, () => {
      const verb = draw.pick([verbs.PauseOperation, verbs.CancelOperation]);
      if (this.open !== undefined) scene.cluster.order(verb.of(this.open.id, {}));
    });
  }

  /** Returns why there is no plan, or "". */
  request(): string {
    const { rows, cluster, hasFaults } = this.#scene;
    const draw = this.#draw;
    const to = draw.pick(flipModes.filter((mode) => mode !== this.#link.ends[0]?.mode));
    const request: FlipRequest = {
      bond: "bond0",
      to,
      ...(to === "active-backup" && { primary: [draw.pick(ports)] }),
      confirmWithinMs: hasFaults ? draw.pick([12_000, 25_000]) : 120_000,
    };
    const plan = planFlip(rows, request, 0);
    if ("rejected" in plan) return plan.message;
    cluster.order(FlipBond.of(String(this.#scene.count("requests")).padStart(8, "0"), { ...request, digest: plan.digest }));
    return "";
  }

  /** The one who has asked also tries to be the second who approves. */
  attend(): void {
    const { rows, cluster, hasFaults } = this.#scene;
    const draw = this.#draw;
    const { open } = this;
    if (rows.count(auditSinks) > 0 && (!hasFaults || draw.chance(0.15))) cluster.order(RemoveAuditSink.of("vault", {}));
    const leader = cluster.leader();
    if (open === undefined || leader === undefined) return;
    if (open.row.paused !== null) cluster.order(verbs.ResumeOperation.of(open.id, {}));
    if (open.row.approved !== null) return;
    const command = verbs.ApproveOperation.of(open.id, { digest: open.row.digest });
    const actor = { name: draw.chance(0.25) ? "operator" : "ann", role: "operator" } as const;
    cluster.call(leader.node, { command, actor, request: null }, () => undefined);
  }
}
