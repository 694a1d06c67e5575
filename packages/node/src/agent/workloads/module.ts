/** What members may ask an agent about workloads. */
import { bidTopic, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { logSourcesTopic, type LogSelector } from "@aether/core/internal/workloads/logs/search";
import {
  usageSeriesTopic,
  usageTopic,
  usageTotalsTopic,
  type UsageSeriesQuestion,
} from "@aether/core/internal/workloads/placement/usage-topic";
import type { AgentModule } from "../module-contract.ts";

export const workloadsModule: AgentModule = ({ work, streams, dialStream }) => ({
  topics: [
    ["stream", (body) => streams.answer(body, dialStream)],
    [logSourcesTopic, (body) => work.logs.has(body as LogSelector)],
    [usageTopic, (body) => work.usageOf(body as string[] | null)],
    [usageTotalsTopic, () => work.meter.totalsOf(work.listTasks())],
    [usageSeriesTopic, (body) => work.meter.seriesOf(body as UsageSeriesQuestion)],
    [bidTopic, (body, withinMs) => work.bid(body as Announcement, withinMs)],
  ],
});
