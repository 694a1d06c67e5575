/** The noun `image-token`. It is in no backup, so a restore cannot make a token valid again. */
import { tokenIdOf } from "../../cluster/agent-protocol/token.ts";
import { BeginGeneration } from "../../cluster/generation/commands.ts";
import { currentGeneration, generationId } from "../../cluster/generation/state.ts";
import { reject } from "../../kernel/command.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { CreateImageToken, RevokeImageToken } from "./commands.ts";
import { ImageTokenCreated, imageTokenEvents, ImageTokenRevoked } from "./events.ts";
import { imageTokenRoutes } from "./routes.ts";
import { evolveImageToken, imageTokens } from "./state.ts";

const tokensMax = 100_000;

const rules = [
  CreateImageToken.decidedBy((world, { id, hash, ttlMs = 86_400_000, uses = 10 }, context) => {
    const refused = actorRefusal(world, context);
    const { at } = context;
    if (refused !== null) return refused;
    if (id !== tokenIdOf(hash))
      return reject("invalid", `${id} is not the id of this token`, "the id is the first 12 digits of the hash");
    const row = world.get(imageTokens, id)?.row;
    if (row?.hash === hash) return { events: [], answer: { id, expires: row.expires } };
    if (row !== undefined) return reject("conflict", `another image token has the id ${id}`, "draw another secret");
    if (world.count(imageTokens) >= tokensMax)
      return reject("too_many", `${tokensMax} image tokens are on record`, "use an image that exists");
    return { events: [ImageTokenCreated.of(id, { hash, uses, expires: at + ttlMs })], answer: { id, expires: at + ttlMs } };
  }),
  RevokeImageToken.decidedBy((world, { id }) => {
    const row = world.get(imageTokens, id)?.row;
    if (row === undefined) return reject("not_found", `there is no image token ${id}`, "check the id");
    return { events: row.revoked ? [] : [ImageTokenRevoked.of(id, {})] };
  }),
];

export const imageToken = defineNoun({
  ...imageTokens,
  events: imageTokenEvents,
  commands: rules,
  evolve: evolveImageToken,
  routes: [imageTokenRoutes],
  controller: {
    name: "image-tokens",
    // Members open their port for agents with the first generation.
    reconcile: (world) =>
      world.count(imageTokens) > 0 && currentGeneration(world) === undefined ? [BeginGeneration.of(generationId, {})] : [],
  },
});
