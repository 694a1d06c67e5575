/**
 * One member's verdict on the cluster's health. Its reasons are the alerts in its rows and, listed first, what it sees of the other
 * members.
 */
import type { AlertShown } from "../alert/shapes.ts";
import { showFiring } from "../alert/show.ts";
import { firingRow, isCovered, silencePatterns } from "../alert/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { clusters, theCluster } from "../../cluster/cluster/state.ts";
import { findOpenings } from "../../identity/admin/openings.ts";
import { signerPolicyOf } from "../../identity/signature/state.ts";
import type { Finding, Severity } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import {
  describeMargin,
  describeSilentMember,
  isExpected,
  isSilent,
  memberDown,
  quorumMargin,
  votersOf,
} from "../../cluster/member/conditions.ts";
import { joinedMembers, members } from "../../cluster/member/state.ts";
import { protectionNotes } from "./protection-notes.ts";
import type { Reason, Verdict } from "./shapes.ts";
import { unverifiedDeviceNotes } from "./unverified-devices.ts";
import { areOneStatement, counted, noQuorumReason, buildReason, withStatus } from "./wording.ts";
import { nodeLost } from "../../cluster/agent/conditions.ts";
import { describeDeletedMachine } from "../../cluster/member/deleted-machine.ts";
import { orderByEffect } from "../finding/order.ts";
import { subjectName } from "../finding/named-finding.ts";
import { someOf } from "../../kernel/text/some-of.ts";

/** What a member knows besides its rows. */
export interface MemberObservation {
  readonly member: string;
  readonly leader: string | null;
  /** The other members that it has not heard for some seconds. */
  readonly unheard: readonly string[];
}

/** Without `observation` it goes by the rows alone, as for a moment of the past. */
export function evaluateHealth(world: World, index: number, observation?: MemberObservation): Verdict {
  const cluster = theCluster(world)?.row;
  const name = cluster?.name ?? "";
  const leader = observation === undefined ? (cluster?.leader?.node ?? null) : observation.leader;
  // The rows' contact counts only while there is a leader, because without one nobody records that a member has come back.
  const down = joinedMembers(world)
    .filter(
      (row) =>
        isExpected(row) &&
        row.name !== observation?.member &&
        (observation?.unheard.includes(row.name) === true || (leader !== null && isSilent(row))),
    )
    .map((row) => row.name);
  const voters = votersOf(world).map((row) => row.name);
  const silent = voters.filter((voter) => down.includes(voter));
  const needed = Math.floor(voters.length / 2) + 1;
  const answering = voters.length - silent.length;
  const quorum = { voters: voters.length, needed, answering, holds: leader !== null || observation === undefined };
  // If there is a leader it has a quorum, even when this member hears too few voters. No margin is reported then.
  const margin = quorum.holds && answering >= needed ? describeMargin(world, voters.length, silent) : null;
  const firing = showFiring(world);
  // The alerts of these two rules are left out, because `down` and `margin` say the same from what is seen now.
  const audible = firing.filter(({ silenced, rule }) => !silenced && rule !== memberDown.name && rule !== quorumMargin.name);
  const reasons = [
    ...(quorum.holds ? [] : [noQuorumReason(quorum, cluster?.provider === "hosts")]),
    ...down.flatMap((id) =>
      observedReason(world, memberDown, { noun: members.name, id }, describeSilentMember(world, id, quorum.holds)),
    ),
    ...(margin === null ? [] : observedReason(world, quorumMargin, { noun: clusters.name, id: name }, margin)),
    ...reasonsOfAlerts(
      audible.map((alert) => withDeletion(world, alert)),
      world,
    ),
  ];
  const alerts = countAlerts(firing);
  const notes = [
    ...signingNotes(world),
    ...outdatedAgentNotes(world),
    ...drainedNodeNotes(world),
    ...protectionNotes(world),
    ...unverifiedDeviceNotes(world),
  ];
  const member = observation?.member ?? null;
  return withStatus({ index, cluster: name, member, leader, quorum, reasons, alerts, ...(notes.length > 0 && { notes }) });
}

