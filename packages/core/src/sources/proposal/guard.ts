/** The open proposals of a trust rule's jobs end with those jobs' access. */
import { TrustRuleRemoved, TrustRuleSet, TrustRuleSuspended } from "../../identity/pipeline/events.ts";
import { trustRules } from "../../identity/pipeline/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Proposal } from "../../kernel/guard.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { ProposalRejected } from "./events.ts";
import { proposals } from "./state.ts";

export function guardJobProposals({ world, decision }: Proposal): Decision {
  const rules = decision.events.filter((event) => endsAccess(world, event)).map(({ id }) => id);
  if (rules.length === 0) return decision;
  const rejected = [...world.all(proposals)]
    .filter(({ row }) => row.state === "open" && rules.includes(row.trustRule ?? ""))
    .toSorted((a, b) => byText(a.id, b.id))
    .map(({ id, row }) =>
      ProposalRejected.of(id, { reason: `the trust rule ${row.trustRule} was changed, suspended or removed` }),
    );
  return { ...decision, events: [...decision.events, ...rejected] };
}

function endsAccess(world: World, event: DomainEvent): boolean {
  if (event.type === TrustRuleSet.type) return !isSameJson(world.get(trustRules, event.id)?.row.rule, event["rule"]);
  return event.type === TrustRuleSuspended.type || event.type === TrustRuleRemoved.type;
}
