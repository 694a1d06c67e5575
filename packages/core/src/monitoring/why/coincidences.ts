/** What has happened near the things of a chain at about the time of its symptom. Nothing here is claimed to be a cause. */
import { siblingsOf } from "../../delivery/deployment/siblings.ts";
import { deployments, deploymentsOf } from "../../delivery/deployment/state.ts";
import { serviceOf, workloadName } from "../../delivery/release/release.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { serviceIdOf } from "../../workloads/workload/state.ts";
import { link, type Inquiry } from "./chain.ts";
import { findRollbackEnd, isHappening, readHappening } from "./happenings.ts";
import { nodeTopic, nounOf, topicOfThing, workTopic, type Logged } from "./history.ts";
import type { Link } from "./shapes.ts";
import { findDependencies } from "./dependencies.ts";

/** How far before and after a symptom something counts as at the same time. Without a symptom, the last hour counts. */
const window = { beforeMs: 15 * 60_000, afterMs: 30_000, withoutSymptomMs: 3_600_000 };
const shownMax = 6;

/** `things` are NOUN/ID. Entries that the chain has are left out. Releases that were deployed together are one coincidence. */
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
    .filter((logged) => !isRolledBack(logged, inquiry))
    .toSorted((a, b) => b.index - a.index);
  const found = new Map<string, Link>();
  const listedReleases = new Set<string>();
  const isNamedByChain = (deployment: string): boolean => chain.some(({ thing }) => thing === `deployment/${deployment}`);
  for (const logged of events) {
    if (found.size === shownMax) break;
    const siblings = listSiblings(logged, inquiry);
    const isSiblingsPart = siblings.some(
      (id) => listedReleases.has(id) || (isNamedByChain(id) && !isNamedByChain(logged.event.id)),
    );
    if (isSiblingsPart) continue;
    if (siblings.length > 0) listedReleases.add(logged.event.id);
    const text = siblings.length === 0 ? describe(logged, inquiry) : describeJointDeployment(logged, siblings, events, inquiry);
    if (text === undefined || found.has(text)) continue;
    const by = logged.actor.role === "operator" ? `, by ${logged.actor.name}` : "";
    found.set(text, link(`${nounOf(logged.event)}/${logged.event.id}`, text + by, logged));
  }
  return [...found.values()];
}

/** A release that no longer runs explains nothing, and neither do the failures of its instances. */
function isRolledBack({ event: { type, id }, at }: Logged, { world }: Inquiry): boolean {
  if (type !== "DeploymentRequested" && type !== "PlacementLinesKept") return false;
  const service = serviceIdOf(world, id.split(".", 1)[0] ?? "");
  return deploymentsOf(world, service).some((deployment) => {
    const { release, requestedAt } = deployment.row;
    const isOwn =
      id === deployment.id ||
      (type === "PlacementLinesKept" && id.startsWith(`${workloadName(service, release)}.`) && at >= requestedAt);
    return isOwn && at <= (findRollbackEnd(world, deployment) ?? -Infinity);
  });
}

function describe(logged: Logged, inquiry: Inquiry): string | undefined {
  const happening = readHappening(logged, inquiry);
  return happening?.text ?? happening?.explanation.links[0]?.text;
}

/** The ids of the deployments that were requested with this one. Empty for any other event. */
function listSiblings({ event }: Logged, { world }: Inquiry): readonly string[] {
  const deployment = event.type === "DeploymentRequested" ? world.get(deployments, event.id) : undefined;
  return deployment === undefined ? [] : siblingsOf(world, deployment).map(({ id }) => id);
}

/** It says what each of the releases among `events` has changed, and only names the other services. */
function describeJointDeployment(
  first: Logged,
  siblings: readonly string[],
  events: readonly Logged[],
  inquiry: Inquiry,
): string {
  const parts = events.filter(({ index, event }) => index === first.index && event.type === first.event.type);
  const changing = parts.filter((part) => (readHappening(part, inquiry)?.keys ?? []).length > 0);
  const described = changing.length > 0 ? changing : [first];
  const others = [first.event.id, ...siblings]
    .filter((id) => described.every(({ event }) => event.id !== id))
    .map((id) => fullNameOf(inquiry.world, serviceOf(id)));
  const text = described.flatMap((part) => describe(part, inquiry) ?? []).join("; ");
  return others.length === 0 ? text : `${text}, together with ${others.join(", ")}`;
}
