/**
 * Injects the faults of a schedule into a cluster of real daemons. A disaster is a fault that needs setting up and undoing, such as a full
 * disk. It holds the nodes that it uses, and the others are `free`. `cluster.pause` only sleeps, while `cluster.stop` freezes a process.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { memberFacts } from "@aether/node/internal/testing/cluster-facts";
import type { TestNode } from "@aether/node/internal/testing/cluster-harness";
import { makeStream, type Stream } from "../world/stream.ts";
import type { Daemons } from "./chaos-cluster.ts";
import type { Disaster } from "./disaster.ts";
import type { LinkProxy } from "./link-proxy.ts";
import type { Happening, Who } from "./schedule.ts";

type Of<K extends Happening["kind"]> = Extract<Happening, { readonly kind: K }>;

/** A healed cluster must be whole again within this. */
const wholeMs = 90_000;
const askMs = 500;

export class Faults {
  /** The faults injected, by kind. `missed` counts those that were skipped, mostly for lack of a suitable node. */
  readonly counts = new Map<string, number>();
  /** What disasters found wrong. */
  readonly incidents: string[] = [];
  readonly #cluster: Daemons;
  readonly #schedule: readonly Happening[];
  readonly #disasters: ReadonlyMap<string, Disaster>;
  readonly #seed: number;
  readonly #underWay = new Set<Promise<void>>();
  /** True during a disaster that must run alone: no other fault starts. */
  #alone = false;
  #isDisasterUnderWay = false;
  #isTimeUp = false;
  /** Numbers the link faults, so that the end of an earlier one does not heal the one that replaced it. */
  #linkState = 0;

  constructor(cluster: Daemons, schedule: readonly Happening[], disasters: readonly Disaster[], seed: number) {
    this.#cluster = cluster;
    this.#schedule = schedule;
    this.#disasters = new Map(disasters.map((disaster) => [disaster.name, disaster]));
    this.#seed = seed;
  }

  /** Resolves when `forMs` have passed and every disaster has ended; the cluster is then whole but for what nobody has restarted. */
  async run(forMs: number): Promise<void> {
    const began = performance.now();
    for (const happening of this.#schedule) {
      await this.#cluster.pause(began + happening.atMs - performance.now());
      if (!this.#alone) this.#start(happening);
    }
    await this.#cluster.pause(began + forMs - performance.now());
    this.#isTimeUp = true;
    this.#cluster.wake();
    await Promise.all(this.#underWay);
    this.#cluster.heal();
  }

  #start(happening: Happening): void {
    const work = this.#happen(happening)
      .catch((error: unknown) => {
        this.incidents.push(`${happening.kind}: ${errorText(error)}`);
      })
      .finally(() => this.#underWay.delete(work));
    this.#underWay.add(work);
  }

  #happen(h: Happening): Promise<void> {
    switch (h.kind) {
      case "kill":
        return this.#kill(h);
      case "power":
        return this.#power(h);
      case "pause":
        return this.#pause(h);
      case "partition":
        return this.#partition(h);
      case "delay":
        return this.#delay(h);
      case "cut":
      case "half-close":
        return this.#breakLinks(h);
      case "disaster":
        return this.#disaster(h);
    }
  }

  #count(kind: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  async #kill({ who, downMs }: Of<"kill">): Promise<void> {
    const node = await this.#find(who);
    // A disaster may have begun while the leader was being looked for.
    if (node?.process == null || this.#alone || !this.#cluster.free.includes(node)) return this.#count("missed");
    this.#count("kill");
    await this.#cluster.kill(node);
    await this.#cluster.pause(downMs);
    this.#restart(node);
  }

  async #power({ downMs }: Of<"power">): Promise<void> {
    this.#count("power");
    const nodes = this.#cluster.free.filter((node) => node.process !== null);
    await Promise.all(nodes.map((node) => this.#cluster.kill(node)));
    await this.#cluster.pause(downMs);
    for (const node of nodes) this.#restart(node);
  }

  #restart(node: TestNode): void {
    if (node.process === null && this.#cluster.free.includes(node)) this.#cluster.start(node);
  }

  async #pause({ who, forMs }: Of<"pause">): Promise<void> {
    const node = await this.#find(who);
    const stoppable = node?.process != null && !this.#alone && !this.#cluster.isPaused(node) && this.#cluster.free.includes(node);
    if (!stoppable) return this.#count("missed");
    this.#count("pause");
    this.#cluster.stop(node);
    await this.#cluster.pause(forMs);
    this.#cluster.resume(node);
  }

  async #partition({ shape, who, sides, oneWay, how, forMs }: Of<"partition">): Promise<void> {
    const { nodes, net } = this.#cluster;
    const one = await this.#find(who);
    const side = (node: TestNode, place: number): boolean => (shape === "one" ? node === one : sides[place] === true);
    const apart = nodes.flatMap((from, a) =>
      nodes.flatMap((to, b) => (side(from, a) && !side(to, b) ? [[from, to] as const] : [])),
    );
    // In a "bridge", the chosen node keeps its links to both sides.
    const cut = apart.filter(([from, to]) => shape !== "bridge" || (from !== one && to !== one));
    if (cut.length === 0 || this.#alone) return this.#count("missed");
    this.#count(`partition, ${how}`);
    await this.#linksFor(
      forMs,
      `${shape} ${how}${oneWay ? " one way" : ""}: ${cut.map(([a, b]) => `${a.name}|${b.name}`).join(" ")}`,
      () => {
        for (const [from, to] of cut) {
          net.silence(from.name, to.name, how);
          if (!oneWay) net.silence(to.name, from.name, how);
        }
      },
    );
  }

