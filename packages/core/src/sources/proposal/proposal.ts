import type { Condition } from "../../kernel/condition.ts";
import { dueIds, type Controller } from "../../kernel/controller.ts";
import { defineNoun, type Noun } from "../../kernel/noun.ts";
import type { Registry } from "../../kernel/registry.ts";
import { objectText } from "../object/object.ts";
import { ExpireProposal } from "./commands.ts";
import { proposalRules } from "./decide.ts";
import { proposalEvents } from "./events.ts";
import { proposalRoutes } from "./routes.ts";
import { evolveProposal, proposals, type ProposalRow } from "./state.ts";

const waiting: Condition<ProposalRow> = {
  name: "proposal-waiting",
  about: "a proposal waits for approval",
  severity: "warning",
  forMs: 0,
  check({ state, author, changes: [first, ...others] }, id) {
    if (state !== "open" || first === undefined) return null;
    const objects = objectText(first) + (others.length > 0 ? ` and ${others.length} more` : "");
    // The author's reason is left out, because a notification speaks with the cluster's voice.
    return {
      summary: `proposal ${id} of ${author} for ${objects} waits for approval`,
      next: { when: "to see its plan, and approve it", command: `aether proposal approve ${id}` },
      needsPerson: true,
    };
  },
};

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
    conditions: [waiting],
    controller,
  });
