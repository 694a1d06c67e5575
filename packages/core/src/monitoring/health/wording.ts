/** The parts of a verdict that the CLI also needs when no member gives one. It loads no schemas. */
import { alertId } from "../../kernel/alert-id.ts";
import type { Finding, Severity } from "../../kernel/condition.ts";
import type { Reason, Verdict } from "./shapes.ts";
import { showStatementDetail } from "../alert/show.ts";
import { statementOf } from "../alert/state.ts";
import { groupByOrigin, orderByEffect } from "../finding/order.ts";
import { statementFrom } from "../finding/statement.ts";

export const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`;

/** As when every node reports the one node that none of them reaches. */
export const areOneStatement = (reasons: readonly Reason[]): boolean =>
  reasons.length > 1 &&
  reasons.every(({ origin, summary }) => origin !== undefined && origin === reasons[0]?.origin && summary === reasons[0].summary);

export function buildReason(rule: string, severity: Severity, finding: Finding, thing: Reason["thing"] = null): Reason {
  const statement = statementFrom(finding, severity);
  const detail = showStatementDetail(alertId(rule, thing?.id ?? ""), statement);
  return { rule, ...statementOf(statement), ...detail, thing, alert: null, count: 1, since: null, acknowledged: false };
}

/** The daemon of an own host starts with its server, and `aether cluster start` cannot reach a server that is off. */
export const serversFirst = (members = "the members that do not answer"): string =>
  `first switch on the servers of ${members} and check their network; if they run already`;

export function noQuorumReason({ voters, needed, answering }: Verdict["quorum"], isOnHosts: boolean): Reason {
  if (answering >= needed)
    return buildReason("no-quorum", "critical", {
      summary: "no member leads; an election takes some seconds",
      next: { when: "if it stays so", command: "aether node logs" },
    });
  return buildReason("no-quorum", "critical", {
    summary: `no quorum: ${answering} of ${counted(voters, "voter")} answer, ${needed} needed; nothing is changed, evaluated or sent`,
    next: { when: isOnHosts ? serversFirst() : "to bring the members back", command: "aether cluster start" },
    alternatives: [{ when: "if their disks are lost", command: "aether cluster recover" }],
    needsPerson: true,
  });
}

/** Without a quorum the other reasons may be out of date, and none of their remedies works. */
const rankWithoutQuorum = ({ rule }: Reason): number => ["member-down", "no-quorum"].indexOf(rule);

/** Sorts the reasons, and adds the status and the headline that follow from them. */
export function withStatus(facts: Omit<Verdict, "status" | "headline">): Verdict {
  const { quorum, leader, alerts } = facts;
  const ordered = orderByEffect(facts.reasons);
  const reasons = quorum.holds ? ordered : ordered.toSorted((a, b) => rankWithoutQuorum(b) - rankWithoutQuorum(a));
  const [first] = reasons;
  if (first === undefined) {
    const silenced = alerts.silenced === 0 ? "" : `; ${counted(alerts.silenced, "alert")} silenced`;
    const headline = `${quorum.answering} of ${quorum.voters} voters answer${leader === null ? "" : `, ${leader} leads`}${silenced}`;
    return { ...facts, status: "healthy", headline };
  }
  const worst = reasons.some(({ severity }) => severity === "critical") ? "critical" : "warning";
  const problems = groupByOrigin(reasons).length;
  const more = problems === 1 ? "" : ` (and ${problems - 1} more)`;
  return { ...facts, status: quorum.holds ? worst : "down", headline: `${first.summary.replace(/; .*/s, "")}${more}`, reasons };
}
