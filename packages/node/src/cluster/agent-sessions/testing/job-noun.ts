/** A noun for tests that is assigned to agents and has receipts, as a workload would. */
import * as Schema from "effect/Schema";
import { Stamp } from "@aether/core/internal/cluster/agent/events";
import { reject } from "@aether/core/internal/kernel/command";
import { defineCommand, defineEvent } from "@aether/core/internal/kernel/define";
import { defineNoun } from "@aether/core/internal/kernel/noun";
import { isNewer } from "@aether/core/internal/kernel/view";
import { viewKey } from "@aether/core/internal/kernel/view-key";
import type { Table } from "@aether/core/internal/kernel/world";

export interface JobRow {
  /** Empty while it is assigned to nobody. */
  readonly node: string;
  readonly text: string;
  readonly needs: number;
  readonly stamp?: typeof Stamp.Type;
  readonly state?: string;
}

export const jobs: Table<JobRow, "node"> = { name: "job", indexes: { node: (row) => [row.node] } };

const placement = { node: Schema.String, text: Schema.String, needs: Schema.Number };
const receipt = { stamp: Stamp, state: Schema.String };
const JobPlaced = defineEvent({ type: "JobPlaced", v: 1, fields: placement });
const JobReported = defineEvent({ type: "JobReported", v: 1, fields: receipt });
export const PlaceJob = defineCommand({ type: "PlaceJob", roles: ["operator"], id: Schema.String, fields: placement });
const ReportJob = defineCommand({ type: "ReportJob", roles: ["agent"], id: Schema.String, fields: receipt });

export const job = defineNoun({
  ...jobs,
  events: [JobPlaced, JobReported],
  commands: [
    PlaceJob.decidedBy((_world, { id, node, text, needs }) => ({ events: [JobPlaced.of(id, { node, text, needs })] })),
    ReportJob.decidedBy((world, { id, stamp, state }) =>
      isNewer(stamp, world.get(jobs, id)?.row.stamp)
        ? { events: [JobReported.of(id, { stamp, state })] }
        : reject("stale", "there is a newer receipt"),
    ),
  ],
  evolve: (row, event): JobRow | undefined =>
    event.type === "JobPlaced"
      ? { ...row, node: event.node, text: event.text, needs: event.needs }
      : row && { ...row, stamp: event.stamp, state: event.state },
  view: {
    key: viewKey<string>("job"),
    to: { index: "node" },
    needs: (row) => row.needs,
    render: ({ text }) => text,
    receipt: ReportJob.type,
  },
});
