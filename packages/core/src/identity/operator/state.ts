/** A person or program with a certificate of role operator or viewer. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { OperatorEvent } from "./events.ts";
import type { PersonRole } from "../../kernel/person.ts";
import { pickRights, type Rights } from "../../kernel/access-rights.ts";

export interface OperatorRow extends Rights {
  readonly role: PersonRole;
  /** Counts the times that this name was added; 0 for a certificate of bootstrap. */
  readonly issue: number;
  /** When the newest certificate ends, Unix milliseconds. */
  readonly until: number;
  readonly renews: boolean;
  /** Null for a certificate of bootstrap. */
  readonly addedBy: string | null;
  readonly revoked: { readonly by: string; readonly at: number; readonly reason: string } | null;
  /** Absent until the person is promoted or demoted: see `isAdmin`. Adding the name again clears it. */
  readonly admin?: boolean;
  /** It counts as neither of the two people who approve an operation. Adding the name again clears it. */
  readonly program?: true;
}

/** Revoked names count too, because their rows must stay for their certificates to be refused. */
export const operatorsMax = 2_000;

export const operators: Table<OperatorRow> = { name: "operator", indexes: { tenant: (_row, id) => id.split("@").slice(1) } };

export function evolveOperator(row: OperatorRow | undefined, event: OperatorEvent, { actor, at }: EventContext): OperatorRow {
  switch (event.type) {
    case "OperatorAdded": {
      const { role, issue, until, renews } = event;
      return { role, issue, until, renews, addedBy: actor.name, revoked: null };
    }
    case "CertificateRecorded": {
      const { role, issue, until } = event;
      const { addedBy = null, admin, program } = row?.issue === issue ? row : {};
      return {
        role,
        issue,
        until,
        renews: true,
        addedBy,
        revoked: null,
        ...(admin !== undefined && { admin }),
        ...(program && { program }),
        ...(row?.issue === issue && pickRights(row)),
      };
    }
    case "OperatorPromoted":
    case "OperatorDemoted":
      if (row === undefined) throw new Error(`operator ${event.id} does not exist`);
      return { ...row, admin: event.type === "OperatorPromoted" };
    case "OperatorMarkedAsProgram":
      if (row === undefined) throw new Error(`operator ${event.id} does not exist`);
      return { ...row, program: true };
    case "OperatorRightsSet":
      if (row === undefined) throw new Error(`operator ${event.id} does not exist`);
      return { ...row, ...pickRights(event) };
    case "OperatorRevoked":
      if (row === undefined) throw new Error(`operator ${event.id} does not exist`);
      return { ...row, revoked: { by: actor.name, at, reason: event.reason } };
    default:
      throw foreignEvent("operator", event);
  }
}
