/** The backups that hold all volumes of an application, and how its last backup and restore went. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { whyLeftOut } from "@aether/core/internal/storage/backup/sets/plan-text";
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { useWorld } from "../../data/use-read.ts";
import { listJobActs } from "../../text/acts.ts";
import { aether } from "../../text/command.ts";
import { cut } from "../../text/words.ts";
import { Acts } from "../act.tsx";
import { Action } from "../action.tsx";
import { Callout, Card } from "../basics.tsx";
import { PlanLink } from "../edit/tools.tsx";
import { JobActs, useJobs } from "../volumes/jobs.tsx";
import { RestoreApplication } from "./restore.tsx";
import { BackupTimeline } from "./timeline.tsx";

const nouns = ["volume-backup", "volume-job", "volume", "workload", "database"];
/** No event says that the window has moved. */
const windowAgeMs = 10_000;

/** An application without volumes gets no card. */
export function ApplicationBackups({ name, title = "Backups" }: { readonly name: string; readonly title?: string }) {
  const { value: sets } = useWorld<SetsShown>(apiPaths.applicationBackups.list(name), nouns, windowAgeMs);
  const jobs = useJobs({ application: name });
  if (sets === undefined || sets.volumes.length + sets.leftOut.length === 0) return null;
  const { volumes, leftOut, leftOutNames = leftOut, restoring, undo } = sets;
  const hasPolicy = volumes.length > 0;
  const isTorn = restoring.length > 0 && restoring.every(({ endedAt }) => endedAt !== null);
  const backUp = (
    <Action
      label="Back up now"
      command={aether`app backup create ${name}`}
      path={apiPaths.applicationBackups.create(name)}
      follow={`application/${name}`}
    />
  );
  return (
    <Card title={title} tools={hasPolicy && backUp}>
      <Acts of={`application/${name}`}>
        <JobActs jobs={jobs} application={name} undo={undo && { id: undo.id, button: <RestoreApplication name={name} undo /> }} />
      </Acts>
      {isTorn && <Callout tone="bad" text="The instances are stopped, because a restore has failed part-way. Restore again." />}
      {!hasPolicy && (
        <Callout tone="warn" text="Its volumes have no backups. If their disk fails, their data is lost.">
          <SetUpBackups application={name} />
        </Callout>
      )}
      {hasPolicy && leftOut.length > 0 && (
        <Callout tone="warn" text={`Backups lack ${cut(leftOutNames.join(", "), 200)}, ${whyLeftOut}.`} />
      )}
      {hasPolicy && (
        <BackupTimeline name={name} sets={sets} restores={listJobActs(jobs).filter(({ replacesData }) => replacesData)} />
      )}
    </Card>
  );
}

/** Leads to the form of the file in which a volume's backups are asked for. */
export function SetUpBackups({
  application,
  workload,
}: Readonly<Partial<Record<"application" | "workload", string | undefined>>>) {
  const id = application === undefined ? workload && `workload/${workload}` : `application/${application}`;
  return id === undefined ? null : <PlanLink to={{ view: "edit", id }}>Set up backups</PlanLink>;
}
