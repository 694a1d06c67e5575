/** The tokens that a person has made end with their access. Tables and events are given by name, because their folders import this one. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";

/** They must fit one entry, or whoever makes very many could not be revoked. Revoking again ends the next. */
export const revokedTokensMax = 5_000;

export interface RevokedTokens {
  readonly agentTokens: readonly string[];
  readonly imageTokens: readonly string[];
}

export function revokeTokensOf(
  world: World,
  names: readonly string[],
  at: number,
): { readonly events: readonly DomainEvent[]; readonly answer: RevokedTokens } {
  const made = (table: string) =>
    [...new Set(names)].flatMap((name) => world.by<{ readonly expires: number }>(table, "creator", `operator:${name}`));
  const ids = (rows: readonly { readonly id: string }[]) => rows.map(({ id }) => id).toSorted();
  const agentTokens = ids(made("agent-token").filter(({ row }) => at < row.expires)).slice(0, revokedTokensMax);
  // An image reinstalls known machines also after its token has expired.
  const imageTokens = ids(made("image-token")).slice(0, revokedTokensMax - agentTokens.length);
  return {
    events: [
      ...agentTokens.map((id) => ({ type: "AgentTokenRevoked", v: 1, id })),
      ...imageTokens.map((id) => ({ type: "ImageTokenRevoked", v: 1, id })),
    ],
    answer: { agentTokens, imageTokens },
  };
}