/** An alert's stored text changes at most once a minute, and a deletion is found seconds after the alert has fired. */
function withDeletion(world: World, alert: AlertShown): AlertShown {
  const deleted = alert.rule === nodeLost.name ? describeDeletedMachine(world, alert.subject) : undefined;
  if (deleted === undefined) return alert;
  const { summary, next, remedies = [] } = buildReason(alert.rule, alert.severity, deleted);
  return { ...alert, summary, next, remedies };
}

export const reasonsOfAlerts = (audible: readonly AlertShown[], world: World): readonly Reason[] =>
  [...Map.groupBy(audible, ({ rule }) => rule).values()].flatMap((group) => summariseAlerts(group, world));

export function countAlerts(firing: readonly AlertShown[]): Verdict["alerts"] {
  const count = (pick: (alert: AlertShown) => boolean) => firing.filter(pick).reduce((sum, alert) => sum + alert.count, 0);
  return {
    critical: count(({ silenced, severity }) => !silenced && severity === "critical"),
    warning: count(({ silenced, severity }) => !silenced && severity === "warning"),
    silenced: count(({ silenced }) => silenced),
  };
}

function signingNotes(world: World): readonly string[] {
  if (signerPolicyOf(world) === null) return [];
  return findOpenings(world).map((opening) => `every operator can reach the cluster secret: ${opening}`);
}

function outdatedAgentNotes(world: World): readonly string[] {
  const names = world.by(agents, "has", "outdated").map(({ id }) => id);
  if (names.length === 0) return [];
  return [`outdated agents keep their work running, but take no orders: ${someOf(names, 5)}; run: aether cluster upgrade`];
}

function drainedNodeNotes(world: World): readonly string[] {
  const unavailableAgents = world.by(agents, "has", "unavailable").map(({ id, row }) => ({ name: id, duty: row.duty }));
  const drained = [...joinedMembers(world).filter(isExpected), ...unavailableAgents].filter(
    ({ duty }) => duty === "decommissioned",
  );
  const names = [...new Set(drained.map(({ name }) => name))];
  if (names.length === 0) return [];
  return [`drained nodes take no instances: ${someOf(names, 5)}; when the work on one is done: aether node undrain NODE`];
}

/** The reason for what this member sees itself, whether or not its alert fires yet. There is none if a silence covers that alert. */
function observedReason(
  world: World,
  rule: { readonly name: string; readonly severity: Severity },
  thing: { noun: string; id: string },
  finding: Finding,
): readonly Reason[] {
  const id = `${rule.name}:${thing.id}`;
  if (isCovered(silencePatterns(world), id)) return [];
  const row = firingRow(world, id);
  const reason = buildReason(rule.name, row?.severity ?? finding.severity ?? rule.severity, finding, thing);
  return [row === undefined ? reason : { ...reason, alert: id, since: row.since, acknowledged: row.acknowledged !== null }];
}

const separateReasonsMax = 3;

/**
 * The reasons for one rule's alerts; more than a few are merged into one. The worst comes first, so that its remedies are
 * kept. One without a thing of its own comes last.
 */
function summariseAlerts(group: readonly AlertShown[], world: World): readonly Reason[] {
  const sorted = orderByEffect(group).toSorted((a, b) => Number(a.thing === null) - Number(b.thing === null));
  const single = sorted.map((alert): Reason => {
    const {
      id,
      subject: _subject,
      state: _state,
      resolved: _resolved,
      silenced: _silenced,
      flapping: _flapping,
      ...shared
    } = alert;
    return { ...shared, alert: id, acknowledged: alert.acknowledged !== null };
  });
  const [first] = single;
  const isOne = areOneStatement(single);
  if (first === undefined || (single.length <= separateReasonsMax && !isOne)) return single;
  const count = single.reduce((sum, reason) => sum + reason.count, 0);
  const others = someOf(
    sorted
      .slice(1, 1 + separateReasonsMax)
      .map(({ subject, thing }) => (thing ? subjectName(world, thing.noun, subject) : subject)),
    separateReasonsMax,
    count - 1,
  );
  return [
    {
      ...first,
      severity: single.some(({ severity }) => severity === "critical") ? "critical" : "warning",
      summary: isOne ? first.summary : `${first.summary}; likewise ${others} (${counted(count, "alert")})`,
      alert: `${first.rule}:*`,
      count,
      since: Math.min(...sorted.map(({ since }) => since)),
      acknowledged: single.every(({ acknowledged }) => acknowledged),
    },
  ];
}
