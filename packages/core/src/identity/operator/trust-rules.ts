/** A trust rule is suspended when it may have been set with a stolen key. It is not removed, so that an operator can read it and resume it. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { LoginsEnded } from "../login/events.ts";
import { logins } from "../login/state.ts";
import { TrustRuleSuspended } from "../pipeline/events.ts";
import { trustRules } from "../pipeline/state.ts";

/** A revocation must fit into one entry. `loginRefusal` refuses the further logins of a suspended rule, and its next change ends them. */
const endedLoginsMax = 2_000;

/** Without `author`, it suspends all rules. */
export function suspendTrustRules(
  world: World,
  { reason, author, at }: { readonly reason: string; readonly author?: string; readonly at: number },
): readonly DomainEvent[] {
  const names = [...world.all(trustRules)]
    .filter(({ row }) => row.suspension === undefined && (author === undefined || row.author === author))
    .map(({ id }) => id)
    .toSorted();
  const ended = names.flatMap((name) => endLogins(world, name, at)).slice(0, endedLoginsMax);
  return [...names.map((name) => TrustRuleSuspended.of(name, { reason })), ...ended];
}

export const endLogins = (world: World, ruleName: string, at: number): readonly DomainEvent[] =>
  world
    .by(logins, "trustRule", ruleName)
    .filter(({ row }) => row.sessions.some(({ until }) => at < until))
    .map(({ id, row }) =>
      LoginsEnded.of(id, { issues: [row.issue], reason: "its trust rule was changed, suspended or removed" }),
    );
