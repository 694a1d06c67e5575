/** `aether why`: finds the subject, runs its rules, and puts the answer together (docs/internals/monitoring.md). */
import { services } from "../../delivery/application/state.ts";
import { DeploymentRequested } from "../../delivery/deployment/events.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Rejection } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import { machines } from "../../metal/machine/state.ts";
import { activePlacementsOf, workloadsOf } from "../../network/status/refusals.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { scopedNamesIn } from "../../workloads/names/names.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { splitEnding } from "../../workloads/names/words.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { summariseWorkload } from "../../scheduling/workload/show.ts";
import { serviceIdOf, workloads } from "../../workloads/workload/state.ts";
import { showFinding } from "../finding/list.ts";
import type { FindingShown } from "../finding/shapes.ts";
import { nodesOfAlert } from "../alert/of-node.ts";
import { alerts, firingAlerts } from "../alert/state.ts";
import { explainCommit, explainFinding, limitsOf, listFindingsOf } from "./alert-rules.ts";
import { allOf, isMild, isTenant, link, withNote, type Explanation, type Inquiry } from "./chain.ts";
import { listCoincidences } from "./coincidences.ts";
import { findDependencies } from "./dependencies.ts";
import { explainInstance } from "./instance-rules.ts";
import { withKeptCause } from "./kept-cause.ts";
import { machineRules } from "./machine-rules.ts";
import { explainRemoval } from "./needs.ts";
import { nodeRules } from "./node-rules.ts";
import { describeEndedErrors } from "./request-rules.ts";
import { explainLostRoute } from "./route-rules.ts";
import { explainService } from "./service-rules.ts";
import type { Link, Why } from "./shapes.ts";
import { sourceRules } from "./source-rules.ts";
import { findSubject, type Subject, type SubjectKind } from "./subjects.ts";
import { findCause } from "./suspects.ts";
import { volumeRules } from "./volume-rules.ts";
import { currentPlacements, explainWorkload } from "./workload-rules.ts";

export type Question = Omit<Inquiry, "explainWork"> & { readonly thing: string; readonly index: number };

interface Findings {
  /** Of equally grave ones, the first is the answer. */
  readonly explanations: readonly Explanation[];
  /** What the subject consists of, as NOUN/ID. */
  readonly things: readonly string[];
  /** Besides those of its things. */
  readonly alerts?: readonly FindingShown[];
}

const othersMax = 8;
/** Beside a likely cause. A proven one has none. */
const coincidencesMax = 3;

export function explain({ thing, index, ...given }: Question): Why | Rejection {
  const inquiry = withWork(given);
  const subject = findSubject(thing, inquiry);
  if ("rejected" in subject) return subject;
  const { explanations, things, alerts: more = [] } = findings[subject.kind](subject, inquiry);
  const listed = [...(subject.kind === "alert" ? [] : listFindingsOf(things, inquiry)), ...more];
  const [gravest, ...rest] = gravestFirst([...explanations, ...explainListed(listed, inquiry)]);
  const first =
    gravest &&
    withKeptCause(
      gravest,
      [
        ...listed,
        ...listFindingsOf(
          gravest.links.map((each) => each.thing),
          inquiry,
        ),
      ],
      inquiry,
    );
  const note = chooseNote(first, things, inquiry);
  const chain = first?.links ?? [link(things[0] ?? "", describeHealth(subject, inquiry))];
  const isExplained = first !== undefined && first.cause !== "unknown";
  // What ends in the same cause is no further finding.
  const ends = new Set([gravest?.links.at(-1)?.index ?? gravest?.links.at(-1)?.text]);
  const hasNewEnd = ({ links }: Explanation): boolean => ends.size < ends.add(links.at(-1)?.index ?? links.at(-1)?.text).size;
  // But an application's answer names each of its parts that is down.
  const isUnnamedPart = (each: Explanation): boolean =>
    subject.kind === "app" &&
    each.gravity === "down" &&
    explanations.includes(each) &&
    chain.every(({ thing: named }) => named !== each.links[0]?.thing);
  const symptoms = rest.filter((each) => hasNewEnd(each) || isUnnamedPart(each)).flatMap(({ links }) => links.slice(0, 1));
  const lines = [...chain, ...symptoms];
  const others = symptoms.filter(({ text }, at) => lines.findIndex((line) => line.text === text) === chain.length + at);
  const lastLines = first?.lastLines;
  const withRelation = (relation: Link["relation"]) => (each: Link) => ({ ...each, relation });
  return {
    index,
    subject: `${subject.kind}/${subject.name}`,
    cause: first?.cause ?? "none",
    ...(isExplained && { certainty: first.isLikely === true ? "likely" : "proven" }),
    ...(note !== undefined && { note }),
    chain: [...chain.slice(0, 1).map(withRelation("symptom")), ...chain.slice(1)],
    lastLines:
      lastLines === undefined
        ? null
        : { ...lastLines, fullName: fullNameOfPart(inquiry.world, lastLines.instance) ?? lastLines.instance },
    undo: first?.undo ?? null,
    next: first?.undo === undefined ? (first?.next ?? null) : null,
    coincidences: chooseCoincidences(first, things, chain, inquiry).map(withRelation("coincidence")),
    others: others.slice(0, othersMax).map(withRelation("symptom")),
    readFrom: inquiry.history.horizon,
  };
}

