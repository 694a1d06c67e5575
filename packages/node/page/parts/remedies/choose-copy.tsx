/** What `aether volume choose` and `aether volume resync` do. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { describeChoice, describeResync } from "@aether/core/internal/storage/volume/copy-choice";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { call, request } from "../../data/api.ts";
import { aether } from "../../text/command.ts";
import type { Call } from "../../text/remedies.ts";
import { TypedName } from "../guards.tsx";
import { PlanLines, PlannedAction } from "../planned-action.tsx";

export function ChooseCopy({ id, name, second: node }: Call) {
  const path = apiPaths.workloads.chooseVolumeNode(id);
  return (
    <PlannedAction
      label="Choose this copy"
      question={`Go on with the data of ${name} on ${node}?`}
      command={aether`volume choose ${name} ${node}`}
      path={path}
      read={() => call<VolumeShown>(apiPaths.workloads.volume(id))}
      terms={(volume) => describeChoice(volume, node)}
      apply={() => request(path, { method: "POST", body: { node } })}
      done={`${name} goes on with the data on ${node}.`}
    >
      {(volume) => <Consent loss={describeChoice(volume, node)} word={name} />}
    </PlannedAction>
  );
}

export function ResyncCopy({ id, name, second: node }: Call) {
  const path = apiPaths.workloads.resyncVolumeCopy(id, node);
  return (
    <PlannedAction
      label="Overwrite the copy"
      question={`Overwrite the copy of ${name} on ${node}?`}
      command={aether`volume resync ${name} ${node}`}
      path={path}
      read={() => call<VolumeShown>(apiPaths.workloads.volume(id))}
      terms={(volume) => describeResync(volume, node)}
      apply={() => request(path, { method: "POST", body: {} })}
      done={`The copy on ${node} is filled again.`}
    >
      {(volume) => <Consent loss={describeResync(volume, node)} word={node} />}
    </PlannedAction>
  );
}

function Consent({ loss, word }: { readonly loss: string | undefined; readonly word: string }) {
  if (loss === undefined) return null;
  return (
    <>
      <PlanLines lines={[loss]} />
      <TypedName name={word} />
    </>
  );
}
