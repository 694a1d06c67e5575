/** The parts of a verdict that the CLI also needs when no member gives one. It loads no schemas. */
import type { Finding, Severity } from "../../kernel/condition.ts";
import type { Reason, Verdict } from "./shapes.ts";

export const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`;

export const buildReason = (rule: string, severity: Severity, finding: Finding, thing: Reason["thing"] = null): Reason => ({
  rule,
  severity,
  summary: finding.summary,
  next: { when: finding.next.when, command: finding.next.command },
  needsPerson: finding.needsPerson ?? false,
  action: finding.action ?? finding.next.action ?? null,
  thing,
  alert: null,
  count: 1,
  since: null,
  acknowledged: false,
});

export function noQuorumReason({ voters, needed, answering }: Verdict["quorum"]): Reason {
  if (answering >= needed)
    return buildReason("no-quorum", "critical", {
      summary: "no member leads; an election takes some seconds",
      next: { when: "if it stays so", command: "aether node logs" },
    });
  return buildReason("no-quorum", "critical", {
    summary: `no quorum: ${answering} of ${counted(voters, "voter")} answer, ${needed} needed; nothing is changed, evaluated or sent`,
    next: {
      when: "if the members' disks are lost, see `aether cluster recover`; otherwise",
      command: "aether cluster start",
    },
    needsPerson: true,
  });
}

const rank = ({ rule, severity, needsPerson }: Reason): number =>
  ["no-quorum", "member-down"].includes(rule) ? 0 : (severity === "critical" ? 1 : 3) + (needsPerson ? 0 : 1);

/** Sorts the reasons, and adds the status and the headline that follow from them. */
export function withStatus(facts: Omit<Verdict, "status" | "headline">): Verdict {
  const { quorum, leader, alerts } = facts;
  const reasons = facts.reasons.toSorted((a, b) => rank(a) - rank(b));
  const [first] = reasons;
  if (first === undefined) {
    const silenced = alerts.silenced === 0 ? "" : `; ${counted(alerts.silenced, "alert")} silenced`;
    const headline = `${quorum.answering} of ${quorum.voters} voters answer${leader === null ? "" : `, ${leader} leads`}${silenced}`;
    return { ...facts, status: "healthy", headline };
  }
  const worst = reasons.some(({ severity }) => severity === "critical") ? "critical" : "warning";
  const more = reasons.length === 1 ? "" : ` (and ${reasons.length - 1} more)`;
  return { ...facts, status: quorum.holds ? worst : "down", headline: `${first.summary.replace(/; .*/s, "")}${more}`, reasons };
}
