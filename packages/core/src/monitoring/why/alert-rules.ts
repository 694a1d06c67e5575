/**
 * From a finding to its cause. Each takes only the rules that can have raised it: a drain does not explain a hot CPU. One without rules of
 * its own gets the general rule.
 */
import { backups } from "../../cluster/backup-job/state.ts";
import { services } from "../../delivery/application/state.ts";
import { certificates } from "../../delivery/certificate/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import { routings } from "../../delivery/routing/state.ts";
import { subjectOf } from "../../kernel/alert-id.ts";
import { workloadsOf } from "../../network/status/refusals.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { serviceIdOf, workloads } from "../../workloads/workload/state.ts";
import { AlertRaised } from "../alert/events.ts";
import { alerts } from "../alert/state.ts";
import { findingsOf } from "../finding/list.ts";
import type { FindingShown } from "../finding/shapes.ts";
import { maySeeThing } from "../finding/visibility.ts";
import { alertRuleTable } from "../alert-rule/rules.ts";
import { because, fault, firstOf, isMild, link, unknown, type Explanation, type Inquiry, type Rule } from "./chain.ts";
import { explainSecretChange, listSecretChanges } from "./needs.ts";
import { findCause } from "./suspects.ts";
import { absenceRules, changedAddress, explainNetwork, explainNode, fullDisk, silent, warned } from "./node-rules.ts";
import { stoppedOperation } from "./operation-rules.ts";
import { explainCertificate, failingEntrance, noEntrance } from "./route-rules.ts";
import { explainService, explainTakenBack } from "./service-rules.ts";
import { sourceRules } from "./source-rules.ts";
import { absentNode, blockedJob, failedJob, fullVolume, lackingCopy, lostVolume } from "./volume-rules.ts";
import { explainInstances, explainLongRun } from "./workload-rules.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";

const ofWorkload: Rule<string> = (id, inquiry) => {
  const workload = inquiry.world.get(workloads, id);
  return workload && explainInstances(workload, inquiry);
};

const ofVolume =
  (rule: Rule<Volume>): Rule<string> =>
  (id, inquiry) => {
    const volume = inquiry.world.get(volumes, id);
    return volume && rule(volume, inquiry);
  };

const ofSource: Rule<string> = (id, inquiry) => {
  const source = inquiry.world.get(gitSources, id);
  return source && (firstOf(sourceRules, source, inquiry) ?? explainCommit(id, inquiry));
};

/** Why the commit that a source has applied is not healthy. */
export const explainCommit: Rule<string> = (id, inquiry) => {
  const applied = inquiry.world.get(gitSources, id)?.row.applied;
  if (applied == null || applied.health === "healthy") return undefined;
  const ids = [...applied.deployments.map(serviceOf), ...applied.workloads.map((each) => serviceIdOf(inquiry.world, each))];
  const named = ids.filter(
    (each) => applied.reason.includes(each) || applied.reason.includes(nameOfWorkload(inquiry.world, each)),
  );
  return firstOf(
    [...new Set([...named, ...ids])].slice(0, 64).map((each) => () => inquiry.explainWork(each)),
    id,
    inquiry,
  );
};

const ofNetwork: Rule<string> = (node, inquiry) => explainNetwork(node, inquiry);

/** A drill runs in another cluster, so no change in this one's log explains its result. */
const failedDrill: Rule<string> = (cluster, { world }) => {
  const drill = world.get(backups, cluster)?.row.drill;
  if (drill == null || drill.sound) return undefined;
  return fault(link(`${backups.name}/${cluster}`, `the drill of commit ${drill.commit.slice(0, 10)} found: ${drill.why}`, drill));
};

/** By the name of the condition or the built-in rule. */
export const causes: Readonly<Record<string, Rule<string>>> = {
  "workload-failing": ofWorkload,
  "workload-unplaced": ofWorkload,
  "vm-paused": ofWorkload,
  "job-overdue": (id, inquiry) => {
    const workload = inquiry.world.get(workloads, id);
    return workload && firstOf([explainInstances, explainLongRun], workload, inquiry);
  },
  "deployment-failed": (id, inquiry) => {
    const deployment = inquiry.world.get(deployments, id);
    return deployment && explainTakenBack(deployment, inquiry);
  },
  "deployment-waits": (id, inquiry) => {
    const service = inquiry.world.get(services, serviceOf(id));
    return service && explainService(service, inquiry).find(({ links }) => links[0]?.thing === `deployment/${id}`);
  },
  "routes-unserved": (service, inquiry) =>
    firstOf(
      [noEntrance, failingEntrance],
      { service, routes: inquiry.world.get(routings, service)?.row.routing.routes ?? [] },
      inquiry,
    ),
  "entrance-address-changed": changedAddress,
  "certificate-ending": (host, inquiry) => {
    const certificate = inquiry.world.get(certificates, host);
    return certificate && explainCertificate(certificate, inquiry);
  },
  "node-lost": silent,
  "member-down": silent,
  "telemetry-absent": silent,
  "fence-unproven": (node, inquiry) => firstOf(absenceRules, node, inquiry),
  "node-disk-full": fullDisk,
  "agent-warning": warned,
  "network-path-broken": ofNetwork,
  "network-unavailable": ofNetwork,
  "volume-full": ofVolume(fullVolume),
  "volume-waits": ofVolume((volume, inquiry) => lostVolume(volume, inquiry) ?? absentNode(volume, inquiry)),
  "volume-degraded": ofVolume(lackingCopy),
  "standby-missing": ofVolume(lackingCopy),
  "replica-failing": ofVolume(lackingCopy),
  "volume-backup-blocked": ofVolume(blockedJob),
  "volume-backup-failing": ofVolume(failedJob),
  "volume-backup-overdue": ofVolume((volume, inquiry) => absentNode(volume, inquiry) ?? failedJob(volume, inquiry)),
  "drill-failed": failedDrill,
  "git-source-failing": ofSource,
  "git-source-waiting": ofSource,
  "operation-stopped": stoppedOperation,
};

