/** The restore of all volumes of an application, and its undo. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { explainNoNewest, findNewestSet } from "@aether/core/internal/storage/backup/newest";
import { repeatPlan } from "@aether/core/internal/storage/backup/restore-consent";
import {
  formatSetRestorePlan,
  hintAtFormerName,
  planUndo,
  whyLeftOut,
} from "@aether/core/internal/storage/backup/sets/plan-text";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { call, failure, request } from "../../data/api.ts";
import { aether } from "../../text/command.ts";
import { Callout, Time } from "../basics.tsx";
import { TypedName } from "../guards.tsx";
import { PlanLines, PlannedAction } from "../planned-action.tsx";

interface Props {
  readonly name: string;
  /** Default: the newest that was made for this application. */
  readonly backup?: string | undefined;
  readonly undo?: boolean;
}

export function RestoreApplication(props: Props) {
  const { name, backup, undo = false } = props;
  const path = apiPaths.applicationBackups.restore(name);
  return (
    <PlannedAction
      label={undo ? "Undo the restore" : "Restore"}
      question={undo ? `Undo the restore of ${name}?` : `Restore ${name}?`}
      command={aether`app restore ${name} --backup ${backup} --undo?${undo}`}
      path={path}
      read={() => readPlan(props)}
      apply={({ sets, source, restored }) =>
        request(path, {
          method: "POST",
          body: { backup: source.id, ...(undo && { undo }), ...repeatPlan(sets.volumes, restored) },
        })
      }
      done="The restore has begun."
    >
      {({ sets, source, plan }) => (
        <>
          <p>
            This replaces the data of {name} with {source.what} <Time at={source.at} exact />, and stops its instances meanwhile.
          </p>
          <PlanLines lines={plan.split("\n")} />
          {!undo && sets.leftOut.length > 0 && (
            <Callout tone="warn" text={`The restore does not change ${sets.leftOut.join(", ")}, ${whyLeftOut}.`} />
          )}
          <TypedName name={name} />
        </>
      )}
    </PlannedAction>
  );
}

async function readPlan({ name, backup, undo }: Props) {
  const sets = await call<SetsShown>(apiPaths.applicationBackups.list(name));
  const hint = aether`app backup list ${name} --refresh`;
  if (undo === true) {
    if (sets.undo === null) throw failure("the data that a restore has replaced is no longer there", hint);
    const { plan, volumes } = planUndo(sets);
    return { sets, plan, restored: volumes, source: { ...sets.undo, what: "what it held until" } };
  }
  if (sets.obstacle !== null) throw failure(sets.obstacle.message, sets.obstacle.hint);
  const whole = sets.backups.filter(({ missing }) => missing.length === 0);
  const own = whole.filter(({ madeFor }) => madeFor === undefined);
  const found = backup === undefined ? findNewestSet(own) : whole.find(({ id }) => id === backup);
  if (found === undefined && backup === undefined && own.length > 0)
    throw failure(explainNoNewest(name), "choose one on the application's page");
  if (found === undefined)
    throw failure(`no backup of ${name} is known`, `${hintAtFormerName(name, sets)}; to read the repository: ${hint}`);
  if (found.obstacle !== null) throw failure(found.obstacle.message, found.obstacle.hint);
  const restored = found.volumes.map(({ volume }) => volume);
  const plan = formatSetRestorePlan(sets.volumes, restored, found.madeFor === undefined ? found.at : undefined);
  return { sets, plan, restored, source: { ...found, what: `backup ${found.id} (${holdsText(found)}) of` } };
}

export function holdsText({ oneMoment, obstacle, madeFor }: SetShown): string {
  if (obstacle !== null) return obstacle.message;
  const moment = oneMoment ? "one moment" : "several moments";
  return madeFor === undefined ? moment : `${moment}, of the application ${madeFor}`;
}
