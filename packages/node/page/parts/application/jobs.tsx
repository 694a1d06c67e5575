/** An application's jobs, each with the runs that its nodes still have. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { JobShown } from "@aether/core/internal/delivery/application/shapes";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { href } from "../../data/navigation.ts";
import { useWorld } from "../../data/use-read.ts";
import { aether } from "../../text/command.ts";
import { Action } from "../action.tsx";
import { Card, Status, ThingLink, Time } from "../basics.tsx";
import { Table } from "../table.tsx";
import { nameInApplication, shownName } from "@aether/core/internal/workloads/names/words";

const runsMax = 4;

export const Jobs = ({ jobs }: { readonly jobs: readonly JobShown[] }) => (
  <Card title="Jobs">
    <Table
      label="Jobs"
      rows={jobs}
      keyOf={({ name }) => name}
      columns={{
        Job: (job) => <ThingLink thing={`workload/${job.name}`}>{nameInApplication(job)}</ThingLink>,
        State: ({ state, overdueSince }) =>
          overdueSince === null ? <Status of={state} /> : <Status of="warning">overdue</Status>,
        When: ({ schedule, before }) =>
          schedule === null ? `before a release of ${before.join(", ")}` : <code>{schedule}</code>,
        "Next run": ({ nextRunAt }) => nextRunAt !== null && <Time at={nextRunAt} />,
        "Last runs": ({ name }) => <Runs key={name} job={name} />,
        Actions: (job) => job.schedule !== null && job.state === "scheduled" && <RunNow job={job} />,
      }}
    />
  </Card>
);

export const RunNow = ({ job: { name: id, fullName: name = id } }: { readonly job: Pick<JobShown, "name" | "fullName"> }) => (
  <Action
    label="Run now"
    command={aether`workload restart ${name}`}
    path={apiPaths.workloads.restart(id)}
    question={`Run ${shownName(id, name)} now?`}
    done={`${shownName(id, name)} is starting.`}
  />
);

const outcomeText = ({ state, exit }: InstanceShown): string =>
  state === "failed" && exit !== null ? `failed (${exit.oom ? "out of memory" : (exit.signal ?? `exit ${exit.code}`)})` : state;

/** Each leads to its output. */
function Runs({ job }: { readonly job: string }) {
  const { value } = useWorld<WorkloadShown>(apiPaths.workloads.get(job), ["workload", "placement"]);
  if (value === undefined) return null;
  const runs = [...value.instances, ...value.earlier].toSorted((a, b) => b.placedAt - a.placedAt).slice(0, runsMax);
  if (runs.length === 0) return <span class="quiet">none yet</span>;
  return (
    <ol>
      {runs.map((run) => (
        <li key={run.placement}>
          <a href={href({ view: "workloads", id: job, query: { instance: run.placement } })}>
            <Status of={run.state}>{outcomeText(run)}</Status>
          </a>{" "}
          <Time at={run.since} />
        </li>
      ))}
    </ol>
  );
}
