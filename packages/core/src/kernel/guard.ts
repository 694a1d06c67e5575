/** Runs guards behind rules (docs/internals/controllers.md). ../guards.ts has the list. */
import type { Command, CommandType, Decide, DecideContext, DecideInSteps, Decision, Rejection } from "./command.ts";
import type { Noun } from "./noun.ts";
import type { Registry } from "./registry.ts";
import type { World } from "./world.ts";

/** A command that its rule and all earlier guards have accepted. `world` is the state before its events. */
export interface Proposal {
  readonly world: World;
  readonly command: Command;
  readonly context: DecideContext;
  readonly decision: Exclude<Decision, Rejection>;
  readonly registry: Registry;
}

export interface Guard {
  /** Returns the proposal's decision, an amended one, or a refusal. */
  readonly check: (proposal: Proposal) => Decision;
  readonly covers: (rule: CommandType) => boolean;
  /** Is asked before the rule, whose own refusals could tell the caller of things that are hidden from them. */
  readonly admit?: (request: Omit<Proposal, "decision">) => Rejection | null;
  /** The guard is not asked about the single steps of a plan. */
  readonly skipsPlanSteps?: true;
  /** Gives the true cause where the rule has refused for a misleading one. */
  readonly explain?: (world: World, command: Command, refusal: Rejection) => Rejection;
}

/** `registry` is a function, because the result is one of its nouns. */
export const withGuards = (guards: readonly Guard[], registry: () => Registry, noun: Noun): Noun => ({
  ...noun,
  commands: noun.commands.map((rule) => ({
    ...rule,
    decide: guardRule(guards, registry, rule),
    decideInSteps: guardSteps(guards, registry, rule),
  })),
});

export function guardRule(guards: readonly Guard[], registry: () => Registry, rule: CommandType): Decide<Command> {
  const covering = guards.filter((guard) => guard.covers(rule));
  return (world, command, context) => {
    const request = { world, command, context, registry: registry() };
    return admitRequest(covering, request) ?? checkDecision(covering, request, rule.decide(world, command, context));
  };
}

function guardSteps(guards: readonly Guard[], registry: () => Registry, rule: CommandType): DecideInSteps<Command> | undefined {
  const { decideInSteps } = rule;
  if (decideInSteps === undefined) return undefined;
  const covering = guards.filter((guard) => guard.covers(rule));
  return function* (world, command, context) {
    const request = { world, command, context, registry: registry() };
    return admitRequest(covering, request) ?? checkDecision(covering, request, yield* decideInSteps(world, command, context));
  };
}

function admitRequest(guards: readonly Guard[], request: Omit<Proposal, "decision">): Rejection | null {
  for (const { admit } of guards) {
    const refusal = admit?.(request) ?? null;
    if (refusal !== null) return refusal;
  }
  return null;
}

function checkDecision(guards: readonly Guard[], request: Omit<Proposal, "decision">, ofRule: Decision): Decision {
  const { world, command, context, registry } = request;
  let decision = ofRule;
  if ("rejected" in decision) return explainRefusal(guards, world, command, decision);
  for (const guard of guards) {
    if (guard.skipsPlanSteps === true && context.isPlanStep === true) continue;
    decision = guard.check({ world, command, context, decision, registry });
    if ("rejected" in decision) return decision;
  }
  return decision;
}

const explainRefusal = (guards: readonly Guard[], world: World, command: Command, ofRule: Rejection): Rejection =>
  guards.reduce((refusal, { explain }) => explain?.(world, command, refusal) ?? refusal, ofRule);
