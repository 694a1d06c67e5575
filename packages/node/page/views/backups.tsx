/** What is not protected, the backups of each application's data, and those of the cluster's state with what a restore would change. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { BackupsAnswer } from "@aether/core/internal/cluster/backup-job/shapes";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { call } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { isPast, may, shown } from "../data/state.ts";
import { useRead, useWorld, type Read } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action } from "../parts/action.tsx";
import { ApplicationBackups, SetUpBackups } from "../parts/application/backups.tsx";
import type { ServiceList } from "../parts/applications.tsx";
import { Card, Empty, Facts, Heading, Loaded, Mark, ThingLink, Time } from "../parts/basics.tsx";
import { Changes, LastRestoration, RestoreCluster } from "../parts/restore-plan.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import type { Plan } from "../text/restore-plan.ts";
import type { Hit } from "../text/search.ts";
import { applicationOfVolume, explainUnprotected } from "../text/volumes.ts";
import { counted, durationText, sentenceCase, sizeText } from "../text/words.ts";

type Answer = typeof BackupsAnswer.Type;
type List<T> = { readonly volumes: readonly T[] };

interface Data {
  readonly volume: VolumeShown;
  readonly catalog: CatalogShown | undefined;
}

/** Each timeline has its own requests. The filter finds the others. */
const timelinesMax = 8;
const unprotectedMax = 20;

export const view: View = { List: Backups, One: Backup, search };

async function search(): Promise<readonly Hit[]> {
  const { backups } = await call<Answer>(`${apiPaths.backups.list}?limit=100`);
  return [
    { kind: "Action", name: "Back up the cluster's state", to: { view: "backups" }, button: "Back up the state" },
    ...backups.map(({ commit, cause }) => ({
      kind: "Backup",
      name: commit.slice(0, 8),
      to: { view: "backups", id: commit.slice(0, 12) },
      detail: cause,
      actions: ["Restore"],
    })),
  ];
}

function Backups() {
  const data = useData();
  const seesState = may(apiPaths.backups.list);
  const ofState = useRead<Answer>(seesState ? `${apiPaths.backups.list}?limit=1000` : null, { nouns: ["backup"] });
  return (
    <>
      <Heading title="Backups">
        <Search label="Filter by name" />
      </Heading>
      {seesState && <LastRestoration />}
      <Loaded read={data}>
        {(all) => {
          const found = matching(all, ({ volume }) => [shownVolumeName(volume)]);
          return (
            <>
              <Unprotected data={found} ofState={isPast() ? undefined : ofState.value} />
              <Timelines data={found.filter(({ catalog }) => catalog?.repository != null)} />
            </>
          );
        }}
      </Loaded>
      {seesState && <ClusterState read={ofState} />}
    </>
  );
}

/** The volumes that have data to keep. Those of a preview or a copy are deleted with it, on purpose. */
function useData(): Read<readonly Data[]> {
  const volumes = useWorld<List<VolumeShown>>(apiPaths.workloads.volumes, ["volume"]);
  const catalogs = useWorld<List<CatalogShown>>(apiPaths.volumeBackups.list, [
    "volume-backup",
    "volume-job",
    "volume",
    "workload",
  ]);
  const services = useWorld<ServiceList>(apiPaths.applications.list, ["app-service"]);
  const { value: _value, ...failure } = [volumes, catalogs, services].find(({ problem }) => problem !== undefined) ?? {};
  if (volumes.value === undefined || catalogs.value === undefined || services.value === undefined) return failure;
  const catalogsById = new Map(catalogs.value.volumes.map((catalog) => [catalog.volume, catalog]));
  const expiring = new Set(services.value.services.flatMap(({ application, expiresAt }) => (expiresAt ? application : [])));
  const kept = volumes.value.volumes.filter((volume) => !volume.deleting && !expiring.has(applicationOfVolume(volume) ?? ""));
  const byName = kept.toSorted((a, b) => shownVolumeName(a).localeCompare(shownVolumeName(b)));
  return { ...failure, value: byName.map((volume) => ({ volume, catalog: catalogsById.get(volume.id) })) };
}

function Unprotected({ data, ofState }: { readonly data: readonly Data[]; readonly ofState: Answer | undefined }) {
  const lacking = data.flatMap(({ volume, catalog }) => {
    const why = explainUnprotected(catalog);
    return why === null ? [] : { volume, why, hasPolicy: catalog?.repository != null };
  });
  const stateLack = ofState && explainUnprotectedState(ofState);
  return (
    <Card title="Not protected">
      {lacking.length === 0 && stateLack === undefined && <Empty>Nothing: all of it has a backup.</Empty>}
      <ul class="lines findings">
        {lacking.slice(0, unprotectedMax).map(({ volume, why, hasPolicy }) => (
          <li key={volume.id}>
            <Mark tone="warn" />
            <div>
              <b>
                <ThingLink thing={`volume/${volume.id}`}>{shownVolumeName(volume)}</ThingLink>
              </b>
              : {why}.
            </div>
            <div class="tools">
              {!hasPolicy && <SetUpBackups application={applicationOfVolume(volume)} workload={volume.workload} />}
            </div>
          </li>
        ))}
        {stateLack !== undefined && (
          <li>
            <Mark tone="warn" />
            <div>
              <b>The cluster's state</b>: {stateLack}.
            </div>
          </li>
        )}
      </ul>
      {lacking.length > unprotectedMax && <p class="more">And {counted(lacking.length - unprotectedMax, "more volume")}.</p>}
    </Card>
  );
}

