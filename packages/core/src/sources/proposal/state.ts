/** A plan that waits for a person's approval (docs/internals/sources.md). */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import { dayMs } from "../../kernel/person.ts";
import type { Table } from "../../kernel/world.ts";
import type { ApplyRequest } from "../apply/commands.ts";
import type { ProposalEvent, ProposedChange } from "./events.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";

interface Submission {
  readonly author: string;
  readonly issue: number;
  readonly scope?: AccessScope;
  readonly trustRule?: string;
  readonly reason: string;
  readonly createdAt: number;
  readonly expires: number;
  readonly revision: string;
  readonly changes: readonly ProposedChange[];
}

export interface OpenProposal extends Submission {
  readonly state: "open";
  readonly request: ApplyRequest;
}

/** It has no request, which is large. The log keeps that. */
export interface EndedProposal extends Submission {
  readonly state: "approved" | "rejected" | "expired";
  /** `by` is null for one that has expired. */
  readonly ended: { readonly by: string | null; readonly at: number; readonly reason: string };
}

export type ProposalRow = OpenProposal | EndedProposal;

const endedKeptMs = 7 * dayMs;

export const dueTimeOf = (row: ProposalRow): number => (row.state === "open" ? row.expires : row.ended.at + endedKeptMs);

export const proposals: Table<ProposalRow> = { name: "proposal", due: dueTimeOf };

export function evolveProposal(
  row: ProposalRow | undefined,
  event: ProposalEvent,
  { actor, at }: EventContext,
): ProposalRow | undefined {
  const end = (state: EndedProposal["state"], by: string | null, reason = ""): EndedProposal => {
    if (row?.state !== "open") throw new Error(`proposal ${event.id} is not open`);
    const { request: _request, ...submission } = row;
    return { ...submission, state, ended: { by, at, reason } };
  };
  switch (event.type) {
    case "ProposalSubmitted": {
      const { issue, scope, trustRule, reason, expires, revision, changes, request } = event;
      return {
        state: "open",
        author: actor.name,
        issue,
        reason,
        createdAt: at,
        expires,
        revision,
        changes,
        request,
        ...(scope && { scope }),
        ...(trustRule !== undefined && { trustRule }),
      };
    }
    case "ProposalApproved":
      return end("approved", actor.name);
    case "ProposalRejected":
      return end("rejected", actor.name, event.reason);
    case "ProposalExpired":
      return end("expired", null);
    case "ProposalForgotten":
      return undefined;
    default:
      throw foreignEvent("proposal", event);
  }
}
