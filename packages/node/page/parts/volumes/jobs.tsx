/** Snapshots, backups and restores that run or have ended. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { useWorld } from "../../data/use-read.ts";
import { aether } from "../../text/command.ts";
import { withQuery } from "../../text/place.ts";
import { toneOf } from "../../text/tones.ts";
import { activityText, taskText } from "../../text/volumes.ts";
import { Action } from "../action.tsx";
import { Bar, Callout, Card, Status, Time } from "../basics.tsx";
import { Table } from "../table.tsx";

interface Jobs {
  /** Newest first. */
  readonly jobs: readonly JobShown[];
}

/** `owner` is a volume or a workload: a job's id begins with it. */
export function useJobs(isWanted: (job: JobShown) => boolean, owner: string): Jobs["jobs"] {
  const read = useWorld<Jobs>(withQuery(apiPaths.volumeBackups.jobs, { prefix: `${owner}.` }), ["volume-job", "agent"]);
  return (read.value?.jobs ?? []).filter(isWanted).toSorted((a, b) => b.requestedAt - a.requestedAt);
}

/** Those that run, with their progress. A failure that the catalog does not report stays here until the next job. */
export function OpenJobs({ jobs }: Jobs) {
  const [last] = jobs;
  const hasFailed = last?.state === "failed" && !["backup", "verify", "drill"].includes(last.task.kind);
  return (
    <div role="status">
      {hasFailed && <Callout tone="bad" text={`${taskText(last.task)} has failed: ${activityText(last)}`} />}
      {jobs
        .filter(({ endedAt }) => endedAt === null)
        .map((job) => {
          const { id, task, state, progress, cancelling } = job;
          const text = [<b>{taskText(task)}</b>, ` is ${state}`, <span aria-live="off"> {activityText(job)}</span>];
          return (
            <Callout key={id} tone="busy" text={text}>
              {progress?.totalBytes ? <Bar part={(progress.doneBytes ?? 0) / progress.totalBytes} /> : null}
              {!cancelling && state !== "swapping" && (
                <Action
                  label="Cancel"
                  command={aether`volume job cancel ${id}`}
                  path={apiPaths.volumeBackups.cancel(id)}
                  done="The job is being cancelled."
                />
              )}
            </Callout>
          );
        })}
    </div>
  );
}

export function JobHistory({ jobs }: Jobs) {
  const ended = jobs.filter(({ endedAt }) => endedAt !== null);
  return ended.length === 0 ? null : (
    <Card title="Jobs">
      <Table
        label="Jobs that have ended, the newest first"
        rows={ended}
        keyOf={({ id }) => id}
        columns={{
          Job: ({ task, dueAt }) => `${taskText(task)}${dueAt === null ? "" : ", scheduled"}`,
          State: ({ state }) => <Status of={state} tone={toneOf(state)} />,
          Ended: ({ endedAt }) => <Time at={endedAt!} />,
          Node: ({ node }) => node,
          Result: activityText,
        }}
      />
    </Card>
  );
}
