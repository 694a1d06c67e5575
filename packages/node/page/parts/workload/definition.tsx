/** All that a workload is declared with, and the volumes and secrets that it names. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { SecretListed } from "@aether/core/internal/workloads/secret/routes";
import { useMemo } from "preact/hooks";
import { useRead, useWorld } from "../../data/use-read.ts";
import { describeSpec } from "../../text/definition.ts";
import { withQuery } from "../../text/place.ts";
import { Card, Status, ThingLink, Time } from "../basics.tsx";
import { NodeLink } from "../instances.tsx";
import { Table } from "../table.tsx";
import { CouldLose, lossAgeMs } from "../volumes/loss.tsx";
import { volumeSizeText } from "@aether/core/internal/storage/volume/size-text";

interface Props {
  readonly workload: WorkloadShown;
}

export function Definition({ workload: { spec, version } }: Props) {
  const settings = useMemo(
    () =>
      describeSpec(spec).map(([title, items]) => (
        <div key={title}>
          <dt>{title}</dt>
          {items.map(({ text, block }) => (
            <dd>
              {block === undefined ? (
                text
              ) : (
                <details>
                  <summary>{text}</summary>
                  <pre>{block}</pre>
                </details>
              )}
            </dd>
          ))}
        </div>
      )),
    [version],
  );
  return (
    <Card title="Definition">
      <dl class="definition">{settings}</dl>
    </Card>
  );
}

export function Volumes({ workload: { volumes, attachedVolumes = [] } }: Props) {
  const ids = [...new Set([...volumes, ...attachedVolumes].map(({ id }) => id))];
  // The ids of a workload's own volumes begin alike, which keeps the list short.
  let prefix = ids[0] ?? "";
  for (const id of ids) while (!id.startsWith(prefix)) prefix = prefix.slice(0, -1);
  const path = ids.length === 0 ? null : withQuery(apiPaths.workloads.volumes, { prefix });
  const read = useWorld<{ readonly volumes: readonly VolumeShown[] }>(path, ["volume"], lossAgeMs);
  const catalogPath = path && withQuery(apiPaths.volumeBackups.list, { prefix });
  const catalogs = useWorld<{ readonly volumes: readonly CatalogShown[] }>(catalogPath, ["volume-backup", "volume-job"]).value
    ?.volumes;
  if (path === null) return null;
  const details = new Map(read.value?.volumes.map((volume) => [volume.id, volume]));
  return (
    <Card title="Volumes">
      <Table
        label="Volumes"
        rows={ids.map((id) => ({ id, volume: details.get(id) }))}
        keyOf={({ id }) => id}
        columns={{
          Volume: ({ id, volume }) => <ThingLink thing={`volume/${id}`}>{volume?.fullName}</ThingLink>,
          Size: ({ volume }) => volume && volumeSizeText(volume.sizeBytes),
          Driver: ({ volume }) => volume?.driver,
          Node: ({ volume }) => volume?.node && <NodeLink name={volume.node} />,
          "Could lose": ({ id, volume }) =>
            volume && catalogs && <CouldLose volume={volume} catalog={catalogs.find((one) => one.volume === id)} />,
        }}
      />
    </Card>
  );
}

export function Secrets({ workload: { secrets = [], tenant } }: Props) {
  const path = secrets.length === 0 ? null : withQuery(apiPaths.secrets.list, { tenant, consistency: "stale" });
  const { value } = useRead<{ readonly secrets: readonly SecretListed[] }>(path, { nouns: ["secret"] });
  if (path === null) return null;
  return (
    <Card title="Secrets">
      <Table
        label="Secrets"
        rows={secrets.map((name) => ({ name, kept: value?.secrets.find((secret) => secret.name === name) }))}
        keyOf={({ name }) => name}
        columns={{
          Secret: ({ name }) => <ThingLink thing={`secret/${name}`} />,
          State: ({ kept }) => value && (kept === undefined ? "not set, or in an external store" : <Status of={kept.state} />),
          Changed: ({ kept }) => kept && <Time at={kept.changedAt} />,
        }}
      />
    </Card>
  );
}
