/**
 * The noun `roster` (docs/internals/workloads.md). The scheduler keeps it. No backup holds it: a lost roster is made again from the
 * volumes.
 */
import { defineNoun } from "../../kernel/noun.ts";
import { rosterEvents } from "./events.ts";
import { evolveRoster, rosters } from "./state.ts";
import { rostersInView } from "./view-key.ts";

export const roster = defineNoun({
  ...rosters,
  events: rosterEvents,
  commands: [],
  evolve: evolveRoster,
  view: {
    key: rostersInView,
    to: "all",
    broadcast: true,
    render: (row) => row,
  },
});
