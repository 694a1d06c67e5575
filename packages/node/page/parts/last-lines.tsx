/** How the log of a failed instance ended. The members have these lines, so they also show in the past, and when the node is gone. */
import type { LastLinesShown } from "@aether/core/internal/workloads/placement/failure";
import { href } from "../data/navigation.ts";
import { isPast } from "../data/state.ts";
import { Card } from "./basics.tsx";

export function LastLines({ of }: { readonly of: LastLinesShown | undefined }) {
  if (of === undefined) return null;
  const title = `Last lines of ${of.instance}`;
  return (
    <Card title={title} tools={<WorkloadLogsLink workload={of.workload} />}>
      <pre class="output last-lines" role="log" aria-live="off" aria-label={title} tabIndex={0}>
        {of.lines.join("\n")}
      </pre>
    </Card>
  );
}

export const WorkloadLogsLink = ({ workload }: { readonly workload: string }) =>
  isPast() ? null : <a href={href({ view: "logs", id: `workload/${workload}` })}>Logs of {workload}</a>;
