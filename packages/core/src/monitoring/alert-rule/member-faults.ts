/** What only a member itself knows to be wrong with it. It tells the others with its peer status. It loads no schemas. */
import { post, type Effect, type Finding, type Severity } from "../../kernel/condition.ts";
import { dayText } from "../../kernel/text/day-text.ts";

export interface MemberFacts {
  readonly node: string;
  readonly clockOffMs?: number | null | undefined;
  readonly certificate?: { readonly until: number; readonly fault: string | null } | undefined;
  readonly unreached?: readonly { readonly node: string; readonly address: string }[] | undefined;
  readonly agents?: { readonly fault: string | null } | undefined;
  readonly backupDamage?: { readonly dir: string; readonly why: string } | undefined;
}

/** The summary of each fault that the member has, by the name of its rule. */
export type MemberFaults = Readonly<Record<string, string>>;

export interface ReportedCondition {
  readonly name: string;
  readonly about: string;
  readonly severity: Severity;
  readonly effect?: Effect;
  readonly forMs: number;
  readonly next: (member: string) => Finding["next"];
  readonly describe: (facts: MemberFacts, now: number) => string | false;
}

const endsSoonMs = 30 * 86_400_000;

const logs = (member: string) => ({ when: "to see more", command: `aether node logs ${member}` });

export const reportedConditions: readonly ReportedCondition[] = [
  {
    name: "clock-wrong",
    about: "a member's clock is more than a second off the others'",
    severity: "warning",
    forMs: 60_000,
    next: () => ({ when: "set it, and keep it right with NTP; to see by how much", command: "aether cluster status" }),
    describe: ({ node, clockOffMs }) =>
      (clockOffMs ?? 0) !== 0 && `the clock of member ${node} is ${(clockOffMs ?? 0) > 0 ? "ahead of" : "behind"} the others'`,
  },
  {
    name: "member-certificate-ending",
    about: "a member's certificate ends within 30 days",
    severity: "warning",
    forMs: 60_000,
    next: logs,
    describe: ({ node, certificate }, now) =>
      certificate !== undefined &&
      certificate.until - now < endsSoonMs &&
      `the certificate of member ${node} ends on ${dayText(certificate.until)}${certificate.fault === null ? "" : `: ${certificate.fault}`}`,
  },
  {
    name: "member-unreached",
    about: "a member hears another and cannot connect to it",
    severity: "warning",
    forMs: 60_000,
    next: logs,
    describe: ({ node, unreached: [cut] = [] }) =>
      cut !== undefined && `member ${node} hears ${cut.node}, and cannot connect to it at ${cut.address}`,
  },
  {
    name: "agent-port-closed",
    about: "a member cannot open its port for agents",
    severity: "warning",
    forMs: 60_000,
    next: logs,
    describe: ({ node, agents }) => typeof agents?.fault === "string" && `member ${node} serves no agents: ${agents.fault}`,
  },
  {
    name: "backup-damaged",
    about: "a member's copy of the cluster's backups is damaged",
    severity: "warning",
    effect: "redundancy",
    forMs: 0,
    next: (member) => ({
      when: `rename that folder on the host of ${member}, then`,
      command: "aether backup create",
      action: post("Back up now", "/v1/backups", {}),
    }),
    describe: ({ node, backupDamage: damage }) =>
      damage !== undefined && `the backups of member ${node} in ${damage.dir} are damaged: ${damage.why}`,
  },
];

export function faultsOfMember(facts: MemberFacts, now: number): MemberFaults {
  return Object.fromEntries(
    reportedConditions.flatMap(({ name, describe }) => {
      const summary = describe(facts, now);
      return summary === false ? [] : [[name, summary]];
    }),
  );
}
