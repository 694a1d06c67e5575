/** What members may ask an agent about workloads. */
import { bidTopic, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { usageTopic } from "@aether/core/internal/workloads/scheduler/usage-topic";
import type { NodeWork } from "../node-work.ts";
import type { Topics } from "../ports.ts";
import type { AgentStreams } from "./streams/serve.ts";

export const workloadTopics = (work: NodeWork, streams: AgentStreams, dial: Parameters<AgentStreams["answer"]>[1]): Topics => [
  ["stream", (body) => streams.answer(body, dial)],
  [usageTopic, (body) => work.usageOf(body as string[] | null)],
  [bidTopic, (body, withinMs) => work.bid(body as Announcement, withinMs)],
];
