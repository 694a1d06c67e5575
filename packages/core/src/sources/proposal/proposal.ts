import type { Condition } from "../../kernel/condition.ts";
import { dueIds, type Controller } from "../../kernel/controller.ts";
import { defineNoun, type Noun } from "../../kernel/noun.ts";
import type { Registry } from "../../kernel/registry.ts";
import { objectText } from "../object/object.ts";
import { ExpireProposal } from "./commands.ts";
import { proposalRules } from "./decide.ts";
import { proposalEvents } from "./events.ts";
import { isStale } from "./review.ts";
import { proposalRoutes } from "./routes.ts";
import { evolveProposal, proposals, type ProposalRow } from "./state.ts";

/** A plan takes about as long as so many checks of one row. */
const planCost = 50;

const waiting = (registry: () => Registry): Condition<ProposalRow> => ({
  name: "proposal-waiting",
  about: "a proposal waits for approval",
  severity: "warning",
  forMs: 0,
  // It becomes stale by a change of other rows than its own.
  recheckMs: 10_000,
  cost: (world, id) => (world.get(proposals, id)?.row.state === "open" ? planCost : 1),
  check(row, id, world, now) {
    const [first, ...others] = row.changes;
    if (row.state !== "open" || first === undefined) return null;
    const objects = objectText(first) + (others.length > 0 ? ` and ${others.length} more` : "");
    // The author's reason is left out, because a notification speaks with the cluster's voice.
    const subject = `proposal ${id} of ${row.author} for ${objects}`;
    if (isStale(registry(), world, id, row, now))
      return {
        summary: `${subject} is stale, and can no longer be approved`,
        next: { when: "to end it, and let its author propose again", command: `aether proposal reject ${id}` },
        needsPerson: true,
      };
    return {
      summary: `${subject} waits for approval`,
      next: { when: "to see its plan, and approve it", command: `aether proposal approve ${id}` },
      needsPerson: true,
    };
  },
});

const controller: Controller = {
  name: "proposal-expiry",
  reconcile: (_world, wakeup) => dueIds(wakeup, proposals.name).map((id) => ExpireProposal.of(id, {})),
};

/** `registry` is a function, because this noun is one of its nouns. Backups leave proposals out, so that no restore reopens one. */
export const proposalNoun = (registry: () => Registry): Noun =>
  defineNoun({
    ...proposals,
    events: proposalEvents,
    commands: proposalRules(registry),
    evolve: evolveProposal,
    routes: [proposalRoutes],
    conditions: [waiting(registry)],
    controller,
  });
