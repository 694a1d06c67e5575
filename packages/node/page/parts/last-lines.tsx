/** How the log of a failed instance ended. The members have these lines, so they also show in the past, and when the node is gone. */
import type { LastLinesShown } from "@aether/core/internal/workloads/placement/failure";
import { href } from "../data/navigation.ts";
import { isPast } from "../data/state.ts";
import { Card } from "./basics.tsx";

export function LastLines({ of }: { readonly of: LastLinesShown | undefined }) {
  if (of === undefined) return null;
  const title = `Last lines of ${of.fullName ?? of.instance}`;
  return (
    <Card title={title} tools={<LogLink workload={of.workload} placement={of.placement} />}>
      <pre class="output last-lines" role="log" aria-live="off" aria-label={title} tabIndex={0}>
        {of.lines.join("\n")}
      </pre>
    </Card>
  );
}

/** The link names the placement, because after a rollback the workload's own log may be that of the earlier release. */
export function LogLink({ workload, placement }: { readonly workload: string; readonly placement: string | undefined }) {
  if (isPast() || placement === undefined) return null;
  return <a href={href({ view: "logs", id: `workload/${workload}`, query: { instance: placement } })}>Its whole log</a>;
}
