/** What a person can do to a whole volume. */
import { formatUsers } from "@aether/core/internal/migration/volume/users-text";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { MovePlanShown } from "@aether/core/internal/migration/volume/routes";
import { findNewest, shownBackupId } from "@aether/core/internal/storage/backup/newest";
import { isLost } from "@aether/core/internal/storage/backup/restore-consent";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { nameInPlan, shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { request } from "../../data/api.ts";
import { href } from "../../data/navigation.ts";
import { shown } from "../../data/state.ts";
import { useRead } from "../../data/use-read.ts";
import { randomHex } from "../../text/bytes.ts";
import { aether } from "../../text/command.ts";
import { withQuery } from "../../text/place.ts";
import { snapshotNamePattern } from "../../text/volumes.ts";
import { counted, durationText, sentenceCase } from "../../text/words.ts";
import { Action } from "../action.tsx";
import { Loaded, Time } from "../basics.tsx";
import { Field, Select, type Answers } from "../form.tsx";
import { TypedName } from "../guards.tsx";
import { StakesOf } from "../stakes.tsx";
import { lossConsentIn, SeenAsLost } from "./seen-as-lost.tsx";
import { fateText, formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";
import { volumeSizeText } from "@aether/core/internal/storage/volume/size-text";

export interface VolumeProps {
  /** Undefined for one that is gone, and has only backups. */
  readonly volume: VolumeShown | undefined;
  readonly catalog: CatalogShown;
}

export const nameOf = ({ volume, fullName }: CatalogShown): string => shownVolumeName({ id: volume, fullName });

/** The request of an action that starts a job, and where that is followed. */
export const jobOf = (id: string, task: (answers: Answers) => JobTask) => ({
  path: apiPaths.volumeBackups.request(id),
  body: (answers: Answers) => ({ task: task(answers), ...lossConsentIn(answers) }),
  follow: `volume/${id}`,
});

export function VolumeTools({ volume, catalog }: VolumeProps) {
  const { volume: id, repository } = catalog;
  const volumeName = nameOf(catalog);
  if (volume?.deleting === true) return null;
  if (volume === undefined) return <Restore volume={volume} catalog={catalog} />;
  return (
    <>
      <Action
        label="Take a snapshot"
        question={`Take a snapshot of ${volumeName}?`}
        command={({ name }) => aether`volume snapshot create ${volumeName} --name ${name}`}
        {...jobOf(id, ({ name }) => ({ kind: "snapshot", ...(name && { name }) }))}
      >
        <Field
          label="Name"
          name="name"
          pattern={snapshotNamePattern}
          hint="Up to 32 lower-case letters, digits and inner hyphens. Without one it is named after the time."
        />
      </Action>
      {repository !== null && (
        <Action
          label="Back up now"
          command={aether`volume backup create ${volumeName}`}
          {...jobOf(id, () => ({ kind: "backup" }))}
        />
      )}
      <Restore volume={volume} catalog={catalog} />
      <Migrate volume={volume} />
      {volume.standalone && <Grow volume={volume} />}
      {!volume.inUse && volume.standalone?.attachment == null && <Delete catalog={catalog} />}
    </>
  );
}

/** `source` is "snapshot NAME", "backup ID" or "log", which is offered for a database whose data is lost. Without it the person chooses one. */
export function Restore({ volume, catalog, source }: VolumeProps & { readonly source?: string }) {
  const { volume: id, snapshots, backups } = catalog;
  const volumeName = nameOf(catalog);
  // The first is the default. That is neither a backup with a wrong date, nor what a restore has replaced or left behind.
  const newestAt = findNewest(backups)?.at ?? 0;
  const recovery = isLost(catalog) ? catalog.log?.recovery : undefined;
  const sources = [
    ...(recovery === undefined ? [] : [["log", recovery.at, Infinity] as const]),
    ...snapshots.map(({ name, at, keptUntil }) => [`snapshot ${name}`, at, keptUntil === undefined ? at : 0] as const),
    ...backups.map((one) => [`backup ${shownBackupId(one)}`, one.at, one.at > newestAt ? 0 : one.at] as const),
  ].toSorted((a, b) => b[2] - a[2]);
  if (sources.length === 0) return null;
  const chosen = (answers: Answers) => (source ?? answers["source"] ?? "").split(" ") as [kind: string, name: string];
  const dataAtOf = (answers: Answers): number | undefined => {
    const from = chosen(answers).join(" ");
    return from === "log" ? Infinity : sources.find(([name]) => name === from)?.[1];
  };
  return (
    <Action
      label="Restore"
      question={source === undefined ? `Restore ${volumeName}?` : `Restore ${volumeName} from ${source}?`}
      kind="danger"
      command={(answers) => {
        const [kind, name] = chosen(answers);
        if (kind === "log") return aether`volume restore ${volumeName}`;
        return kind === "backup"
          ? aether`volume restore ${volumeName} --backup ${name}`
          : aether`volume restore ${volumeName} --snapshot ${name}`;
      }}
      {...jobOf(id, (answers) => {
        const [kind, name] = chosen(answers);
        if (kind === "log" && recovery) return { kind: "restore", from: id, backup: recovery.backup, replay: recovery.replay };
        if (kind !== "backup") return { kind: "rollback", name };
        return { kind: "restore", from: id, backup: backups.find((one) => shownBackupId(one) === name)?.id ?? name };
      })}
    >
      {(answers) => (
        <>
          {source === undefined && (
            <Select
              label="From"
              name="source"
              options={sources.map(([name, at]) => [
                name,
                name === "log" ? "the last backup, and all of the log since" : `${name}, ${durationText(shown().now - at)} ago`,
              ])}
            />
          )}
          <p>
            {replacedText(catalog, dataAtOf(answers))}
            {volume?.inUse === true &&
              ` ${volume.users ? "Each of its users" : "Its instance"} stops for the swap, and starts again.`}
          </p>
          <SeenAsLost catalog={catalog} />
          <TypedName name={volumeName} />
        </>
      )}
    </Action>
  );
}

export function UndoRestore({ catalog }: Pick<VolumeProps, "catalog">) {
  const { volume: id, undo } = catalog;
  const volumeName = nameOf(catalog);
  if (undo === undefined) return null;
  return (
    <Action
      label="Undo"
      question={`Give ${volumeName} its earlier data back?`}
      kind="danger"
      command={aether`volume restore ${volumeName} --undo`}
      {...jobOf(id, () => undo.task)}
    >
      <p>
        It gets what it held until <Time at={undo.at} exact />, and its users restart. {replacedText(catalog, undo.at)}
      </p>
      <SeenAsLost catalog={catalog} />
      <TypedName name={volumeName} />
    </Action>
  );
}

export function replacedText({ restorePlan }: VolumeProps["catalog"], dataAt?: number): string {
  if (restorePlan === undefined) return "All that was written since then is lost.";
  const { replaces, whyNotKept } = restorePlan;
  const fate =
    whyNotKept === null
      ? "It is kept as a snapshot for a day, while there is room."
      : `It is not kept as a snapshot: ${whyNotKept}.`;
  const whereabouts = restorePlan.staysOn === undefined ? fate : `It ${fateText(restorePlan)}.`;
  return `This replaces the present data (${replaces}). ${whereabouts} ${sentenceCase(formatPlannedSecrets([restorePlan], dataAt))}`.trim();
}

function Migrate({ volume }: { readonly volume: VolumeShown }) {
  const { id, node } = volume;
  const volumeName = shownVolumeName(volume);
  const start = async ({ to }: Answers): Promise<void> => {
    const operation = randomHex(4);
    await request(apiPaths.volumeMigrations.start(operation), { method: "PUT", body: { volume: id, ...(to && { to }) } });
    location.hash = href({ view: "operations", id: operation });
  };
  return node === "" ? null : (
    <Action
      label="Migrate"
      question={`Move ${volumeName} to another node?`}
      command={({ to }) => aether`volume migrate ${volumeName} --to ${to}`}
      path={apiPaths.volumeMigrations.start("new")}
      method="PUT"
      run={start}
      done={`${volumeName} migrates.`}
    >
      {({ to = "" }) => {
        const others = shown().nodes.flatMap(([name, pool]) => (name === node || pool === "" ? [] : name));
        return (
          <>
            <Field label="To node" name="to" placeholder="the best bidder" suggestions={others} />
            {(to === "" || others.includes(to)) && <MovePlan key={to} id={id} to={to} />}
          </>
        );
      }}
    </Action>
  );
}

function MovePlan({ id, to }: { readonly id: string; readonly to: string }) {
  const read = useRead<MovePlanShown>(withQuery(apiPaths.volumeMigrations.plan(id), { to: to || null }));
  return (
    <Loaded read={read}>
      {({ mode, from, volumes, instance, users, names, leftBehind = [] }) => (
        <p>
          {volumes.map((one) => `${nameInPlan({ names }, one.id)} (${volumeSizeText(one.sizeBytes)})`).join(", ")}{" "}
          {volumes.length === 1 ? "leaves" : "leave"} {from}.{" "}
          {
            {
              cold: `${instance === null ? "Nothing can use it" : `${formatUsers({ instance, users, names })} does not run`} until all is copied.`,
              precopy: `${formatUsers({ instance, users, names })} runs while most is copied, and then stops for the rest.`,
              mirror: `${formatUsers({ instance, users, names })} runs on, and pauses for the switch.`,
              disk: "Nothing is copied. All instances that use the cloud disk stop while the vendor moves it.",
              live: `${formatUsers({ instance, users, names })} migrates live, with its memory, and pauses for the switch.`,
            }[mode]
          }
          {leftBehind.map(
            ({ volume, volumeName = volume, snapshot }) =>
              ` The restore of ${volumeName} cannot be undone afterwards: ${snapshot} stays behind.`,
          )}
        </p>
      )}
    </Loaded>
  );
}

const inGiB = (size: string | number): string => `${size}GiB`;

function Grow({ volume }: { readonly volume: VolumeShown }) {
  const { id, sizeBytes } = volume;
  const volumeName = shownVolumeName(volume);
  const least = Math.floor(sizeBytes / 2 ** 30) + 1;
  return (
    <Action
      label="Grow"
      question={`Make ${volumeName} larger?`}
      command={({ size = least }) => aether`volume grow ${volumeName} --size ${inGiB(size)}`}
      path={apiPaths.workloads.growVolume(id)}
      body={({ size }) => ({ sizeBytes: Number(size) * 2 ** 30 })}
      done={`${volumeName} grows.`}
    >
      <Field
        label="New size, in GiB"
        name="size"
        type="number"
        value={least}
        min={least}
        required
        hint="It cannot shrink again."
      />
    </Action>
  );
}

function Delete({ catalog }: Pick<VolumeProps, "catalog">) {
  const { volume: id, snapshots, backups } = catalog;
  const volumeName = nameOf(catalog);
  return (
    <Action
      label="Delete"
      question={`Delete ${volumeName} and its data?`}
      kind="danger"
      command={aether`volume remove ${volumeName}`}
      path={apiPaths.workloads.deleteVolume(id)}
      method="DELETE"
      done={`${volumeName} is being deleted.`}
    >
      <p>
        {snapshots.length > 0 && `It goes with its ${counted(snapshots.length, "snapshot")}. `}
        {backups.length === 0 ? "No backup of it is known." : "Its backups stay."}
      </p>
      <StakesOf commands={[{ type: "DeleteVolume", id }]} />
      <TypedName name={volumeName} />
    </Action>
  );
}
