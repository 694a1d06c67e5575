/** The rules of agent tokens. */
import { tokenIdOf } from "../agent-protocol/token.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { actorRefusal } from "../cluster/access.ts";
import { CreateAgentToken, ForgetAgentToken, RevokeAgentToken } from "./commands.ts";
import { AgentTokenCreated, AgentTokenForgotten, AgentTokenRevoked } from "./events.ts";
import { changedProfile, defaultProfile } from "../../kernel/labels.ts";
import { tokenKeptMs, tokens, tokenState, type TokenRow } from "./state.ts";

const tokensMax = 100_000;
const another = "ask an operator for a new one: aether agent token create";

export const tokenRules = [
  CreateAgentToken.decidedBy((world, command, context) => {
    const refused = actorRefusal(world, context);
    if (refused !== null) return refused;
    const { id, hash, name = null, ttlMs = 3_600_000, uses = 1 } = command;
    if (id !== tokenIdOf(hash))
      return reject("invalid", `${id} is not the id of this token`, "the id is the first 12 digits of the hash");
    const row = world.get(tokens, id)?.row;
    if (row?.hash === hash) return { events: [], answer: { id, expires: row.expires } };
    if (row !== undefined) return reject("conflict", `another token has the id ${id}`, "draw another secret");
    if (world.count(tokens) >= tokensMax)
      return reject(
        "too_many",
        `${tokensMax} tokens are on record, each until 30 days after it expired`,
        "share one token: --uses N",
      );
    const expires = context.at + ttlMs;
    const profile = changedProfile(defaultProfile, command);
    return { events: [AgentTokenCreated.of(id, { hash, name, profile, uses, expires })], answer: { id, expires } };
  }),
  RevokeAgentToken.decidedBy((world, { id }) => {
    const row = world.get(tokens, id)?.row;
    if (row === undefined) return reject("not_found", `there is no token ${id}`, "aether agent token list shows those there are");
    return { events: row.revoked ? [] : [AgentTokenRevoked.of(id, {})] };
  }),
  ForgetAgentToken.decidedBy((world, { id }, { at }) => {
    const row = world.get(tokens, id)?.row;
    return { events: row !== undefined && at >= row.expires + tokenKeptMs ? [AgentTokenForgotten.of(id, {})] : [] };
  }),
];

/** The token of this hash if it can be used now, or why not. */
export function usableToken(world: World, hash: string, now: number): TokenRow | Rejection {
  const id = tokenIdOf(hash);
  const row = world.get(tokens, id)?.row;
  if (row?.hash !== hash)
    return reject("unauthenticated", "the token is unknown to this cluster", `check it for typing errors, or ${another}`);
  const state = tokenState(row, now);
  if (state === "valid") return row;
  const why = {
    revoked: "was revoked",
    expired: "has expired",
    used: `is already used: it allowed ${row.uses === 1 ? "one join" : `${row.uses} joins`}`,
  };
  return reject("unauthenticated", `token ${id} ${why[state]}`, another);
}