/** The findings of these things (NOUN/ID). A service or workload stands for its routes, releases and volumes too. */
export function listFindingsOf(things: readonly string[], { world, conditions, caller, now }: Inquiry): readonly FindingShown[] {
  const parts = things.flatMap((thing) => {
    const [noun = "", id = ""] = thing.split(/\/(.*)/s);
    if (noun === "node") return [thing, `agent/${id}`];
    if (!["app-service", "routing", "workload"].includes(noun)) return thing;
    const own = workloadsOf(world, id).flatMap((each) => [
      `workload/${each.id}`,
      ...volumesOfWorkload(world, each.id).map((volume) => `volume/${volume.id}`),
    ]);
    const hosts = world
      .get(routings, id)
      ?.row.routing.routes.flatMap((route) => ("host" in route ? `${certificates.name}/${route.host}` : []));
    return [`app-service/${id}`, `routing/${id}`, ...own, ...(hosts ?? [])];
  });
  return [...new Set(parts)].flatMap((part) => {
    const [noun = "", id = ""] = part.split(/\/(.*)/s);
    return maySeeThing(world, caller, { noun, id }) ? findingsOf(world, conditions, { noun, id }, now) : [];
  });
}

/** The limits by which an alert's rule decides, as NOUN/ID. */
export const limitsOf = ({ id, rule }: Pick<FindingShown, "id" | "rule">): readonly string[] => [
  `alert-rule/${rule}`,
  `setting/${rule}_warning`,
  `setting/${rule}_critical`,
  `threshold/node:${subjectOf(id)}`,
];

export function explainFinding(finding: FindingShown, inquiry: Inquiry): Explanation {
  const { id, state, summary, onset, remedies } = finding;
  const [raised] = state === "firing" ? inquiry.history.of(`alert/${id}`, AlertRaised) : [];
  const text = state === "firing" ? `alert ${id} fires: ${summary}` : summary;
  const symptom = link(`alert/${id}`, text, raised?.at === onset ? raised : { at: onset });
  const remedy = remedies.find(({ arguments: [, verb] }) => verb !== "why");
  const next = remedy && `${remedy.when}: ${remedy.command}`;
  const cause = findCauseOfFinding(finding, inquiry);
  const gravity = finding.effect === "visitors" || finding.effect === "data" ? undefined : "partial";
  if (cause === undefined) return { ...unknown(symptom, next), gravity };
  return because(symptom, { ...cause, next: cause.next ?? next }, isMild(cause) ? "mild" : gravity);
}

/** An overflow is explained by its first subject. */
function findCauseOfFinding(finding: FindingShown, inquiry: Inquiry): Explanation | undefined {
  const { world, now } = inquiry;
  const { id, rule, thing, origin, onset } = finding;
  const name = world.get(alertRuleTable, rule)?.row.condition ?? rule;
  const subject = world.get(alerts, id)?.row.subjects[0] ?? subjectOf(id);
  if (Object.hasOwn(causes, name)) return causes[name]?.(subject, inquiry);
  const [set] = origin.startsWith("secret/") ? listSecretChanges(inquiry, origin.slice("secret/".length)) : [];
  if (set !== undefined) return explainSecretChange(inquiry, set);
  const isOfService = thing?.noun === routings.name || thing?.noun === services.name;
  const failure = isOfService ? inquiry.explainWork(subject) : undefined;
  if (failure !== undefined && !isMild(failure)) return failure;
  const isOfOtherNode = origin.startsWith("node/") && origin !== `node/${subject}`;
  const absence = isOfOtherNode ? explainNode(origin.slice("node/".length), inquiry, absenceRules) : undefined;
  if (absence !== undefined) return absence;
  // A rule makes no request fail. Its change remains among the coincidences.
  const limits = isOfService ? [] : limitsOf(finding);
  const things = [...(thing === null ? [] : [`${thing.noun}/${thing.id}`]), ...limits];
  const at = onset ?? now;
  const lastedUntil = Math.max(at, now - resolvedWithinMs);
  return findCause(things, { at, workedUntil: at - noticedWithinMs, lastedUntil }, [], inquiry);
}

const noticedWithinMs = 30_000;
/** An alert goes on firing for a while after a repair. */
const resolvedWithinMs = 180_000;
