/** The operations' bench with a modelled host behind each agent, and the rollouts' controller woken as the leader wakes it. */
import { agents } from "../../../cluster/agent/state.ts";
import { powers } from "../../../fencing/power/state.ts";
import type { Command } from "../../../kernel/command.ts";
import { ApplyFleet } from "../../../metal/fleet-file/commands.ts";
import { planFleet } from "../../../metal/fleet-file/plan.ts";
import { parseDocument, type Document } from "../../../metal/fleet-file/read.ts";
import { readFleet } from "../../../metal/fleet-file/testing/files.ts";
import { hostDeployments } from "../../../metal/objects/state.ts";
import { registry } from "../../../registry.ts";
import { memberOf } from "../../../testing/rules-bench.ts";
import { ArtifactTagged } from "../../../workloads/artifact/events.ts";
import type { OrderView } from "../../operation/agent-order.ts";
import { OperationBench } from "../../operation/testing/operation-bench.ts";
import { nodeSystemView } from "../assignment.ts";
import { ReportNodeSystem } from "../commands.ts";
import { rolloutController } from "../controller.ts";
import type { RolloutOrder } from "../protocol.ts";
import { showRollout, type RolloutAnswer } from "../show.ts";
import { nodeSystems } from "../state.ts";
import { ModelledHost } from "./modelled-host.ts";

/** Of the artifact debian:VERSION, for a version from 1 to 9. */
export const digestOf = (version: number): string => `sha256:${String(version).repeat(64)}`;
export const image = (version: number): string => `system = { driver = "image", artifact = "debian:${version}" }`;

export class RolloutBench extends OperationBench {
  readonly hosts = new Map<string, ModelledHost>();
  /** Switched off by the test. */
  readonly off = new Set<string>();
  /** Why the power switches fail, if they do. */
  switchFault: string | null = null;
  /** "noun/id" of what has changed since the controller's last pass. */
  #changed = new Set<string>();

  /** The names of the hosts. Before them may stand another number of members than three. */
  constructor(...given: readonly (string | { readonly members: number })[]) {
    super([], [], typeof given[0] === "object" ? given[0].members : 3);
    for (const name of given) if (typeof name === "string") this.install(name);
    const tag = { name: "debian", file: "debian.tar", temporary: false, uploaded: 1, by: "operator:ops", bytes: 1_000 };
    this.apply([1, 2, 3].map((version) => ArtifactTagged.of(digestOf(version), { ...tag, version: String(version) })));
    this.onEntry = (events) => {
      for (const { type, id } of events) this.#changed.add(`${registry.nounOf(type)?.name}/${id}`);
    };
    this.answer = (node, order) => this.host(node).answer(order as OrderView<RolloutOrder>, this.now);
    this.controllers.push({ ...rolloutController, reconcile: (_world, { due }) => this.#reconcile(due) });
  }

  /** A new host, also under a name that is in use. */
  install(name: string, labels: Readonly<Record<string, string>> = {}): ModelledHost {
    this.hosts.set(name, new ModelledHost());
    this.join(name, labels);
    return this.host(name);
  }

  host = (name: string): ModelledHost => this.hosts.get(name) as ModelledHost;

  /** Applies `[host_deployments.workers]` with these lines, and gives what the plan tells of its rollouts. */
  deploy(...lines: readonly string[]): readonly string[] {
    const { fleet, faults } = readFleet([
      parseDocument("fleet.toml", ["[host_deployments.workers]", ...lines].join("\n")) as Document,
    ]);
    if (faults.length > 0) throw new Error(JSON.stringify(faults));
    const { revision, rollouts = [] } = planFleet(this.world, fleet, false);
    this.must(ApplyFleet.of("fleet", { objects: fleet, prune: false, revision, rollOut: true }));
    return rollouts;
  }

  status(name = "workers"): RolloutAnswer {
    const deployment = this.world.get(hostDeployments, name)?.row;
    if (deployment === undefined) throw new Error(`there is no deployment ${name}`);
    return showRollout(this.world, name, deployment, this.now);
  }

  /** The newest rollout of `workers`. */
  get operation(): string {
    return this.status().operation ?? "";
  }

  /** For each host, the version of debian that it has confirmed, or "installed". */
  get versions(): string[] {
    return Array.from(this.hosts.values(), ({ running: { id } }) => id.replace(/^sha256:(.).*/, "$1"));
  }

  /** Until nothing is under way or about to start. */
  settle(roundsMax = 2_000): void {
    let quiet = 0;
    this.until(() => (quiet = ["requested", "rolling"].includes(this.status().state) ? 0 : quiet + 1) > 5, roundsMax);
  }

  rounds(count: number, ms?: number): void {
    for (let left = count; left > 0; left--) this.round(ms);
  }

  override round(ms?: number): void {
    super.round(ms);
    for (const [name, host] of this.hosts) this.#live(name, host);
  }

  #reconcile(due: Parameters<typeof rolloutController.reconcile>[1]["due"]): readonly Command[] {
    const changed = this.#changed;
    this.#changed = new Set();
    return rolloutController.reconcile(this.world, { changed, due, sweep: false }, this.now);
  }

  #live(name: string, host: ModelledHost): void {
    const power = this.world.get(powers, name)?.row;
    if (power?.state === "requested" && this.switchFault !== null)
      this.must({ type: "FailPower", id: name, request: power.requested.index, evidence: this.switchFault }, memberOf("n1"));
    else if (power?.state === "requested") {
      this.must(
        { type: "RecordPower", id: name, request: power.requested.index, level: "provider", evidence: "" },
        memberOf("n1"),
      );
      host.reset(this.now);
    }
    const isUp = host.isUp(this.now) && !this.off.has(name);
    const agent = this.world.get(agents, name)?.row;
    if (agent?.left !== false) return;
    if (isUp !== (agent.contact === "reachable")) this.contact(name, isUp ? "reachable" : "suspected");
    if (!isUp) return;
    if (host.boots !== this.boots.get(name)) {
      this.boots.set(name, host.boots);
      this.report(name);
    }
    const row = this.world.get(nodeSystems, name)?.row;
    const view = row && nodeSystemView.render(row, agent.report?.state.level ?? 0, this.world);
    if (view === undefined) return;
    this.must(ReportNodeSystem.of(name, { stamp: this.stamp(name), state: host.report(view.desired.driver) }), {
      name,
      role: "agent",
    });
  }
}
