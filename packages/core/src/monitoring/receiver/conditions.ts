import { post, type Condition } from "../../kernel/condition.ts";
import type { ReceiverRow } from "./state.ts";

export const restoredRule = "receiver-restored";

export const receiverConditions: readonly Condition<ReceiverRow>[] = [
  {
    name: "receiver-failing",
    about: "messages do not reach a receiver",
    severity: "warning",
    forMs: 60_000,
    check: ({ fault, paused }, name) =>
      fault === null || paused !== null
        ? null
        : {
            summary: `receiver ${name} fails: ${fault.text}`,
            next: { when: "fix the cause, then", command: `aether alert receiver test ${name}` },
            needsPerson: true,
            action: post("Send a test", `/v1/receivers/${name}/test`),
          },
  },
  {
    name: restoredRule,
    about: "a receiver has come from a backup, and is paused",
    severity: "warning",
    forMs: 0,
    check: ({ paused }, name) =>
      paused === "restored"
        ? {
            summary: `receiver ${name} has come from a backup, and is told nothing yet`,
            next: { when: "if this cluster is the real one and no copy", command: `aether alert receiver resume ${name}` },
            needsPerson: true,
            action: post("Resume", `/v1/receivers/${name}/resume`),
          }
        : null,
  },
];
