import type { Condition } from "../../kernel/condition.ts";
import type { FeedRow } from "./state.ts";

export const feedFailing: Condition<FeedRow> = {
  name: "feed-failing",
  about: "a feed cannot write the services' addresses",
  severity: "warning",
  forMs: 300_000,
  check: ({ seen }, name) =>
    seen === null || seen.fault === ""
      ? null
      : {
          summary: `feed ${name} fails: ${seen.fault}`,
          next: { when: "to see it", command: "aether service feed list" },
          needsPerson: true,
        },
};