function explainUnprotectedState({ backups, failed, pushFailed, schedule }: Answer): string | undefined {
  if (failed !== null) return `its last backup failed: ${failed.why}; ${failed.hint}`;
  if (pushFailed !== null) return `its last push failed: ${pushFailed.why}; ${pushFailed.hint}`;
  if (backups.length === 0) return "its first backup has not been made";
  if (!schedule.enabled) return "it is backed up only by hand";
  if (schedule.remote !== null) return undefined;
  return "only the members hold its backups. Give [volume_backup] an S3 bucket, or [backup] a remote, in cluster.toml";
}

function Timelines({ data }: { readonly data: readonly Data[] }) {
  const applications = [...new Set(data.flatMap(({ volume }) => applicationOfVolume(volume) ?? []))];
  const others = data.filter(({ volume }) => applicationOfVolume(volume) === undefined);
  return (
    <>
      {applications.slice(0, timelinesMax).map((name) => (
        <ApplicationBackups key={name} name={name} title={`Data of ${name}`} />
      ))}
      {applications.length > timelinesMax && (
        <p class="quiet aside">To see one of the other {applications.length - timelinesMax} applications, filter by its name.</p>
      )}
      {others.length > 0 && (
        <Card title="Data of other workloads">
          <Table
            label="Volumes of no application"
            rows={others}
            pageRows={10}
            keyOf={({ volume }) => volume.id}
            columns={{
              Volume: ({ volume }) => <ThingLink thing={`volume/${volume.id}`}>{shownVolumeName(volume)}</ThingLink>,
              "Last backup": ({ catalog }) => (catalog?.backups[0] ? <Time at={catalog.backups[0].at} /> : "none"),
              Next: ({ catalog }) => (catalog?.nextBackupAt ? <Time at={catalog.nextBackupAt} /> : "only by hand"),
            }}
          />
        </Card>
      )}
    </>
  );
}

function ClusterState({ read }: { readonly read: Read<Answer> }) {
  const backUp = (
    <Action
      label="Back up the state"
      command={aether`backup create`}
      path={apiPaths.backups.trigger}
      done="The newest backup holds the present state."
    />
  );
  return (
    <Card title="The cluster's state" tools={backUp}>
      <Loaded read={read}>
        {({ backups, schedule, repository, drill }) => (
          <>
            {!isPast() && (
              <Facts
                of={{
                  Holds: "definitions, secrets and settings, and no data",
                  Schedule: schedule.enabled ? `after changes, and every ${durationText(schedule.intervalMs)}` : "off",
                  Remote: schedule.remote ?? "none",
                  Size: sizeText(repository.bytes),
                  "Last drill": drill === null ? "never" : [drill.sound ? "passed " : "failed ", <Time at={drill.at} />],
                }}
              />
            )}
            <Table
              label="Backups of the cluster's state, the newest first"
              rows={backups.filter(({ index }) => !isPast() || index <= shown().index)}
              pageRows={10}
              keyOf={({ commit }) => commit}
              empty={<Empty command="aether backup create">There is no backup. An operator makes one with:</Empty>}
              columns={{
                Backup: ({ commit }) => (
                  <a href={href({ view: "backups", id: commit.slice(0, 12) })}>
                    <code>{commit.slice(0, 8)}</code>
                  </a>
                ),
                Made: ({ at }) => <Time at={at} />,
                Cause: ({ cause }) => cause,
                Things: ({ things }) => things,
                Changed: ({ changed }) => changed,
                Pushed: ({ pushed }) => schedule.remote !== null && (pushed ? "yes" : "no"),
                Moment: ({ index }) => <a href={href({ at: index })}>entry {index}</a>,
              }}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Backup({ id }: { readonly id: string }) {
  const read = useRead<Plan>(apiPaths.backups.preview(id), { nouns: "all", restFactor: 2 });
  const plan = read.value;
  const title = `backup ${id.slice(0, 8)}`;
  return (
    <>
      <Heading title={sentenceCase(title)}>
        {plan !== undefined && plan.things.length > 0 && (
          <RestoreCluster label="Restore" question={`Restore ${title}?`} source={{ commit: id }} />
        )}
      </Heading>
      <LastRestoration />
      <Card
        title="What a restore would change now"
        tools={plan && <span class="quiet">{counted(plan.unchanged, "thing")} unchanged</span>}
      >
        <Loaded read={read}>{(now) => <Changes plan={now} command={aether`backup restore ${id} --dry-run`} />}</Loaded>
      </Card>
    </>
  );
}
