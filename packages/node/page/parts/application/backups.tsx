/** The backups that hold all volumes of an application. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { findNewestSet } from "@aether/core/internal/storage/backup/newest";
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { useWorld } from "../../data/use-read.ts";
import { aether } from "../../text/command.ts";
import { cut, sizeText } from "../../text/words.ts";
import { Action } from "../action.tsx";
import { Callout, Card, Empty, Time } from "../basics.tsx";
import { Table } from "../table.tsx";
import { rowTools } from "../guards.tsx";
import { holdsText, RestoreApplication } from "./restore.tsx";
import { RestoreWindow } from "./restore-window.tsx";
import { whyLeftOut } from "@aether/core/internal/storage/backup/sets/plan-text";

const nouns = ["volume-backup", "volume-job", "volume", "workload", "database"];
/** No event says that the window has grown. */
const windowAgeMs = 10_000;

/** An application none of whose volumes has a `[backup]` gets no card. */
export function ApplicationBackups({ name }: { readonly name: string }) {
  const { value } = useWorld<SetsShown>(apiPaths.applicationBackups.list(name), nouns, windowAgeMs);
  if (value === undefined || value.volumes.length === 0) return null;
  const { backups, leftOut, restoring, undo, window: spans } = value;
  const newest = findNewestSet(backups.filter(({ obstacle }) => obstacle === null));
  const backUp = (
    <Action
      label="Back up now"
      command={aether`app backup create ${name}`}
      path={apiPaths.applicationBackups.create(name)}
      body={() => ({})}
      done="The backup has begun."
    />
  );
  return (
    <Card title="Backups" tools={[undo !== null && <RestoreApplication name={name} undo />, backUp]}>
      {restoring.length > 0 && <Restoring jobs={restoring} />}
      {leftOut.length > 0 && <Callout tone="warn" text={`Backups lack ${cut(leftOut.join(", "), 200)}, ${whyLeftOut}.`} />}
      {spans !== undefined && <RestoreWindow name={name} spans={spans} backupTimes={backups.map(({ at }) => at)} />}
      <Table
        label="Backups, the newest first"
        rows={backups.toReversed()}
        pageRows={10}
        keyOf={({ id }) => id}
        empty={<Empty>No backup of the whole application is known.</Empty>}
        columns={{
          Backup: ({ id }) => id,
          Made: ({ at }) => <Time at={at} />,
          Volumes: ({ volumes }) => volumes.length,
          Size: ({ bytes }) => bytes !== null && sizeText(bytes),
          Holds: holdsText,
          Actions: ({ id, obstacle }) => rowTools(obstacle === null && <RestoreApplication name={name} backup={id} />),
        }}
      />
      {newest !== undefined && <Empty command={aether`app restore ${name} --backup ${newest.id}`}>In a terminal:</Empty>}
    </Card>
  );
}

function Restoring({ jobs }: { readonly jobs: SetsShown["restoring"] }) {
  if (jobs.some(({ endedAt }) => endedAt === null)) return <Callout tone="busy" text="A restore is under way." />;
  return <Callout tone="bad" text="The instances are stopped, because a restore has failed part-way. Restore again." />;
}
