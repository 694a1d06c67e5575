/** What must hold of routings and deployments after each entry, evaluated by what the proxies really do. */
import { withHeaderSides } from "@aether/node/internal/agent/delivery/ingress/header-sides";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { DeploymentEvent } from "@aether/core/internal/delivery/deployment/events";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { liveEntrances } from "@aether/core/internal/delivery/ingress/state";
import type { PlacementEvent } from "@aether/core/internal/workloads/placement/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import type { RoutingEvent } from "@aether/core/internal/delivery/routing/events";
import { routings } from "@aether/core/internal/delivery/routing/state";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import { hasProof } from "../workloads/rows.ts";
import { instancesOf, type Proxy } from "./proxy.ts";

export type ReleaseEvent = DeploymentEvent | PlacementEvent | RoutingEvent;

export class DeploymentRules {
  readonly #scene: Scene;
  readonly #proxies: readonly Proxy[];
  /** Instances that were ordered to stop while their nodes were there, with a test for the proxies that must not use them. */
  readonly #stopped = new Map<string, (proxy: Proxy) => boolean>();

  constructor(scene: Scene, proxies: readonly Proxy[]) {
    this.#scene = scene;
    this.#proxies = proxies;
  }

  committed(events: readonly ReleaseEvent[]): void {
    for (const event of events) {
      if (event.type === "PlacementStopOrdered") this.#ordered(event.id, event.reason);
      if (event.type === "RoutingSet")
        this.#routed(event.routing.sides.flatMap(({ instances }) => instances.map(({ id }) => id)));
      if (event.type === "DeploymentAdvanced") this.#advanced(event);
    }
    for (const proxy of this.#proxies) {
      const { simHost, inUse } = proxy;
      const stopped = inUse.find((id) => this.#stopped.get(id)?.(proxy));
      hold(stopped === undefined, "no proxy uses an instance that was ordered to stop", () => `${simHost.label} uses ${stopped}`);
    }
  }

  /** Notes a stop that had to wait for the proxies. The stop of an instance that does not serve, or whose node is away, need not wait. */
  #ordered(id: string, reason: string): void {
    const { rows } = this.#scene;
    const { node = "", incarnation = 0 } = rows.get(placements, id)?.row ?? {};
    const agent = rows.get(agents, node)?.row;
    const isAway =
      agent?.incarnation !== incarnation ||
      agent.contact === "lost" ||
      agent.left ||
      agent.revoked ||
      hasProof(rows, node, incarnation);
    if (reason === "unwanted" || (reason === "replaced" && !isAway)) this.#stopped.set(id, this.#awaited());
  }

  /**
   * The proxies that the cluster must wait for. One that runs without a lease (`lasts`) is exempt once its node is lost or another boot has
   * the node's name: it then serves stale routes by design, also if it starts only later, from a view that was under way.
   */
  #awaited(): (proxy: Proxy) => boolean {
    const { rows } = this.#scene;
    const live = liveEntrances(rows);
    const hasName = ({ name, boot }: Proxy["simHost"]): boolean => rows.get(agents, name)?.row.report?.stamp.boot === boot;
    const present = this.#proxies.filter(({ simHost }) => live.includes(simHost.name) && hasName(simHost));
    const leased = this.#proxies.filter(({ lasts }) => !lasts);
    return (proxy) => present.includes(proxy) || (leased.includes(proxy) && !proxy.lasts);
  }

  #routed(instances: readonly string[]): void {
    for (const id of instances) {
      const row = this.#scene.rows.get(placements, id)?.row;
      hold(row?.stop === null && row.report?.state.phase === "running", "a routing lists only instances that run", () => id);
    }
  }

  #advanced({ id, trigger, state }: Extract<ReleaseEvent, { type: "DeploymentAdvanced" }>): void {
    const { rows } = this.#scene;
    this.#scene.count(`trigger.${trigger}`);
    const row = rows.get(deployments, id)?.row;
    const [service = ""] = id.split(".");
    if (row === undefined) return;
    const workload = `${service}-r${row.release.number}`;
    const isFaulty = "FAULT" in row.release.spec.template.environment;
    hold(trigger !== "stage-failed" || isFaulty, "a sound release is not judged bad", () => id);
    hold(trigger !== "stage-passed" || !isFaulty || row.split === 0, "a faulty release passes no stage", () => id);
    if (state === "shifting" && trigger === "candidate-ready") {
      const runs = rows.by(placements, "workload", workload).some((each) => each.row.report?.state.phase === "running");
      hold(runs, "traffic shifts only to a candidate that runs", () => id);
    }
    if (trigger !== "routing-confirmed") return;
    const routing = rows.get(routings, service)?.row.routing;
    const stored = routing && withHeaderSides(routing).sides;
    for (const { simHost, serves, routings: own, refused } of this.#proxies.filter(this.#awaited())) {
      const listed = instancesOf(own[service]);
      // An entrance without a lease takes out the instances that fail its own checks.
      const expected = stored?.map((side) => ({
        ...side,
        instances: side.instances.filter((one) => listed.includes(one.id) || !refused.has(`${one.host}:${one.port}`)),
      }));
      const isSame = JSON.stringify(own[service]?.sides) === JSON.stringify(expected);
      hold(!serves || isSame, "a confirmed split is in every proxy", () => `${simHost.label} is behind ${id}`);
    }
  }
}
