/** `aether health`: a member's verdict, or what can be seen from here when no member gives one. */
import { members as memberTable } from "@aether/core/internal/cluster/member/state";
import type { Reason, Verdict } from "@aether/core/internal/monitoring/health/shapes";
import { noQuorumReason, buildReason, serversFirst, withStatus } from "@aether/core/internal/monitoring/health/wording";
import { downFinding } from "@aether/core/internal/cluster/member/down-finding";
import { locatePages } from "../../base/bundle/manual-pages.ts";
import { clientOf } from "../../base/context/api.ts";
import { connectContext, resolveContext, type Connection } from "../../base/context/connection.ts";
import { isOutOfDate, outOfDateHint } from "../../base/context/https-api.ts";
import { staleNote } from "../../base/context/stale-reads.ts";
import { ownTenant, mayBeScoped } from "../../base/pki/person.ts";
import { viewCluster, type ClusterView } from "../../base/members/members.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { type Shell, type Paint } from "../../base/terminal/shell.ts";
import { paintSeverity, remediesOf } from "./alerts.ts";
import { withWorstCase } from "../rehearsal/worst-case.ts";
import { mayBeOnHosts, viewWithMachines, type MachinesView, type QuorumAdvice } from "../../base/members/lost-quorum.ts";
import { groupByOrigin } from "@aether/core/internal/monitoring/finding/order";
import { waitFor } from "../../base/terminal/wait.ts";

/** Members take about this long to notice one that has just died. */
const noticeMs = 5_000;
const outageRules = new Set(["service-down", "route-failing"]);

export const run: Run = async (call, shell) => {
  const context = await resolveContext(call, shell);
  const tenant = await ownTenant(context);
  // Every member would refuse, which looks like a lost quorum.
  if (tenant !== undefined)
    throw new Failure(
      exit.rejected,
      `the people of tenant ${tenant} may not see the cluster's health`,
      "see: aether workload list",
    );
  const connection = await connectContext(context);
  if (await mayBeScoped(context)) {
    // The overview has the verdict on the caller's own applications.
    const { verdict: own } = await clientOf(connection.api)
      .overview.get()
      .finally(() => connection.close());
    printResult(call, shell, own, render(own, shell.paint));
    return chooseExit(call, own);
  }
  const { view, advice, memberVerdict } = await fetchHealth(connection, shell).finally(() => connection.close());
  const facts = memberVerdict ?? seenFromHere(view);
  const verdict = withStatus({ ...facts, reasons: [...withAdvice(facts.reasons, advice), ...ownReasons(view)] });
  const isStale = memberVerdict !== null && !memberVerdict.quorum.holds;
  printResult(call, shell, { ...verdict, ...(isStale && { stale: true }) }, render(verdict, shell.paint));
  if (isStale) shell.err(staleNote);
  for (const note of chooseNotes(verdict)) shell.err(`note: ${printable(note)}\n`);
  return chooseExit(call, verdict);
};

/** In an outage, routine notes would bury what matters. */
export function chooseNotes({ reasons, notes = [] }: Pick<Verdict, "reasons" | "notes">): readonly string[] {
  const isOutage = reasons.some(({ severity, rule }) => severity === "critical" || outageRules.has(rule));
  return isOutage && notes.length > 1 ? [] : notes.map((note) => locatePages(note));
}

function chooseExit(call: Invocation, verdict: Verdict): number {
  if (verdict.status === "down") return exit.notReady;
  const isToleratedWarning = verdict.status === "warning" && call.text("fail-on") === "critical";
  return verdict.status === "healthy" || isToleratedWarning ? exit.done : exit.failed;
}

/** Asks again, for up to `noticeMs`, while the member's verdict disagrees with what this computer sees of the members. */
async function fetchHealth(
  connection: Connection,
  shell: Shell,
): Promise<MachinesView & { readonly memberVerdict: Verdict | null }> {
  const found = await waitFor({ what: "the members see what this computer sees", withinMs: noticeMs, everyMs: 250 }, async () => {
    const { view, advice } = await viewWithMachines(await viewCluster(connection, shell.home), connection, shell);
    const seen = { view, advice, memberVerdict: await askVerdict(connection, view) };
    const isAgreed = seen.memberVerdict === null || agrees(seen.memberVerdict, view);
    return isAgreed ? { ready: seen } : { waiting: "a member has just left or returned", orElse: seen };
  });
  return { ...found, memberVerdict: found.memberVerdict && (await withWorstCase(connection, found.memberVerdict)) };
}

/** Without a quorum no member knows which machines are deleted, and what it advises for single members cannot be done. */
function withAdvice(reasons: readonly Reason[], advice: QuorumAdvice | null): readonly Reason[] {
  if (advice === null) return reasons;
  const { next, remedies = [] } = buildReason("no-quorum", "critical", advice);
  return reasons.map((reason) => {
    if (reason.rule === "no-quorum") return { ...reason, summary: `${reason.summary}; ${advice.summary}`, next, remedies };
    return reason.rule === "member-down" && advice.isLost ? { ...reason, next, remedies } : reason;
  });
}

