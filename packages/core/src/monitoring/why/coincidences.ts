/** What has happened near the things of a chain at about the time of its symptom. Nothing here is claimed to be a cause. */
import { link, type Inquiry } from "./chain.ts";
import { isHappening, readHappening } from "./happenings.ts";
import { nodeTopic, nounOf, topicOfThing, workTopic, type Logged } from "./history.ts";
import type { Link } from "./shapes.ts";
import { findDependencies } from "./dependencies.ts";

/** How far before and after a symptom something counts as at the same time. Without a symptom, the last hour counts. */
const window = { beforeMs: 15 * 60_000, afterMs: 30_000, withoutSymptomMs: 3_600_000 };
const shownMax = 6;

/** `things` are NOUN/ID. Entries that the chain has are left out. */
export function listCoincidences(things: readonly string[], chain: readonly Link[], inquiry: Inquiry): readonly Link[] {
  const times = chain.flatMap(({ at }) => at ?? []);
  const from = times.length === 0 ? inquiry.now - window.withoutSymptomMs : Math.max(...times) - window.beforeMs;
  const until = times.length === 0 ? Infinity : Math.max(...times) + window.afterMs;
  const inChain = new Set(chain.map(({ index }) => index));
  const isInChain = (noun: string, topic: string): boolean =>
    chain.some(({ thing }) => thing.startsWith(`${noun}/`) && topicOfThing(thing) === topic);
  const rootIndex = chain.length > 1 ? (chain.at(-1)?.index ?? Infinity) : Infinity;
  // The chain says already that these instances have failed, or that this node is silent. And what the cluster did about it is no cause.
  const repeatsChain = ({ event: { type, id }, actor, index }: Logged): boolean => {
    if (type === "PlacementLinesKept" || type === "PlacementMade") return isInChain("placement", workTopic(id));
    if (actor.role !== "member") return false;
    return isInChain("agent", nodeTopic(id)) || (index > rootIndex && /^(?:Workload|Placement|Service)/.test(type));
  };
  const events = [...findDependencies(things, inquiry)]
    .flatMap(([topic, { since }]) => inquiry.history.about(topic).filter(({ index }) => index >= since))
    .filter(
      (logged) =>
        isHappening(logged) && logged.at >= from && logged.at <= until && !inChain.has(logged.index) && !repeatsChain(logged),
    )
    .toSorted((a, b) => b.index - a.index);
  const found = new Map<string, Link>();
  for (const logged of events) {
    if (found.size === shownMax) break;
    const happening = readHappening(logged, inquiry);
    const text = happening?.text ?? happening?.explanation.links[0]?.text;
    if (text === undefined || found.has(text)) continue;
    const by = logged.actor.role === "operator" ? `, by ${logged.actor.name}` : "";
    found.set(text, link(`${nounOf(logged.event)}/${logged.event.id}`, text + by, logged));
  }
  return [...found.values()];
}
