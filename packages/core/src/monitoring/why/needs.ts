/** What an instance needs besides its own definition, and whether one of those fails: secrets, and the services that it uses. */
import { ServiceOrderBegun, ServiceRemovalOrdered, ServiceSlotsStopped } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import { activePlacementsOf, isKnownTo, isOwn, listRefusals } from "../../network/status/refusals.ts";
import { formatPort, formatRemedy } from "../../network/status/wording.ts";
import { describeSilence } from "../../scheduling/workload/silence.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { SecretVersionSeen } from "../../workloads/secret-version/events.ts";
import { SecretRemoved, SecretReverted, SecretSet } from "../../workloads/secret/events.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { WorkloadSlotsStopped, WorkloadStarted, WorkloadStopped } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import {
  askOperator,
  because,
  change,
  fault,
  isMild,
  link,
  restoreCommand,
  rootOf,
  withNote,
  type Explanation,
  type Inquiry,
} from "./chain.ts";
import { workTopic, type Logged } from "./history.ts";
import { explainPath } from "./node-rules.ts";
import { circumstantial, type Evidence, type Onset } from "./evidence.ts";

/** A secret as the reader names it. */
export const secretName = ({ caller }: Inquiry, path: string): string => path.replace(`tenants/${tenantOf(caller)}/`, "");

/** Newest first. Of a secret in an outside store, the first version that the leader has seen is no change. */
export const listSecretChanges = ({ history }: Inquiry, path: string): readonly Logged[] => [
  ...history.of(`secret/${path}`, SecretSet, SecretRemoved, SecretReverted),
  ...history.of(`secret-version/${path}`, SecretVersionSeen).slice(0, -1),
];

/** A first value changes no instance: one that ran before it had the same text in clear, and was only reworded. */
export const hasFirstValue = ({ world }: Inquiry, path: string): boolean => world.get(secrets, path)?.row.changes.length === 1;

/** `effect` goes on with the sentence. */
export function explainSecretChange(inquiry: Inquiry, logged: Logged, effect = ""): Explanation {
  const { type, id: path } = logged.event;
  const name = secretName(inquiry, path);
  if (type === SecretVersionSeen.type) {
    const seen = link(`secret-version/${path}`, `the secret ${name} changed in its store${effect}`, logged);
    return { ...change(inquiry, seen, undefined), next: "restore its earlier version in the store" };
  }
  const thing = `secret/${path}`;
  const last = link(thing, `the secret ${name} ${type === SecretRemoved.type ? "was removed" : "changed"}${effect}`, logged);
  const undo = hasFirstValue(inquiry, path) ? undefined : restoreCommand(inquiry, thing, logged);
  return { next: `aether secret set ${shellWord(name)} -`, ...change(inquiry, last, logged, undo) };
}

/** Why a service that is needed does not answer at all. */
export function explainOutage(id: string, inquiry: Inquiry): Explanation | undefined {
  const { world } = inquiry;
  const thing = `app-service/${id}`;
  if (!isOwn(world, inquiry.caller, id)) {
    // A tenant's own instance would notice this much. It would not notice whether another tenant has such a service.
    const whole = world.confinement?.whole ?? world;
    const answers = activePlacementsOf(whole, id).some((placement) => isReady(whole, placement));
    return answers ? undefined : fault(link(thing, `${id} does not answer, or does not exist`), askOperator);
  }
  if (world.get(services, id) === undefined && world.get(workloads, id) === undefined)
    return explainRemoval(id, inquiry) ?? fault(link(thing, `there is no service ${id}`), "deploy it, or correct `uses`");
  const explanation = inquiry.explainWork(id);
  return explanation?.gravity === "down" ? explanation : undefined;
}

/** For the cluster's own people: who has removed a service that has no row any more. */
export function explainRemoval(id: string, inquiry: Inquiry): Explanation | undefined {
  const thing = `app-service/${id}`;
  const [removal] = inquiry.world.get(services, id) ? [] : inquiry.history.of(workTopic(id), ServiceRemovalOrdered);
  return (
    removal &&
    change(inquiry, link(thing, `service ${id} was removed`, removal), removal, restoreCommand(inquiry, thing, removal))
  );
}

const nodesMax = 16;

export const nodesOf = ({ world }: Inquiry, id: string): readonly string[] =>
  [...new Set(activePlacementsOf(world, id).map(({ row }) => row.node))].slice(0, nodesMax);

/** For each needed service that is down, or that these nodes do not reach: why. */
export function listUnmetNeeds(template: Template, nodes: readonly string[], inquiry: Inquiry): readonly Explanation[] {
  return [...new Set(listNeededServices(template))].flatMap((id) => {
    const name = isOwn(inquiry.world, inquiry.caller, id) ? fullNameOf(inquiry.world, id) : id;
    const outage = explainOutage(id, inquiry);
    if (outage !== undefined) {
      const isUnheard = isOwn(inquiry.world, inquiry.caller, id) && describeSilence(inquiry.world, id) !== undefined;
      const lack = isUnheard ? `it uses ${name}, whose state is unknown` : `it lacks ${name}, which it uses`;
      return because(link(outage.links[0]?.thing ?? "", lack), outage);
    }
    const targets = isKnownTo(inquiry.world, inquiry.caller, id) ? nodesOf(inquiry, id) : [];
    const cutOff = nodes.filter((node) => explainPath([node], targets, inquiry) !== undefined);
    const path = explainPath(cutOff, targets, inquiry);
    const text = `from ${cutOff.join(", ")} it does not reach ${name}, which it uses`;
    return path === undefined ? [] : because(link(path.links[0]?.thing ?? "", text), path);
  });
}

