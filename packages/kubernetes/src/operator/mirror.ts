/** The read-only status objects of the cluster and its nodes, read with the credentials of the operator's own namespace. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { readPages, type Aether, type Answer } from "../aether/client.ts";
import { log } from "../base/log.ts";
import { pause } from "../base/pause.ts";
import { clusterStatuses, nodeStatuses, type Status } from "../kinds/resources.ts";
import { hasStatus } from "../kube/client.ts";
import type { KubeObject, Resource } from "../kube/objects.ts";
import { WorkQueue } from "../kube/work-queue.ts";
import { Controller, type Context } from "../reconcile/controller.ts";
import { Interruption, ready, unknown, working, type Outcome } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";

type Node = Answer<"nodes", "get">;
type Site = Answer<"siteStatus", "get">;
type Outcomes = ReadonlyMap<string, Outcome>;

const refreshMs = 15_000;
const gapMs = 200;
const alertsMax = 20;

export function mirrorCluster(context: Context, namespace: string) {
  const mirrors = { cluster: new Mirror(context, clusterStatuses), nodes: new Mirror(context, nodeStatuses) };
  let wasRefused = false;
  const queue = new WorkQueue("status", async () => {
    const began = performance.now();
    try {
      const aether = context.credentials.open(namespace);
      if (aether.access().tenant !== undefined)
        throw new Interruption(
          unknown("Refused", "a tenant may not read the nodes; give the operator's namespace a viewer's credentials"),
        );
      const nodes = await readPages(
        (after) => aether.nodes.list({ query: { role: "all", after, limit: 1_000 } }),
        (page) => page.nodes.filter(({ left }) => !left),
      );
      const site = await aether.siteStatus.get();
      const facts = new Map(site.nodes.map((each) => [each.name, each]));
      await mirrors.cluster.show(await describeCluster(aether, nodes, site));
      await mirrors.nodes.show(new Map(nodes.map((node) => [node.name, describeNode(node, facts.get(node.name))])));
    } catch (error) {
      if (!(error instanceof Interruption)) throw error;
      // There may be no object yet that could say it.
      if (error.outcome?.reason === "Refused" && !wasRefused) log("warn", "no-status-objects", { message: error.message });
      wasRefused = error.outcome?.reason === "Refused";
      if (error.outcome !== undefined) for (const mirror of Object.values(mirrors)) mirror.doubt(error.outcome);
    }
    // However often things change, reading them takes a tenth of the time at most.
    await pause(Math.min(refreshMs, Math.max(gapMs, 10 * (performance.now() - began))), context.signal);
    return refreshMs;
  });
  const nouns = ["cluster", "node", "agent", "alert", "silence", "node-facts"];
  for (const watched of [topic.credentials(namespace), ...nouns.map(topic.noun)])
    context.topics.subscribe(watched, () => queue.add("all"));
  queue.add("all");
  return { queue, controllers: [mirrors.cluster.controller, mirrors.nodes.controller] };
}

/** Keeps one object for each outcome, with that status, whatever others do to it. */
class Mirror {
  readonly controller: Controller<KubeObject<unknown, Status>>;
  readonly #context: Context;
  /** Undefined until Aether has answered or failed. */
  #outcomes: Outcomes | undefined;

  constructor(context: Context, resource: Resource) {
    this.#context = context;
    this.controller = new Controller(context, resource, async ({ object: { metadata } }) => {
      if (this.#outcomes?.has(metadata.name) === false) await context.kube.remove(resource, metadata);
      return this.#outcomes?.get(metadata.name);
    });
  }

  async show(outcomes: Outcomes): Promise<void> {
    const { informer } = this.controller;
    this.#take(outcomes);
    for (const name of outcomes.keys()) {
      if (informer.get({ name }) !== undefined || this.#context.signal.aborted) continue;
      await this.#context.kube.create(informer.resource, { metadata: { name } }).catch((error: unknown) => {
        if (!hasStatus(error, 409)) throw error;
      });
    }
  }

  /** What was last known stays, and Ready says that it is not known now. */
  doubt({ reason, message }: Outcome): void {
    this.#take(new Map(Array.from(this.controller.informer.all(), ({ metadata }) => [metadata.name, unknown(reason, message)])));
  }

  #take(outcomes: Outcomes): void {
    const before = this.#outcomes;
    this.#outcomes = outcomes;
    for (const { metadata } of this.controller.informer.all()) {
      const now = outcomes.get(metadata.name);
      if (now === undefined || !isSameJson(now, before?.get(metadata.name))) this.controller.queue.add(metadata.name);
    }
  }
}

async function describeCluster(aether: Aether, nodes: readonly Node[], { phase, problems }: Site): Promise<Outcomes> {
  const [cluster, { alerts: firing }] = await Promise.all([aether.cluster.get(), aether.alerts.list()]);
  const alerts = firing.filter(({ silenced }) => !silenced).map(({ id, severity, summary }) => ({ id, severity, summary }));
  const silent = nodes.filter(({ contact }) => contact !== "reachable");
  const status = {
    phase,
    leader: cluster.leader?.node,
    featureLevel: cluster.featureLevel,
    members: nodes.filter(({ roles }) => roles.includes("member")).length,
    nodes: nodes.length,
    reachableNodes: nodes.length - silent.length,
    alerts: alerts.slice(0, alertsMax),
  };
  const [problem] = [
    ...(cluster.state === "ready" ? [] : ["the cluster is still forming"]),
    ...silent.filter(({ roles }) => roles.includes("member")).map(({ name }) => `member ${name} is not heard`),
    ...(phase === "degraded" ? problems.map(({ node, text }) => `${node}: ${text}`) : []),
    ...alerts.filter(({ severity }) => severity === "critical").map(({ summary }) => summary),
  ];
  const outcome =
    problem === undefined ? ready("Healthy", "", { status }) : working("Degraded", `${problem}; see: aether health`, { status });
  return new Map([[cluster.name, outcome]]);
}

/** A node that is not heard may well run. */
function describeNode({ name, roles, contact, duty, address, agent }: Node, facts: Site["nodes"][number] | undefined): Outcome {
  const { class: nodeClass, pool, labels, version } = agent ?? {};
  const status = {
    roles,
    contact,
    duty,
    address: address ?? undefined,
    class: nodeClass,
    pool,
    labels,
    version: version ?? undefined,
    // Without the samples, which change all the time.
    facts: facts && { bonds: facts.bonds, drbd: facts.drbd },
  };
  const isHeard = contact === "reachable" && (agent?.contact ?? contact) === "reachable";
  return isHeard ? ready("Reachable", "", { status }) : unknown("NotHeard", `see: aether node show ${name}`, { status });
}
