/** `aether why`: finds the subject, runs its rules, and puts the answer together (docs/internals/monitoring/why.md). */
import { services } from "../../delivery/application/state.ts";
import type { Rejection } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import { machines } from "../../metal/machine/state.ts";
import { serviceIdOf, workloadsOf } from "../../network/status/refusals.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { scopedNamesIn } from "../../workloads/names/names.ts";
import { splitEnding } from "../../workloads/names/words.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { summariseWorkload } from "../../scheduling/workload/show.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { ruleOf, subjectOf } from "../alert/names.ts";
import { nodesOfAlert } from "../alert/of-node.ts";
import { alerts, firingAlerts } from "../alert/state.ts";
import { explainAlert, explainCommit, explainedAlerts } from "./alert-rules.ts";
import { allOf, isMild, isTenant, link, type Explanation, type Inquiry } from "./chain.ts";
import { listCoincidences } from "./coincidences.ts";
import { explainInstance } from "./instance-rules.ts";
import { machineRules } from "./machine-rules.ts";
import { explainRemoval } from "./needs.ts";
import { nodeRules } from "./node-rules.ts";
import { explainLostRoute } from "./route-rules.ts";
import { explainService } from "./service-rules.ts";
import type { Link, Why } from "./shapes.ts";
import { sourceRules } from "./source-rules.ts";
import { findSubject, type Subject, type SubjectKind } from "./subjects.ts";
import { volumeRules } from "./volume-rules.ts";
import { currentPlacements, explainWorkload } from "./workload-rules.ts";

export type Question = Omit<Inquiry, "explainWork"> & { readonly thing: string; readonly index: number };

interface Findings {
  /** Of equally grave ones, the first is the answer. */
  readonly explanations: readonly Explanation[];
  /** What the subject consists of, as NOUN/ID. */
  readonly things: readonly string[];
}

const othersMax = 8;
/** Beside a cause that is known. */
const coincidencesMax = 3;

export function explain({ thing, index, ...given }: Question): Why | Rejection {
  const inquiry = withWork(given);
  const subject = findSubject(thing, inquiry);
  if ("rejected" in subject) return subject;
  const { explanations, things } = findings[subject.kind](subject, inquiry);
  const [first, ...rest] = mildLast(explanations);
  const chain = first?.links ?? [link(things[0] ?? "", describeHealth(subject, inquiry))];
  const isExplained = first !== undefined && first.cause !== "unknown";
  const nearby = listCoincidences([...things, ...chain.map((each) => each.thing)], chain, inquiry).slice(
    0,
    isExplained ? coincidencesMax : undefined,
  );
  const rivals = (first?.rivals ?? []).filter((rival) => chain.every((each) => each.index !== rival.index));
  const coincidences = [...rivals, ...nearby.filter((each) => rivals.every((rival) => rival.index !== each.index))];
  // What ends in the same cause is no further finding.
  const ends = new Set([chain.at(-1)?.index ?? chain.at(-1)?.text]);
  const others = rest.filter(({ links }) => ends.size < ends.add(links.at(-1)?.index ?? links.at(-1)?.text).size);
  const withRelation = (relation: Link["relation"]) => (each: Link) => ({ ...each, relation });
  return {
    index,
    subject: `${subject.kind}/${subject.name}`,
    cause: first?.cause ?? "none",
    chain: [...chain.slice(0, 1).map(withRelation("symptom")), ...chain.slice(1)],
    lastLines: first?.lastLines ?? null,
    undo: first?.undo ?? null,
    next: first?.undo === undefined ? (first?.next ?? null) : null,
    coincidences: coincidences.map(withRelation("coincidence")),
    others: others.slice(0, othersMax).flatMap(({ links }) => links.slice(0, 1).map(withRelation("symptom"))),
    readFrom: inquiry.history.horizon,
  };
}

/** Of mild findings the newest comes first: a release that was taken back last week is not what the person is asking about. */
const mildLast = (all: readonly Explanation[]): readonly Explanation[] => [
  ...all.filter((each) => !isMild(each)),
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
      known.set(id, mildLast(listWorkFindings(id, inquiry))[0]);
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
    // The longest chain begins where the visitor is, and leads through the other failing parts.
    const explanations = parts
      .flatMap((part) => inquiry.explainWork(part.id) ?? [])
      .toSorted((a, b) => b.links.length - a.links.length);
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
    const firing = firingAlerts(inquiry.world).filter(
      (alert) => nodesOfAlert(alert).includes(id) && !explainedAlerts.includes(ruleOf(alert.id)),
    );
    const ofAlerts = firing.flatMap((alert) => explainAlert(alert, inquiry) ?? []);
    return { explanations: [...allOf(nodeRules, id, inquiry), ...ofAlerts], things: [`node/${id}`] };
  },
  machine({ id }, inquiry) {
    const node = inquiry.world.get(machines, id)?.row.assignment?.node;
    const ofNode = node === undefined ? [] : findings.node({ kind: "node", id: node, name: node }, inquiry).explanations;
    return { explanations: [...allOf(machineRules, id, inquiry), ...ofNode], things: [`machine/${id}`] };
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
    const rule = ruleOf(id);
    const limits = [
      `alert-rule/${rule}`,
      `setting/${rule}_warning`,
      `setting/${rule}_critical`,
      `threshold/node:${subjectOf(id)}`,
    ];
    const things = [`alert/${id}`, ...limits, `${alert?.row.noun}/${subjectOf(id)}`];
    return { explanations: [(alert && explainAlert(alert, inquiry)) ?? []].flat(), things };
  },
  git({ id }, inquiry) {
    const source = inquiry.world.get(gitSources, id);
    const own = source === undefined ? [] : allOf(sourceRules, source, inquiry);
    return { explanations: [...own, explainCommit(id, inquiry) ?? []].flat(), things: [`git-source/${id}`] };
  },
};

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