/** For each needed service that answers, but has a failure of its own: why. */
export function listImpairedNeeds(template: Template, inquiry: Inquiry): readonly Explanation[] {
  return [...new Set(listNeededServices(template))].flatMap((id) => {
    const failure = isOwn(inquiry.world, inquiry.caller, id) ? inquiry.explainWork(id) : undefined;
    const thing = failure?.links[0]?.thing ?? "";
    // Its users come through no entrance, and get the release that serves.
    if (
      failure === undefined ||
      failure.gravity === "down" ||
      isMild(failure) ||
      /^(?:routing|deployment|.*certificate)\//.test(thing)
    )
      return [];
    return because(link(thing, `it cannot rely on ${fullNameOf(inquiry.world, id)}`), failure);
  });
}

/** The cluster may notice a fault so much later than those who suffer from it, or they later than the cluster. */
const noticedWithinMs = 60_000;

/** The needs that had failed by the onset. One that the subject has done without for a while proves nothing. */
export function listFailingNeeds(
  template: Template,
  nodes: readonly string[],
  onset: Onset,
  inquiry: Inquiry,
): readonly Evidence[] {
  const wasDispensable = ({ links }: Explanation): boolean => (links[0]?.at ?? Infinity) < onset.workedUntil - noticedWithinMs;
  const all = [
    ...listUnmetNeeds(template, nodes, inquiry).map((explanation): Evidence => ({
      explanation,
      strength: wasDispensable(explanation) ? "circumstantial" : "outage",
    })),
    ...listImpairedNeeds(template, inquiry).map(circumstantial),
  ];
  return all.filter(({ explanation }) => precedes(explanation, onset));
}

export function precedes(need: Explanation, onset: Onset): boolean {
  const root = rootOf(need);
  if (need.cause !== "change") return (root?.at ?? 0) <= onset.at + noticedWithinMs;
  return (root?.at ?? 0) <= onset.at && (root?.index ?? 0) <= (onset.index ?? Infinity);
}

/**
 * A stop of a needed service explains how a failure began, but not why it has outlasted that stop. So the present failure begins with the
 * service's start, and what was done to the stopped service comes before it.
 */
export function afterStopOfNeed(onset: Onset, template: Template, { world, history, caller }: Inquiry): Onset {
  const { at } = onset;
  const isStop = ({ event }: Logged): boolean =>
    event.type === WorkloadStopped.type ||
    event["kind"] === "stop" ||
    (Array.isArray(event["slots"]) && event["slots"].length > 0);
  const types = [ServiceOrderBegun, ServiceSlotsStopped, WorkloadSlotsStopped, WorkloadStopped, WorkloadStarted];
  const [start] = listNeededServices(template).flatMap((id) => {
    const orders = isOwn(world, caller, id) ? history.of(workTopic(id), ...types) : [];
    const last = orders.find((order) => order.at <= at);
    return last !== undefined && isStop(last) ? (orders.findLast((order) => order.at > at && !isStop(order)) ?? []) : [];
  });
  return start === undefined ? onset : { ...onset, at: start.at, index: start.index };
}

/** The variables that hold an address outside the cluster. Answers name the variable, and never its value. */
const listOutsideAddresses = ({ environment }: Template) =>
  Object.entries(environment).flatMap(([variable, value]) => {
    const address = /:\/\/(?:[^/@]*@)?([\w.-]+(?::\d+)?)(?:[/?]|$)/.exec(value)?.[1] ?? /^[\w.-]+:\d+$/.exec(value)?.[0];
    return address === undefined ? [] : { variable, address };
  });

/** An outside service whose address the failing program has printed. If the variable is among `changedKeys`, that change explains it. */
export function explainOutside(
  thing: string,
  template: Template,
  words: string,
  changedKeys: readonly string[],
): Explanation | undefined {
  const named = listOutsideAddresses(template).find(({ address }) => words.includes(address));
  if (named === undefined || changedKeys.includes(`environment.${named.variable}`)) return undefined;
  return fault(
    link(thing, `the outside service in ${named.variable} fails: the program's last lines have its address`),
    "check that service, and the way to it",
  );
}

/** For a failure that nothing in the cluster explains. */
export function describeOutside(template: Template): string {
  const variables = listOutsideAddresses(template).map(({ variable }) => variable);
  const service = variables.length === 0 ? "an outside service" : `the outside service in ${variables.slice(0, 3).join(" or ")}`;
  return `the likeliest cause is one that the cluster does not record: ${service}, a file on the host, or the program's own data`;
}

/** An outside service can fail at any moment without an entry, so it is a rival of every change that is only likely. */
export function withOutsideRival(cause: Explanation, template: Template): Explanation {
  const variables = listOutsideAddresses(template).map(({ variable }) => variable);
  if (cause.isLikely !== true || cause.cause !== "change" || variables.length === 0) return cause;
  return withNote(
    cause,
    `first check the outside service in ${variables.slice(0, 3).join(" or ")}: the cluster would not see it fail`,
  );
}

/** A connection of this service or workload that the private network has refused. */
export function explainRefusal(id: string, { world, caller }: Inquiry): Explanation | undefined {
  const name = fullNameOf(world, id);
  const refusal = listRefusals(world, caller, { workload: id }).find((each) => each.caller === name && !each.wasAllowed);
  if (refusal === undefined) return undefined;
  const text = `the private network refuses its connections to ${refusal.callee}, port ${formatPort(refusal)}`;
  return fault(link(`workload/${id}`, text), formatRemedy(refusal));
}