/** The rivals of a likely cause come first. */
function chooseCoincidences(
  first: Explanation | undefined,
  things: readonly string[],
  chain: readonly Link[],
  inquiry: Inquiry,
): readonly Link[] {
  const isExplained = first !== undefined && first.cause !== "unknown";
  if (isExplained && first.isLikely !== true) return [];
  const all = listCoincidences([...things, ...chain.map((each) => each.thing)], chain, inquiry);
  const nearby = isExplained ? all.slice(0, coincidencesMax) : all;
  const rivals = (first?.rivals ?? []).filter((rival) => chain.every((each) => each.index !== rival.index));
  return [
    ...new Set(rivals.map((rival) => nearby.find(({ index }) => index === rival.index) ?? rival)),
    ...nearby.filter((each) => rivals.every((rival) => rival.index !== each.index)),
  ];
}

/** These hold during every ordinary start, until their rule's time has passed. The rules of instances tell a start from a failure. */
const rulesOfStarts = new Set(["workload-failing", "workload-unplaced", "service-down", "volume-waits", "volume-degraded"]);

const explainListed = (listed: readonly FindingShown[], inquiry: Inquiry): readonly Explanation[] =>
  listed
    .filter(({ state, rule }) => state === "firing" || !rulesOfStarts.has(rule))
    .map((finding) => explainFinding(finding, inquiry));

/** If the subject serves, errors that its visitors have just seen come before a mere suspicion. */
function chooseNote(first: Explanation | undefined, things: readonly string[], inquiry: Inquiry): string | undefined {
  if (first !== undefined && !isMild(first)) return first.note;
  const [ended] = things
    .flatMap((thing) => /^(?:app-service|routing)\/(.*)/.exec(thing)?.[1] ?? [])
    .flatMap((service) => describeEndedErrors(service, inquiry) ?? []);
  if (first === undefined) return ended ?? describeLastChange(things, inquiry);
  return ended === undefined ? first.note : withNote(first, ended).note;
}

/** A program can give wrong answers with every check passing, and whoever asks may have seen one. The suspicion is too weak for an undo. */
function describeLastChange(things: readonly string[], inquiry: Inquiry): string | undefined {
  const suspect = findCause(
    things,
    { at: inquiry.now, workedUntil: 0, servedAt: 0, clearedUntil: findFreshStart(things, inquiry) },
    [],
    inquiry,
  );
  // Without a failure, nothing says that a command in an instance was more than a look. The list of the last hour has it.
  if (suspect === undefined || suspect.links[0]?.thing.startsWith("access/") === true) return undefined;
  const chain = suspect.links.map(({ relation, text }, at) => (at === 0 ? text : `${relation} ${text}`)).join(", ");
  return `if it misbehaves all the same, look here first: ${chain}`;
}

