/** The alert condition for a cluster that, after a recovery, still waits for agents to report. */
import { post, type Condition } from "../../kernel/condition.ts";
import { generationId, type GenerationRow } from "./state.ts";

export const agentsUnreported: Condition<GenerationRow> = {
  name: "agents-unreported",
  about: "nothing is placed after a recovery, because agents have not said what runs on them",
  severity: "critical",
  forMs: 120_000,
  effect: "visitors",
  check: ({ settled }, id) =>
    settled || id !== generationId
      ? null
      : {
          summary: "no work is placed or stopped: since the recovery some agents have not reported",
          next: { when: "if they will not come back", command: "aether agent abandon" },
          needsPerson: true,
          action: post("Stop waiting", "/v1/generation/settle"),
        },
};
