/** Backups of a whole virtual machine, on its workload's page. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { CatalogShown, JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { VmBackupsShown } from "@aether/core/internal/storage/backup/sets/machine/routes";
import { useRead, useWorld } from "../../data/use-read.ts";
import type { Slots } from "../../data/views.ts";
import { aether } from "../../text/command.ts";
import { instancesWithDisks } from "../../text/volumes.ts";
import { durationText, sentenceCase, sizeText } from "../../text/words.ts";
import { Action } from "../action.tsx";
import { Callout, Card, Empty, Loaded, Time } from "../basics.tsx";
import { rowTools, TypedName } from "../guards.tsx";
import { Table } from "../table.tsx";
import { nameOf, replacedText } from "./actions.tsx";
import { lossConsentIn, SeenAsLost } from "./seen-as-lost.tsx";
import { instanceName } from "@aether/core/internal/workloads/names/words";

type Props = Slots["workload.cards"];

const holds: Readonly<Record<string, string>> = { stopped: "the machine was off", frozen: "frozen by the guest agent" };

export function MachineBackups({ workload }: Props) {
  const hasBackups = workload.kind === "vm" && workload.spec.backup?.repository !== undefined;
  const instances = hasBackups ? instancesWithDisks(workload.volumes) : [];
  return (
    <>
      {instances.map((instance) => (
        <BackupCard
          key={instance}
          workload={workload}
          instance={instance}
          title={instances.length > 1 ? `Backups of ${instance}` : "Backups"}
        />
      ))}
    </>
  );
}

function BackupCard({ workload, instance, title }: Props & { readonly instance: string; readonly title: string }) {
  const read = useWorld<VmBackupsShown>(apiPaths.vmBackups.get(instance), ["volume-backup", "volume-job", "workload"]);
  const backUp = (
    <Action
      label="Back up now"
      command={aether`workload backup create ${instanceName(workload, instance)}`}
      path={apiPaths.vmBackups.create(instance)}
      follow={`workload/${workload.name}`}
    />
  );
  return (
    <Card title={title} tools={backUp}>
      <Loaded read={read}>
        {({ backups, disks, problems, lastDrill }) => (
          <>
            {problems.map((problem) => (
              <Callout key={problem} tone="warn" text={sentenceCase(problem)} />
            ))}
            {lastDrill !== null && <LastDrill job={lastDrill} />}
            <Table
              label={`${title}, the newest first`}
              rows={backups.toReversed()}
              keyOf={({ id }) => id}
              empty={<Empty>No backup of the whole machine is known.</Empty>}
              columns={{
                Backup: ({ id }) => id,
                Made: ({ at }) => <Time at={at} />,
                Size: ({ bytes }) => bytes !== null && sizeText(bytes),
                Holds: ({ consistency }) => holds[consistency] ?? "as after a power cut",
                Actions: ({ id }) => rowTools(<BackupTools workload={workload} instance={instance} disks={disks} backup={id} />),
              }}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function LastDrill({ job: { state, endedAt, outcome } }: { readonly job: JobShown }) {
  const { drill, fault } = outcome;
  const subject = [`The last drill${drill === undefined ? "" : `, of backup ${drill.backup},`} ended `, <Time at={endedAt!} />];
  if (state === "failed") return <Callout tone="bad" text={[...subject, `. It failed: ${fault}`]} />;
  return <p>{[...subject, `. The guest passed after ${durationText(drill?.bootMs ?? 0)}.`]}</p>;
}

interface ToolsProps extends Props, Pick<VmBackupsShown, "instance" | "disks"> {
  readonly backup: string;
}

const BackupTools = ({ workload, instance, disks, backup }: ToolsProps) => (
  <>
    {workload.spec.template.vm?.engine === "qemu" && (
      <Action
        label="Run a drill"
        question={`Boot a copy of backup ${backup}?`}
        command={aether`workload backup verify ${instanceName(workload, instance)} --backup ${backup}`}
        path={apiPaths.vmBackups.drill(instance)}
        body={() => ({ backup })}
        follow={`workload/${workload.name}`}
      >
        <p>The copy has no network, and is deleted afterwards. {instance} is not touched.</p>
      </Action>
    )}
    <Action
      label="Restore"
      question={`Restore ${instance} from backup ${backup}?`}
      kind="danger"
      command={aether`workload restore ${instanceName(workload, instance)} --backup ${backup} --keep-definition`}
      path={apiPaths.vmBackups.restore(instance)}
      body={(answers) => ({ backup, ...lossConsentIn(answers) })}
      follow={`workload/${workload.name}`}
    >
      <p>
        The machine runs on until all disks are ready. Then it stops, and gets them. Its definition and its attached volumes stay
        as they are.
      </p>
      {disks.map(({ volume }) => (
        <Replaced key={volume} volume={volume} />
      ))}
      <TypedName name={workload.name} />
    </Action>
  </>
);

function Replaced({ volume }: { readonly volume: string }) {
  const read = useRead<CatalogShown>(apiPaths.volumeBackups.get(volume));
  return (
    <Loaded read={read}>
      {(catalog) => (
        <p>
          <b>{nameOf(catalog)}</b>: {replacedText(catalog)}
          <SeenAsLost catalog={catalog} />
        </p>
      )}
    </Loaded>
  );
}
