/**
 * Replaces /opt/aether below an agent of 0.5.0 or older. Each script runs as root, and gets the node's name first.
 *
 * Invariant: while /opt/aether.old exists, it is the whole old agent, the new one is on trial, and the machine returns to the old one by itself.
 */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";

const lock = embed(import.meta.url, "./old-agent/lock.sh");

export const preamble = embed(import.meta.url, "./old-agent/preamble.sh");

export const inspectScript = embed(import.meta.url, "./old-agent/inspect.sh");

/** Longer than the command waits for the new agent's report, and logs in to confirm it. */
export const returnSeconds = 60;

export const restoreScript = embed(import.meta.url, "./old-agent/restore.sh");

export const stageScript = embed(import.meta.url, "./old-agent/stage.sh");

export const trialScript = fillScript(embed(import.meta.url, "./old-agent/trial.sh"), {
  way_back: lock + restoreScript,
  return_seconds: returnSeconds,
});

export const confirmScript = embed(import.meta.url, "./old-agent/confirm.sh");
