/** From a change of an agent's label until the agent acts on a view that has it. */
import { LabelAgent } from "@aether/core/internal/cluster/agent/commands";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { pause } from "../stage.ts";
import type { ViewTimes } from "./figures.ts";
import type { Fleet } from "./fleet.ts";
import { latency } from "./meters.ts";

interface Change {
  readonly sequence: number;
  readonly submitted: number;
  acknowledged: number;
  viewed: number;
}

/** Below what one client takes. */
const unansweredMax = 4_000;

/** Submits at a fixed pace, whatever the answers do; a change that waits for room counts as submitted. Use each pace once: it names the label. */
export async function viewTimes(fleet: Fleet, perSecond: number, ms: number): Promise<ViewTimes> {
  const label = `pace-${perSecond}`;
  const changes: Change[] = [];
  const refusals: Error[] = [];
  const targets = fleet.hosts.map((host) => {
    const awaited: Change[] = [];
    // One view may bring several changes.
    host.onLabels = (labels) => {
      while ((awaited[0]?.sequence ?? Infinity) <= Number(labels[label])) awaited.shift()!.viewed = performance.now();
    };
    return { name: host.name, awaited };
  });
  const answers: Promise<unknown>[] = [];
  const began = performance.now();
  for (let sequence = 0; sequence < (perSecond * ms) / 1_000; sequence++) {
    const earlyMs = began + (1_000 * sequence) / perSecond - performance.now();
    if (earlyMs > 0) await pause(earlyMs);
    const { name, awaited } = targets[Math.floor(Math.random() * targets.length)]!;
    const change = { sequence, submitted: performance.now(), acknowledged: 0, viewed: 0 };
    changes.push(change);
    awaited.push(change);
    const submit = (): Promise<void> => fleet.submit(LabelAgent.of(name, { labels: { [label]: String(sequence) } }));
    answers[sequence] = (answers[sequence - unansweredMax]?.then(submit) ?? submit()).then(
      () => (change.acknowledged = performance.now()),
      (error: Error) => refusals.push(error),
    );
  }
  const tookMs = Math.max(ms, performance.now() - began);
  const isDone = ({ acknowledged, viewed }: Change): boolean => acknowledged > 0 && viewed > 0;
  await eventually("every change is in its view", 60_000, () => refusals.length > 0 || changes.every(isDone) || undefined);
  if (refusals[0] !== undefined) throw refusals[0];
  return {
    changes: changes.length,
    perSecond: (1_000 * changes.length) / tookMs,
    fromSubmission: latency(changes.map(({ submitted, viewed }) => viewed - submitted)),
    fromAcknowledgement: latency(changes.map(({ acknowledged, viewed }) => Math.max(0, viewed - acknowledged))),
  };
}
