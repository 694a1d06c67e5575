/** What a volume could be brought back from: its snapshots, its backups and its replicas. */
import { consistencyText } from "@aether/core/internal/storage/backup/consistency-text";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { shownBackupId } from "@aether/core/internal/storage/backup/newest";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";
import { call } from "../../data/api.ts";
import { usePlan } from "../../data/use-read.ts";
import { aether } from "../../text/command.ts";
import { durationText, sentenceCase, sizeText } from "../../text/words.ts";
import { Action } from "../action.tsx";
import { Callout, Card, Command, Empty, Facts, Status, Time } from "../basics.tsx";
import { rowTools, TypedName } from "../guards.tsx";
import { Table } from "../table.tsx";
import { jobOf, nameOf, Restore, type VolumeProps } from "./actions.tsx";
import type { StandbyShown } from "@aether/core/internal/storage/failover/standby-shape";
import { standbyText } from "@aether/core/internal/storage/failover/standby-text";

const Next = ({ at }: { readonly at: number | null }) =>
  at === null ? null : (
    <span class="quiet">
      Next: <Time at={at} />
    </span>
  );

export function Snapshots({ volume, catalog }: VolumeProps) {
  const { volume: id, snapshots, nextSnapshotAt } = catalog;
  const volumeName = nameOf(catalog);
  return volume === undefined ? null : (
    <Card title="Snapshots" tools={<Next at={nextSnapshotAt} />}>
      <Table
        label="Snapshots, the newest first"
        rows={snapshots.toReversed()}
        keyOf={({ name }) => name}
        empty={<Empty>It has no snapshots. They undo a mistake, and are lost with the volume's disk.</Empty>}
        columns={{
          Snapshot: ({ name }) => name,
          Taken: ({ at, scheduled, keptUntil }) => [
            <Time at={at} />,
            scheduled && ", scheduled",
            keptUntil !== undefined && ", by a restore, for a day",
          ],
          Holds: ({ consistency, blank }) => (blank ? "no data" : consistencyText[consistency]),
          Actions: ({ name }) =>
            rowTools(
              <>
                <Restore volume={volume} catalog={catalog} source={`snapshot ${name}`} />
                <Action
                  label="Remove"
                  question={`Remove snapshot ${name}?`}
                  kind="danger"
                  command={aether`volume snapshot remove ${volumeName} ${name}`}
                  {...jobOf(id, () => ({ kind: "remove-snapshot", name }))}
                >
                  <p>The volume's present data stays as it is.</p>
                </Action>
              </>,
            ),
        }}
      />
    </Card>
  );
}

export function Backups({ volume, catalog }: VolumeProps) {
  const { volume: id, backups, repository, verified, nextBackupAt } = catalog;
  const volumeName = nameOf(catalog);
  const tools = repository !== null && (
    <>
      <Next at={nextBackupAt} />
      <Action
        label="Read the repository"
        command={aether`volume backup list ${volumeName} --refresh`}
        {...jobOf(id, () => ({ kind: "list", from: id }))}
      />
      {backups.length > 0 && (
        <Action label="Verify" command={aether`volume backup verify ${volumeName}`} {...jobOf(id, () => ({ kind: "verify" }))} />
      )}
    </>
  );
  return (
    <Card title="Backups" tools={tools}>
      {repository !== null && (
        <Facts
          of={{
            Repository: <code>{repository}</code>,
            Verified: verified === null ? "never" : [<Time at={verified.at} />, `, with ${verified.percent}% of the data`],
          }}
        />
      )}
      <Table
        label="Backups, the newest first"
        rows={backups.toReversed()}
        keyOf={(backup) => backup.id}
        empty={<Empty>{repository === null ? "Its workload's file has no [backup] section." : "No backup is known yet."}</Empty>}
        columns={{
          Backup: (backup) => <code>{shownBackupId(backup)}</code>,
          Made: ({ at }) => <Time at={at} />,
          Size: ({ bytes }) => bytes !== null && sizeText(bytes),
          Holds: ({ consistency }) => consistencyText[consistency],
          Actions: (backup) => rowTools(<Restore volume={volume} catalog={catalog} source={`backup ${shownBackupId(backup)}`} />),
        }}
      />
    </Card>
  );
}

function roleOfCopy(copyNode: string, { node, handover }: VolumeShown): string {
  if (copyNode === node) return "primary";
  return copyNode === handover ? "next primary" : "secondary";
}

export function Replicas({ volume }: { readonly volume: VolumeShown }) {
  const { node, replication, copies } = volume;
  const volumeName = shownVolumeName(volume);
  if (replication === null && copies === undefined) return null;
  const diverged = copies?.find(
    (copy) => copy.node !== node && !copy.onTrial && (copy.state === "diverged" || copy.link === "differs"),
  );
  return (
    <Card
      title="Replicas"
      tools={replication?.promotable && !replication.promoting && <Promote volume={volume} replication={replication} />}
    >
      {replication?.fault != null && replication.standby?.node !== null && (
        <Callout tone="warn" text={`The last copy failed: ${replication.fault}`} />
      )}
      {diverged && (
        <Callout tone="bad" text={`The copy on ${diverged.node} differs. To discard it and fill it again:`}>
          <Command text={aether`volume resync ${volumeName} ${diverged.node}`} />
        </Callout>
      )}
      {replication?.standby && <Standby volume={volume} standby={replication.standby} />}
      {replication !== null && replication.standby === undefined && (
        <Facts
          of={{
            Replica: replication.node ?? "none",
            Copied: replication.everyMs === null ? "no longer" : `every ${durationText(replication.everyMs)}`,
            "Last copy":
              replication.asOf === null ? "none" : [<Time at={replication.asOf} />, `, ${sizeText(replication.bytes ?? 0)}`],
            "After a fence":
              replication.maxLossMs === null
                ? "an operator promotes it"
                : `it takes over if at most ${durationText(replication.maxLossMs)} are lost`,
          }}
        />
      )}
      {copies && (
        <Table
          label="Synchronous copies"
          rows={copies}
          columns={{
            Node: (copy) => copy.node,
            Role: (copy) => roleOfCopy(copy.node, volume),
            State: ({ state, onTrial }) =>
              onTrial ? (
                <Status of="not verified yet" tone="busy" />
              ) : (
                <Status of={state} tone={state === "current" ? "good" : "warn"} />
              ),
            Link: ({ link, percent }) => (link === "syncing" ? `syncing, ${percent ?? 0}%` : link),
            Problem: ({ fault }) => fault,
          }}
        />
      )}
    </Card>
  );
}

function Standby({ volume, standby }: { readonly volume: VolumeShown; readonly standby: StandbyShown }) {
  if (standby.why !== null) return <Callout tone="warn" text={sentenceCase(standbyText(standby))} />;
  return (
    <>
      <Facts of={{ Standby: standbyText(standby), "If its node is lost": "the standby takes over, with every row" }} />
      <Action
        label="Switch over"
        question={`Go on with the standby on ${standby.node}?`}
        command={aether`volume promote ${shownVolumeName(volume)}`}
        path={apiPaths.standbys.switchOver(volume.id)}
        done={`${standby.node} takes over.`}
      >
        <p>The database stops for a few seconds, and loses no row. Its present node becomes the standby.</p>
      </Action>
    </>
  );
}

/** The request names the loss that was shown, so that the leader refuses a greater one. */
export const Promote = ({
  volume,
  replication,
}: {
  readonly volume: VolumeShown;
  readonly replication: NonNullable<VolumeShown["replication"]>;
}) => (
  <Action
    label="Promote"
    question={`Go on with the replica on ${replication.node}?`}
    kind="danger"
    command={aether`volume promote ${shownVolumeName(volume)}`}
    path={apiPaths.workloads.promoteVolume(volume.id)}
    body={() => ({ maxLossMs: replication.lossMs ?? 0 })}
    done={`${replication.node} unpacks and verifies its copy.`}
  >
    <p>Up to {durationText(replication.lossMs ?? 0)} of writes are lost. If the old node returns, it sets its data aside.</p>
    <EarlierSecrets id={volume.id} asOf={replication.asOf} />
    <TypedName name={shownVolumeName(volume)} />
  </Action>
);

function EarlierSecrets({ id, asOf }: { readonly id: string; readonly asOf: number | null }) {
  const { value } = usePlan(() => call<VolumeProps["catalog"]>(apiPaths.volumeBackups.get(id)));
  const text = formatPlannedSecrets([value?.restorePlan], asOf ?? undefined);
  return text === "" ? null : <p>{sentenceCase(text)}</p>;
}