/** When one of the subject's serving instances last started, or somebody last rolled back something that it depends on. */
function findFreshStart(things: readonly string[], inquiry: Inquiry): number {
  const { world, history } = inquiry;
  const dependencies = [...findDependencies(things, inquiry)];
  const starts = dependencies
    .filter(([topic, { isOwn }]) => isOwn === true && topic.startsWith("work/"))
    .flatMap(([topic]) => activePlacementsOf(world, topic.slice("work/".length)))
    .filter((placement) => placement.row.workloadType !== "job" && isReady(world, placement))
    .map(({ row }) => row.since);
  const rollbacks = dependencies
    .flatMap(([topic]) => history.of(topic, DeploymentRequested))
    .filter(({ event }) => world.get(deployments, event.id)?.row.cause === "rollback")
    .map(({ at }) => at);
  return Math.max(0, ...starts, ...rollbacks);
}

/** Of mild findings the newest comes first: a release that was taken back last week is not what the person is asking about. */
const gravestFirst = (all: readonly Explanation[]): readonly Explanation[] => [
  ...all.filter(({ gravity }) => gravity === undefined || gravity === "down"),
  ...all.filter(({ gravity }) => gravity === "partial"),
  ...all.filter(isMild).toSorted((a, b) => (b.links[0]?.at ?? 0) - (a.links[0]?.at ?? 0)),
];

/** Each service or workload is explained once. That also ends a circle of `uses`. */
function withWork(given: Omit<Inquiry, "explainWork">): Inquiry {
  const known = new Map<string, Explanation | undefined>();
  const inquiry: Inquiry = {
    ...given,
    explainWork(id) {
      if (known.has(id)) return known.get(id);
      known.set(id, undefined);
      known.set(id, gravestFirst(listWorkFindings(id, inquiry))[0]);
      return known.get(id);
    },
  };
  return inquiry;
}

function listWorkFindings(id: string, inquiry: Inquiry): readonly Explanation[] {
  const service = inquiry.world.get(services, id);
  if (service !== undefined) return explainService(service, inquiry);
  const workload = inquiry.world.get(workloads, id);
  // A service that was released in place leaves its workload behind.
  const removal =
    !isTenant(inquiry) && (workload === undefined || workload.row.spec.service === id) ? explainRemoval(id, inquiry) : undefined;
  if (removal !== undefined) return [{ ...removal, gravity: "down" }];
  return workload === undefined ? [] : explainWorkload(workload, inquiry);
}

/** The rules of the subject itself run while it counts as being explained, so that a circle of `uses` does not lead back to it. */
function ofWork(id: string, inquiry: Inquiry): readonly Explanation[] {
  const first = inquiry.explainWork(id);
  return first === undefined ? [] : [first, ...listWorkFindings(id, inquiry)];
}