  async #delay({ share, leastMs, jitterMs, forMs, pick }: Of<"delay">): Promise<void> {
    this.#count("delay");
    const links = this.#pickLinks(share, pick);
    await this.#linksFor(forMs, `${links.length} links delay ${leastMs.toFixed(0)}+${jitterMs.toFixed(0)} ms`, () => {
      for (const link of links) link.set({ kind: "delay", leastMs, jitterMs });
    });
  }

  async #breakLinks(h: Of<"cut"> | Of<"half-close">): Promise<void> {
    this.#count(h.kind);
    const links = this.#pickLinks(h.share, h.pick);
    this.#cluster.record(
      "links",
      `${links.length} ${h.kind === "cut" ? `cut after ${h.afterBytes} bytes` : `half-close ${h.way}`}`,
    );
    for (const link of links) {
      if (h.kind === "cut") link.cutAfter(h.afterBytes);
      else link.halfClose(h.way);
    }
    return Promise.resolve();
  }

  /** One state of the links at a time: the next one replaces it. */
  async #linksFor(forMs: number, what: string, set: () => void): Promise<void> {
    this.#linkState += 1;
    const mine = this.#linkState;
    this.#cluster.net.heal();
    this.#cluster.record("links", what);
    set();
    await this.#cluster.pause(forMs);
    if (this.#linkState !== mine) return;
    this.#cluster.net.heal();
    this.#cluster.record("links", "healed");
  }

  async #disaster({ name, forMs, atMs }: Of<"disaster">): Promise<void> {
    const disaster = this.#disasters.get(name);
    // The last one may still be ending.
    if (disaster === undefined || this.#isTimeUp || this.#isDisasterUnderWay) return this.#count("missed");
    this.#isDisasterUnderWay = true;
    try {
      if (disaster.alone === true) await this.#calm();
      if (this.#isTimeUp) return this.#count("missed");
      await this.#strike(disaster, forMs, makeStream(this.#seed, `chaos/${name}/${atMs}`));
    } finally {
      this.#isDisasterUnderWay = false;
      this.#alone = false;
    }
  }

  async #strike(disaster: Disaster, forMs: number, stream: Stream): Promise<void> {
    this.#cluster.record(disaster.name, "begins");
    this.#count(disaster.name);
    try {
      await disaster.begin(this.#cluster, stream);
      await this.#cluster.pause(forMs);
    } finally {
      await disaster.end(this.#cluster);
      this.#cluster.record(disaster.name, "ended");
    }
  }

  /** Heals the cluster, blocks further faults, and waits until every free node takes part again. */
  async #calm(): Promise<void> {
    this.#alone = true;
    this.#linkState += 1;
    this.#cluster.heal();
    for (const node of this.#cluster.free) await this.#cluster.takesPart(node, wholeMs);
  }

  /** Undefined when no member says within `askMs` that it leads. */
  async #find(who: Who): Promise<TestNode | undefined> {
    const { nodes, operator } = this.#cluster;
    if (who !== "leader") return nodes[who];
    const asked = this.#cluster.free.filter((node) => node.process !== null && !this.#cluster.isPaused(node));
    const facts = asked.map(async (node) =>
      (await memberFacts(operator, node)).role === "leader" ? node : Promise.reject(new Error("follows")),
    );
    const late = this.#cluster.pause(askMs).then(() => undefined);
    return Promise.race([Promise.any(facts).catch(() => undefined), late]);
  }

  /** Takes each link with the chance `share`. `pick` is the seed of that choice. */
  #pickLinks(share: number, pick: number): readonly LinkProxy[] {
    const stream = makeStream(pick, "links");
    return this.#cluster.net.all.filter(() => stream.chance(share));
  }
}
