/** The logins of one account at the provider. The id is the start of a hash of issuer and subject. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import { loginIdOf } from "../../kernel/person.ts";
import type { Table, World } from "../../kernel/world.ts";
import { sessionsMax, type LoginEvent, type PipelineJob } from "./events.ts";
import type { Grant } from "./provider.ts";
import { pickRights } from "../../kernel/access-rights.ts";

/** One certificate, with the grant that it came from. */
export interface Session extends Grant {
  readonly name: string;
  readonly issue: number;
  readonly since: number;
  readonly until: number;
  readonly from: string;
}

export interface LoginRow {
  readonly subject: string;
  readonly account: string;
  /** Grows with each login. */
  readonly issue: number;
  /** When the last of all its certificates expires, ended ones included. */
  readonly until: number;
  /** Oldest first. An ended one is removed at once, an expired one with the next login. */
  readonly sessions: readonly Session[];
  /** The row is that of one CI job, and of no person. */
  readonly pipeline?: PipelineJob & { readonly rule: string };
}

/**
 * How long a row is kept after its last certificate has expired. `issue` restarts with a new row, so the row must outlast every
 * certificate, even by a clock that is behind.
 */
export const loginKeptMs = 86_400_000;

/** The key under which the index lists the jobs of all rules. */
export const anyTrustRule = "*";

export const logins: Table<LoginRow, "trustRule"> = {
  name: "login",
  due: (row) => row.until + loginKeptMs,
  indexes: { trustRule: ({ pipeline }) => (pipeline === undefined ? [] : [pipeline.rule, anyTrustRule]) },
};

/** The rule by which a job has logged in. Undefined for any other name. */
export const trustRuleOf = (world: World, name: string): string | undefined =>
  world.get(logins, loginIdOf(name) ?? "")?.row.pipeline?.rule;

export const isPipeline = (world: World, name: string): boolean => trustRuleOf(world, name) !== undefined;

export function evolveLogin(row: LoginRow | undefined, event: LoginEvent, { at }: EventContext): LoginRow | undefined {
  switch (event.type) {
    case "LoggedIn": {
      const { subject, account, name, role, tenant, group, issue, until, from } = event;
      const session = {
        name,
        role,
        ...(tenant === undefined ? {} : { tenant }),
        ...pickRights(event),
        group,
        issue,
        since: at,
        until,
        from,
      };
      const sessions = [...(row?.sessions ?? []).filter((one) => at < one.until), session].slice(-sessionsMax);
      const job = event.pipeline && { pipeline: { ...event.pipeline, rule: group } };
      return { subject, account, issue, until: Math.max(until, row?.until ?? 0), sessions, ...job };
    }
    case "LoginsEnded":
      if (row === undefined) throw new Error(`login ${event.id} does not exist`);
      return { ...row, sessions: row.sessions.filter(({ issue }) => !event.issues.includes(issue)) };
    case "LoginsForgotten":
      return undefined;
    default:
      throw foreignEvent("login", event);
  }
}
