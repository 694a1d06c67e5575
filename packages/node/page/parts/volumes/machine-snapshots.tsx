/** Snapshots of all disks of a virtual machine, on its workload's page. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { VmSnapshotShown } from "@aether/core/internal/storage/backup/sets/machine/snapshot-routes";
import { useWorld } from "../../data/use-read.ts";
import type { Slots } from "../../data/views.ts";
import { aether } from "../../text/command.ts";
import { instancesWithDisks, snapshotNamePattern, timeName } from "../../text/volumes.ts";
import { Action } from "../action.tsx";
import { Card, Empty, Loaded, Time } from "../basics.tsx";
import { Check, Field, Select, type Answers } from "../form.tsx";
import { rowTools, TypedName } from "../guards.tsx";
import { Table } from "../table.tsx";
import { CloneMachine } from "./clone-machine.tsx";
import { instanceName } from "@aether/core/internal/workloads/names/words";

type Props = Slots["workload.cards"];

const captures = { stopped: "the machine was off", quiesced: "frozen by the guest agent", crash: "as after a power cut" };

export const MachineSnapshots = ({ workload }: Props) =>
  workload.kind === "vm" && workload.volumes.length > 0 ? <SnapshotCard workload={workload} /> : null;

function SnapshotCard({ workload }: Props) {
  const { name, volumes, attachedVolumes = [] } = workload;
  const read = useWorld<{ readonly snapshots: readonly VmSnapshotShown[] }>(apiPaths.vmSnapshots.list(name), [
    "vm-snapshot",
    "volume-backup",
    "workload",
  ]);
  const instances = instancesWithDisks(volumes);
  const instanceOf = (answers: Answers): string => answers["instance"] ?? instances[0] ?? name;
  const take = (
    <Action
      label="Take a snapshot"
      question={`Take a snapshot of ${name}?`}
      command={(answers) =>
        aether`workload snapshot create ${instanceName(workload, instanceOf(answers))} --name ${answers["name"]}`
      }
      path={(answers) => apiPaths.vmSnapshots.take(`${instanceOf(answers)}.${answers["name"]}`)}
      method="PUT"
      follow={`workload/${name}`}
    >
      {instances.length > 1 && <Select label="Instance" name="instance" options={instances} />}
      <Field label="Name" name="name" value={timeName(Date.now())} pattern={snapshotNamePattern} required />
      <p>
        It holds the disks and the definition, and not the memory{attachedVolumes.length > 0 && " or the attached volumes"}. A
        machine with snapshots does not migrate.
      </p>
    </Action>
  );
  return (
    <Card title="Snapshots" tools={[take, <CloneMachine workload={workload} instances={instances} />]}>
      <Loaded read={read}>
        {({ snapshots }) => (
          <Table
            label="Snapshots, the newest first"
            rows={snapshots.toReversed()}
            keyOf={(one) => `${one.instance}.${one.name}`}
            empty={<Empty>It has no snapshots.</Empty>}
            columns={{
              Snapshot: (one) => one.name,
              Instance: ({ instance }) => instances.length > 1 && instance,
              Taken: ({ at }) => <Time at={at} />,
              Holds: ({ consistency }) => captures[consistency],
              Problem: ({ unusable }) => unusable,
              Actions: (snapshot) => rowTools(<SnapshotTools workload={workload} snapshot={snapshot} />),
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}

function SnapshotTools({ workload, snapshot }: Props & { readonly snapshot: VmSnapshotShown }) {
  const { instance, name, changes, unusable } = snapshot;
  const id = `${instance}.${name}`;
  return (
    <>
      {unusable === null && (
        <>
          <Action
            label="Revert"
            question={`Put ${instance} back to ${name}?`}
            kind="danger"
            command={({ keep }) =>
              aether`workload restore ${instanceName(workload, instance)} --snapshot ${name} --keep-definition?${keep !== undefined}`
            }
            path={apiPaths.vmSnapshots.revert(id)}
            body={({ keep }) => ({ keepDefinition: keep !== undefined })}
            follow={`workload/${workload.name}`}
          >
            <p>The machine stops, and all that it has written since then is lost. Attached volumes keep their data.</p>
            {changes.length > 0 && <Check label={`Keep its present ${changes.join(", ")}`} name="keep" />}
            <TypedName name={workload.name} />
          </Action>
          <Action
            label="Clone"
            question={`Make a new machine from ${name}?`}
            command={({ clone }) =>
              aether`workload clone ${instanceName(workload, instance)} ${clone || "NAME"} --snapshot ${name}`
            }
            path={apiPaths.vmSnapshots.clone(id)}
            body={({ clone }) => ({ workload: clone })}
            follow={`workload/${workload.name}`}
          >
            <Field label="Name of the new workload" name="clone" required hint="It gets its own disks, addresses and identity." />
          </Action>
        </>
      )}
      <Action
        label="Remove"
        question={`Remove snapshot ${name}?`}
        kind="danger"
        command={aether`workload snapshot remove ${instanceName(workload, instance)} ${name}`}
        path={apiPaths.vmSnapshots.remove(id)}
        method="DELETE"
        follow={`workload/${workload.name}`}
      >
        <p>The machine's present disks stay as they are.</p>
      </Action>
    </>
  );
}
