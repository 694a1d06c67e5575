/** The greeting on each new connection: written by one side's build, parsed and evaluated by the other's, in both directions. */
import { clusters } from "@aether/core/internal/cluster/cluster/state";
import { hold } from "../../../checks/violation.ts";
import type { Cluster } from "../../../cluster/cluster.ts";
import { addressOf, clusterId } from "../../../world/names.ts";
import type { Endpoint } from "../../../net/endpoint.ts";

export class Greetings {
  readonly counts = { mixedGreetings: 0, refusedGreetings: 0 };
  /** Names of the nodes that were refused. */
  readonly refused = new Set<string>();
  readonly #cluster: Cluster;
  /** By dialler and dialled: the number of the connection that is open. As in the product, it is not evaluated again. */
  readonly #open = new WeakMap<Endpoint, WeakMap<Endpoint, number>>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  admits(from: Endpoint, to: Endpoint, connection: number): boolean {
    const open = this.#open.get(from) ?? new WeakMap<Endpoint, number>();
    if (open.get(to) === connection) return true;
    if (!this.#greet(from, to) || !this.#greet(to, from)) return false;
    this.#open.set(from, open.set(to, connection));
    if (from.build !== to.build) this.counts.mixedGreetings += 1;
    return true;
  }

  #greet(from: Endpoint, to: Endpoint): boolean {
    const cluster = this.#cluster;
    const store = cluster.nodes.find(({ name }) => name === to.node)?.opened?.store;
    const [stored] = store?.world.all(clusters) ?? [];
    const level = stored?.row.featureLevel ?? 1;
    const verdict = verdictOn(from, to, level);
    const why = (): string =>
      `${to.node} at level ${level} finds ${from.node} of build ${from.build.name} ${verdict ?? "welcome"}`;
    cluster.observe(() => {
      if (from.build.featureLevel < level) hold(verdict === "tooOld", "a build below the cluster's level is refused", why);
      else hold(verdict === null, "a build that reads the cluster's level is welcome", why);
    });
    if (verdict === null) return true;
    if (!this.refused.has(from.node)) cluster.world.record("network", why());
    this.refused.add(from.node);
    this.counts.refusedGreetings += 1;
    return false;
  }
}

function verdictOn(from: Endpoint, { id: self, build }: Endpoint, level: number): string | null {
  const { name, features } = from.build;
  const greeting = {
    cluster: clusterId,
    from: from.id,
    to: self,
    incarnation: 1,
    build: name,
    features,
    address: addressOf(from.node),
  };
  const hello = build.parseHello(Buffer.from(from.build.encodeHello(greeting)));
  if (hello === null) return "badHello";
  const incarnations = new build.Incarnations({ silentMs: () => null, forgetMs: 0, onOutlived: () => undefined });
  const helloContext = { cluster: clusterId, self, standing: () => "welcome" as const, incarnations, level: () => level };
  return build.validateHello(helloContext, hello, from.node, null);
}
