/** Ends open proposals: those of a trust rule's jobs with those jobs' access, and those with values in clear with the upgrade. */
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
import { FeatureLevelRaised } from "../../cluster/cluster/events.ts";
import type { DeclaredApplication } from "../../delivery/blueprint/write.ts";
import { levelSupports } from "../../kernel/features.ts";
import { isRecord } from "../../kernel/json.ts";
import { mayHoldClearValues } from "../../workloads/spec/sealed-values.ts";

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

/** A proposal's revision covers its values, so they cannot be sealed. An ended proposal has no request. */
export function guardUnsealedProposals({ world, decision }: Proposal): Decision {
  const isRaised = decision.events.some((event) => event.type === FeatureLevelRaised.type && startsSealing(event));
  if (!isRaised) return decision;
  const reason = "it may hold values of a Compose project in clear, which the upgrade seals; propose it again";
  const rejected = [...world.all(proposals)]
    .filter(({ row }) => row.state === "open" && row.request.objects.some(({ spec }) => hasUnsealedPart(spec)))
    .toSorted((a, b) => byText(a.id, b.id))
    .map(({ id }) => ProposalRejected.of(id, { reason }));
  return { ...decision, events: [...decision.events, ...rejected] };
}

function startsSealing(event: DomainEvent): boolean {
  const { from, level } = event as typeof FeatureLevelRaised.Type;
  return !levelSupports(from, "rewording") && levelSupports(level, "rewording");
}

function hasUnsealedPart(spec: unknown): boolean {
  if (!isRecord(spec) || !Array.isArray(spec["services"])) return false;
  // The plan of the submission has accepted it as an application.
  const { services, jobs = [] } = spec as unknown as DeclaredApplication;
  return [...services.map(({ content }) => content), ...jobs].some((part) => mayHoldClearValues(part.spec));
}
