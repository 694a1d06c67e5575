/**
 * The faults that `aether why` states at once, while their alerts still wait for their rules' times. Both ask the same conditions.
 * A condition that also holds during an ordinary start is asked only where it cannot be one.
 */
import { agentWarning } from "../../cluster/agent/conditions.ts";
import { agents } from "../../cluster/agent/state.ts";
import { isDownOnPurpose } from "../../cluster/member/conditions.ts";
import { isPreview, services } from "../../delivery/application/state.ts";
import { certificateEnding } from "../../delivery/certificate/conditions.ts";
import { certificates } from "../../delivery/certificate/state.ts";
import { cloudCertificateStuck } from "../../delivery/cloud-certificate/cloud-certificate.ts";
import { cloudCertificates, type CloudCertificateRow } from "../../delivery/cloud-certificate/state.ts";
import { entranceFailed } from "../../delivery/ingress/failed.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { routeClosed, routesUnserved } from "../../delivery/routing/conditions.ts";
import { routings } from "../../delivery/routing/state.ts";
import { alertId, subjectOf } from "../../kernel/alert-id.ts";
import { nodeOrigin, type Condition } from "../../kernel/condition.ts";
import type { Identity } from "../../kernel/event.ts";
import { someOf } from "../../kernel/text/some-of.ts";
import { byName, type Stored, type World } from "../../kernel/world.ts";
import { networkNodes } from "../../network/node/state.ts";
import { networkUnavailable, pathBroken } from "../../network/status/conditions.ts";
import { brokenPathsOf } from "../../network/status/status.ts";
import { workloadFailing } from "../../scheduling/workload/conditions.ts";
import { hasReadyInstance } from "../../scheduling/workload/trace.ts";
import { replicaFailing } from "../../storage/volume/conditions.ts";
import { volumes } from "../../storage/volume/state.ts";
import { volumeFull } from "../../storage/volume/usage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { alertRuleTable } from "../alert-rule/rules.ts";
import { alerts, isCovered, silencePatterns } from "../alert/state.ts";
import { findNow } from "../finding/list.ts";
import { subjectName } from "../finding/named-finding.ts";
import { orderByEffect } from "../finding/order.ts";
import { maySeeThing } from "../finding/visibility.ts";
import { hasFault } from "./interruptions.ts";
import type { Reason } from "./shapes.ts";
import { areOneStatement, buildReason } from "./wording.ts";

interface Watch {
  readonly noun: string;
  readonly conditions: readonly Condition[];
  /** Default: all things of the noun. */
  readonly subjects?: (world: World) => Iterable<Stored>;
}

const watches: readonly Watch[] = [
  { noun: networkNodes.name, conditions: [pathBroken], subjects: listCutOffFromLiving },
  { noun: networkNodes.name, conditions: [networkUnavailable], subjects: (world) => world.by(networkNodes, "has", "fault") },
  { noun: agents.name, conditions: [agentWarning], subjects: (world) => world.by(agents, "has", "warnings") },
  { noun: entrances.name, conditions: [entranceFailed] },
  { noun: routings.name, conditions: [routeClosed] },
  {
    noun: routings.name,
    conditions: [routesUnserved],
    subjects: (world) => (haveEntrancesFailed(world) ? world.all(routings) : []),
  },
  { noun: certificates.name, conditions: [certificateEnding] },
  {
    noun: cloudCertificates.name,
    conditions: [cloudCertificateStuck],
    subjects: (world) => [...world.all(cloudCertificates)].filter(({ row }) => !isBeingIssued(row)),
  },
  { noun: volumes.name, conditions: [volumeFull, replicaFailing] },
  { noun: workloads.name, conditions: [workloadFailing], subjects: listPartlyFailing },
];

const namedMax = 3;
/** For each rule. The finding of one broken tunnel reads all the others, and every node may report one. */
const findingsMax = 20;

/** One warning for each rule. */
export function listPendingFaults(world: World, reader: Identity, now: number): readonly Reason[] {
  return watches.flatMap(({ noun, conditions, subjects }) => {
    const visible = [...(subjects?.(world) ?? world.all(byName(noun)))].filter(({ id }) =>
      maySeeThing(world, reader, { noun, id }),
    );
    return conditions.flatMap((condition) => {
      const found = visible
        .values()
        .flatMap((subject) => {
          const finding = findNow(world, condition, subject, now);
          return finding === undefined ? [] : [{ subject, finding }];
        })
        .take(findingsMax)
        .toArray();
      const reasons = found.flatMap(({ subject, finding }) => {
        if (isLeftToAlerts(world, condition.name, subject.id)) return [];
        // At the head of a node's findings it would hide their remedy.
        const { origin, ...withoutOrigin } = finding;
        const shown = origin?.startsWith(nodeOrigin("")) === true ? withoutOrigin : finding;
        return buildReason(condition.name, "warning", shown, { noun, id: subject.id });
      });
      return mergeReasons(world, reasons, found.length < findingsMax);
    });
  });
}

function mergeReasons(world: World, reasons: readonly Reason[], areAll: boolean): readonly Reason[] {
  const [first, ...others] = orderByEffect(reasons);
  if (first === undefined || others.length === 0) return reasons;
  if (areOneStatement(reasons)) return [{ ...first, count: reasons.length }];
  const names = others
    .slice(0, namedMax)
    .flatMap(({ thing }) => (thing === null ? [] : subjectName(world, thing.noun, thing.id)));
  const rest = areAll ? someOf(names, namedMax, others.length) : `${names.join(", ")} and many more`;
  return [{ ...first, summary: `${first.summary}; likewise ${rest}`, count: reasons.length }];
}

/** A peer that is silent itself, or reboots, explains the tunnel to it. */
function listCutOffFromLiving(world: World): readonly Stored[] {
  const isUp = (node: string): boolean => world.get(agents, node)?.row.contact !== "suspected" && !isDownOnPurpose(world, node);
  return world.by(networkNodes, "has", "fault").filter(({ row }) => brokenPathsOf(world, row).some(({ peer }) => isUp(peer)));
}

/** That takes a cloud some minutes. */
const isBeingIssued = ({ status }: CloudCertificateRow): boolean =>
  status?.fault === "" && status.certificate?.state === "pending" && status.certificate.problem === "";

/** Also if there is none. One that is starting has not. */
const haveEntrancesFailed = (world: World): boolean =>
  [...world.all(entrances)].every(({ row }) => row.closing || row.report?.state.phase === "failed");

/** A service without a ready instance is reported as down. */
function listPartlyFailing(world: World): readonly Stored[] {
  return [...world.all(services)]
    .filter(({ id }) => hasFault(world, id) && hasReadyInstance(world, id) && !isPreview(world, id))
    .flatMap(({ id }) => world.by(workloads, "service", id));
}

/** Whether an alert names the subject already, or the operator wants to hear nothing of it. */
export function isLeftToAlerts(world: World, rule: string, subject: string): boolean {
  if (world.get(alertRuleTable, rule)?.row.enabled === false) return true;
  if (isSilenced(world, rule, subject)) return true;
  return world.by(alerts, "firing", rule).some(({ id, row }) => subjectOf(id) === subject || row.subjects.includes(subject));
}

export const isSilenced = (world: World, rule: string, subject: string): boolean =>
  isCovered(silencePatterns(world), alertId(rule, subject));
