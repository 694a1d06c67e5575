/** The rules of the feature level, checked on each entry before the first member applies it. */
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { oldBuild, presentBuild } from "../../../builds/build.ts";
import { hold } from "../../../checks/violation.ts";
import type { Cluster } from "../../../cluster/cluster.ts";

export class FeatureLevelRules {
  readonly counts = { rises: 0, risesUnderFaults: 0, newEvents: 0 };
  /** The cluster's feature level, according to the committed entries. */
  level = oldBuild().featureLevel;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The old build's registry says what is new: the level that today's code declares for an event may be the fault. */
  check(event: DomainEvent): void {
    if (event.type === "FeatureLevelRaised") return this.#rises(event["level"] as number);
    if (event.v <= (oldBuild().registry.event(event.type)?.v ?? 0)) return;
    const needs = Math.max(oldBuild().featureLevel + 1, presentBuild.registry.event(event.type)?.level ?? Infinity);
    const why = (): string => `${event.type} v${event.v} needs level ${needs}, the cluster is at ${this.level}`;
    hold(needs <= this.level, "no event is above the cluster's level", why);
    this.counts.newEvents += 1;
  }

  #rises(level: number): void {
    const { history, nodes, world, faultsEndAt } = this.#cluster;
    const inForce = history.latestMemberships().slice(-1);
    const members = inForce.flatMap(({ voters, outgoing, learners }) => [...voters, ...outgoing, ...learners]);
    const behind = nodes.find(({ member, build }) => member !== null && members.includes(member) && build.featureLevel < level);
    const why = (): string => `it rises to ${level} while ${behind?.name} has build ${behind?.build.name}`;
    hold(behind === undefined, "the level rises only when all members read it", why);
    world.record("cluster", `is at feature level ${level}`);
    this.level = level;
    this.counts.rises += 1;
    if (world.now < faultsEndAt) this.counts.risesUnderFaults += 1;
  }
}