function agrees({ quorum, leader }: Verdict, view: ClusterView): boolean {
  const answeringAreInContact = view.members.every(
    ({ answers, contact }) => !answers || (contact !== "suspected" && contact !== "lost"),
  );
  if (quorum.answering !== view.quorum.answering) return false;
  if (view.quorum.answering < view.quorum.needed) return !quorum.holds;
  return leader !== null && leader === view.leader && answeringAreInContact;
}

/** Asks the leader for its health verdict, or else the other members, the most up-to-date first. Null if none gives one. */
async function askVerdict(connection: Connection, { members, leader }: ClusterView): Promise<Verdict | null> {
  const ranked = members
    .filter(({ answers }) => answers)
    .toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader) || (b.applied ?? 0) - (a.applied ?? 0));
  for (const { address } of ranked) {
    try {
      return await clientOf(connection.member(address ?? "")).verdict.get({ timeoutMs: 2_000 });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
    }
  }
  return null;
}

/** The verdict when no member gives one, made from which members answer this computer. */
function seenFromHere({ name, index, leader, quorum, members, otherCluster }: ClusterView): Omit<Verdict, "status" | "headline"> {
  // "nowhere": it does not answer, and is not one that only the leader can reach. One without an address has not joined yet.
  const down = members.filter(({ reach, address }) => reach === "nowhere" && address !== null);
  const isOnHosts = mayBeOnHosts({ members });
  const other = {
    summary: "another cluster answers there, as after a recovery",
    next: { when: "with a new access file from an operator", command: "aether context import FILE" },
  };
  const nobody = {
    summary: "no member answers from here",
    next: { when: isOnHosts ? serversFirst("the members") : "if the network is not at fault", command: "aether cluster start" },
    alternatives: [{ when: "if every member is lost, with the recovery file", command: "aether cluster rebuild FILE" }],
    needsPerson: true,
  };
  const reasons = members.some(({ answers }) => answers)
    ? [
        ...(quorum.holds ? [] : [noQuorumReason(quorum, isOnHosts)]),
        ...down.map((member) => {
          const provider = member.machine?.provider ?? (member.host === undefined ? "local" : "hosts");
          return buildReason("member-down", "warning", downFinding(member.name, provider as "local", quorum.holds), {
            noun: memberTable.name,
            id: member.name,
          });
        }),
      ]
    : [buildReason("no-quorum", "critical", otherCluster === true ? other : nobody)];
  return { index, cluster: name, member: null, leader, quorum, reasons, alerts: { critical: 0, warning: 0, silenced: 0 } };
}

/** Problems that only show when all members are asked: states that differ, and certificates that are not valid now. */
function ownReasons({ digests, members }: ClusterView): readonly Reason[] {
  const invalid = members.filter(({ silence }) => isOutOfDate(silence ?? "")).map(({ name }) => name);
  const next = { when: "to see more", command: "aether cluster status" };
  return [
    ...(digests.equal === false
      ? [
          buildReason("states-differ", "critical", {
            summary: `the members' states differ at index ${digests.index}`,
            next,
            effect: "data",
            needsPerson: true,
          }),
        ]
      : []),
    ...(invalid.length === 0
      ? []
      : [
          buildReason("certificate-invalid", "critical", {
            summary: `a certificate is not valid now at ${invalid.join(", ")}: ${outOfDateHint}`,
            next,
          }),
        ]),
  ];
}

function render({ cluster, status, headline, reasons }: Verdict, paint: Paint): string {
  const words = {
    healthy: paint("green", "is healthy"),
    warning: paint("yellow", "needs attention"),
    critical: paint("red", "is in trouble"),
    down: paint("red", "is DOWN"),
  };
  const lines = groupByOrigin(reasons).flatMap((group) => formatGroup(group, paint));
  return [`cluster ${cluster} ${words[status]}: ${printable(headline)}`, ...(lines.length === 0 ? [] : ["", ...lines])].join(
    "\n",
  );
}

/** The first reason speaks for all that have its cause. Another adds a remedy only if it waits for a person. */
function formatGroup(group: readonly Reason[], paint: Paint): readonly string[] {
  const printed = new Set<string>();
  return group.flatMap((reason, place) => {
    const { severity, summary, needsPerson, acknowledged } = reason;
    const marks = [needsPerson ? "waits for a person" : [], acknowledged ? "acknowledged" : []].flat();
    const title = `${paintSeverity(severity, paint)}: ${printable(summary)}${marks.length === 0 ? "" : ` [${marks.join(", ")}]`}`;
    const remedies = place === 0 || needsPerson ? remediesOf(reason).filter(({ command }) => !printed.has(command)) : [];
    for (const { command } of remedies) printed.add(command);
    const steps = remedies.flatMap(({ when, command, cost }) => [
      `  ${printable(when)}: ${paint("bold", printable(command))}`,
      ...(cost === undefined ? [] : [`    it costs ${printable(cost.text)}`]),
    ]);
    return place === 0 ? [title, ...steps] : [`  also ${title}`, ...steps.map((step) => `  ${step}`)];
  });
}