const findings: Readonly<Record<SubjectKind, (subject: Subject, inquiry: Inquiry) => Findings>> = {
  app({ id }, inquiry) {
    const parts = scopedNamesIn(inquiry.world, id).filter(({ tenant }) => sees(inquiry.caller, tenant));
    // Visitors notice the parts with routes. Among equals, the longest chain leads through the other failing parts.
    const countRoutes = (part: string): number => inquiry.world.get(routings, part)?.row.routing.routes.length ?? 0;
    const explanations = parts
      .filter((part) => !isIdleReleaseJob(part.id, inquiry))
      .flatMap((part) => {
        const explanation = inquiry.explainWork(part.id);
        return explanation === undefined ? [] : { explanation, isRouted: countRoutes(part.id) > 0 };
      })
      .toSorted((a, b) => Number(b.isRouted) - Number(a.isRouted) || b.explanation.links.length - a.explanation.links.length)
      .map(({ explanation }) => explanation);
    const things = parts.map(({ kind, id: part }) => `${kind === "job" ? "workload" : "app-service"}/${part}`);
    return { explanations, things };
  },
  service: ({ id }, inquiry) => ({ explanations: ofWork(id, inquiry), things: [`app-service/${id}`] }),
  workload({ id }, inquiry) {
    // A release is run and removed by its service.
    return { explanations: ofWork(serviceIdOf(inquiry.world, id), inquiry), things: [`workload/${id}`] };
  },
  instance({ id }, inquiry) {
    const { name, ending } = splitEnding(id);
    const own = findInstances(name, ending.slice(1), inquiry);
    const failures = own.flatMap(({ workload, placement }) => explainInstance(workload, placement, inquiry) ?? []);
    const isServing = own.some(({ placement }) => isReady(inquiry.world, placement));
    const ofOwner = ofWork(serviceIdOf(inquiry.world, name), inquiry);
    // What fails in another instance is no fault of one that serves.
    const shared = isServing
      ? ofOwner.filter(({ links }) => links.every(({ thing }) => !/^(?:placement|auction)\//.test(thing)))
      : ofOwner;
    return { explanations: [...failures, ...shared], things: [`workload/${name}`] };
  },
  node({ id }, inquiry) {
    const firing = firingAlerts(inquiry.world).filter((alert) => nodesOfAlert(alert).includes(id));
    return { explanations: allOf(nodeRules, id, inquiry), things: [`node/${id}`], alerts: firing.map(showFinding) };
  },
  machine({ id }, inquiry) {
    const node = inquiry.world.get(machines, id)?.row.assignment?.node;
    const ofNode = node === undefined ? undefined : findings.node({ kind: "node", id: node, name: node }, inquiry);
    const explanations = [...allOf(machineRules, id, inquiry), ...(ofNode?.explanations ?? [])];
    return { ...ofNode, explanations, things: [`machine/${id}`] };
  },
  volume({ id }, inquiry) {
    const volume = inquiry.world.get(volumes, id);
    return { explanations: volume === undefined ? [] : allOf(volumeRules, volume, inquiry), things: [`volume/${id}`] };
  },
  route({ id, name, route }, inquiry) {
    const service = inquiry.world.get(services, id);
    if (service === undefined || route === undefined)
      return { explanations: [explainLostRoute(name, inquiry) ?? []].flat(), things: [] };
    return { explanations: explainService(service, inquiry, [route]), things: [`routing/${id}`] };
  },
  alert({ id }, inquiry) {
    const alert = inquiry.world.get(alerts, id);
    if (alert === undefined) return { explanations: [], things: [] };
    const finding = showFinding(alert);
    const things = [`alert/${id}`, ...limitsOf(finding), `${alert.row.noun}/${finding.thing?.id}`];
    return { explanations: [], things, alerts: alert.row.resolved === null ? [finding] : [] };
  },
  git({ id }, inquiry) {
    const source = inquiry.world.get(gitSources, id);
    const own = source === undefined ? [] : allOf(sourceRules, source, inquiry);
    return { explanations: [...own, explainCommit(id, inquiry) ?? []].flat(), things: [`git-source/${id}`] };
  },
};

/** Such a job is stopped until its next release, as after a restore. That is no fault, and a start would run a migration out of turn. */
function isIdleReleaseJob(id: string, { world }: Inquiry): boolean {
  const row = world.get(workloads, id)?.row;
  return row?.spec.before !== undefined && row.wanted === "stopped";
}

/** `web.0` of a service is that instance of each release that runs. */
const findInstances = (name: string, slot: string, inquiry: Inquiry) =>
  workloadsOf(inquiry.world, name).flatMap((workload) =>
    currentPlacements(inquiry, workload).flatMap((placement) => (placement.row.slot === slot ? { workload, placement } : [])),
  );

function describeHealth({ kind, id, name }: Subject, inquiry: Inquiry): string {
  const { world, now } = inquiry;
  if (kind === "alert") return `alert ${name} is resolved`;
  const isWork = kind === "service" || kind === "workload" || kind === "route";
  const summaries = isWork ? workloadsOf(world, id).map((workload) => summariseWorkload(world, workload, now)) : [];
  if (kind === "instance" && findInstances(splitEnding(id).name, splitEnding(id).ending.slice(1), inquiry).length === 0)
    return `there is no instance ${name}, and none is wanted`;
  if (summaries.some(({ state }) => state === "starting")) return `${name} is starting, and nothing has failed so far`;
  return `nothing is known to be wrong with ${kind === "node" || kind === "volume" || kind === "machine" ? `${kind} ` : ""}${name}`;
}
