/** The restore of all volumes of an application, and its undo. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { explainUndoingSet, findUndoingSet, findWhole } from "@aether/core/internal/storage/backup/newest";
import {
  describeMoments,
  explainGap,
  formatGap,
  formatLogsAfterBackup,
  formatReplayPlan,
  listRestored,
} from "@aether/core/internal/storage/backup/point-in-time/plan-text";
import { isLost, repeatPlan } from "@aether/core/internal/storage/backup/restore-consent";
import {
  formatSetRestorePlan,
  hintAtFormerName,
  planUndo,
  whyLeftOut,
} from "@aether/core/internal/storage/backup/sets/plan-text";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { call, failure, request } from "../../data/api.ts";
import { aether } from "../../text/command.ts";
import { withQuery } from "../../text/place.ts";
import { momentText } from "../../text/words.ts";
import { Callout, Time } from "../basics.tsx";
import { TypedName } from "../guards.tsx";
import { PlanLines, PlannedAction } from "../planned-action.tsx";

interface Props {
  readonly name: string;
  /** Default: the newest that was made for this application. */
  readonly backup?: string | undefined;
  /** In place of a backup: the time to which its databases return. */
  readonly at?: number;
  readonly undo?: boolean;
}

interface Plan {
  readonly sets: SetsShown;
  /** In lines. */
  readonly plan: string;
  readonly restored: readonly string[];
  /** The source, as the request names it and as the question does. */
  readonly body: object;
  readonly source: { readonly what: string; readonly at?: number };
}

export function RestoreApplication(props: Props) {
  const { name, backup, at, undo = false } = props;
  const path = apiPaths.applicationBackups.restore(name);
  return (
    <PlannedAction
      label={undo ? "Undo the restore" : "Restore"}
      question={undo ? `Undo the restore of ${name}?` : `Restore ${name}?`}
      command={aether`app restore ${name} --backup ${backup} --at ${at && momentText(at)} --undo?${undo}`}
      path={path}
      read={() => readPlan(props)}
      terms={({ sets, body, restored }) => [body, repeatPlan(sets.volumes, restored)]}
      apply={({ sets, body, restored }) =>
        request(path, { method: "POST", body: { ...body, ...repeatPlan(sets.volumes, restored) } })
      }
      follow={`application/${name}`}
    >
      {({ sets, source, plan }) => (
        <>
          <p>
            This replaces the data of {name} with {source.what}
            {source.at !== undefined && (
              <>
                {" "}
                <Time at={source.at} exact />
              </>
            )}
            , and stops its instances meanwhile.
          </p>
          <PlanLines lines={plan.split("\n")} />
          {!undo && sets.leftOut.length > 0 && (
            <Callout
              tone="warn"
              text={`The restore does not change ${(sets.leftOutNames ?? sets.leftOut).join(", ")}, ${whyLeftOut}.`}
            />
          )}
          <TypedName name={name} />
        </>
      )}
    </PlannedAction>
  );
}

async function readPlan({ name, backup, at, undo }: Props): Promise<Plan> {
  const sets = await call<SetsShown>(withQuery(apiPaths.applicationBackups.list(name), { time: at }));
  if (undo === true) {
    const hint = aether`app backup list ${name} --refresh`;
    if (sets.undo === null) throw failure("the data that a restore has replaced is no longer there", hint);
    const { plan, volumes } = planUndo(sets);
    return {
      sets,
      plan,
      restored: volumes,
      body: { backup: sets.undo.id, undo },
      source: { at: sets.undo.at, what: "what it held until" },
    };
  }
  if (sets.obstacle !== null) throw failure(sets.obstacle.message, sets.obstacle.hint);
  const gapText = sets.timePlan?.kind === "gap" ? formatGap(sets.timePlan) : "";
  const timePlan = sets.timePlan?.kind === "gap" ? sets.timePlan.instead : sets.timePlan;
  if (timePlan !== undefined) {
    const plan = gapText + formatReplayPlan(timePlan, sets.volumes);
    return {
      sets,
      plan,
      restored: listRestored(timePlan),
      body: { at: timePlan.at },
      source: { what: describeMoments(timePlan) },
    };
  }

  const found = chooseBackup(name, sets, backup, at);
  const restored = found.volumes.map(({ volume }) => volume);
  const logs = backup === undefined && at === undefined ? (sets.logs ?? {}) : {};
  const isRecovery = Object.keys(logs).length > 0 && sets.volumes.filter(({ volume }) => restored.includes(volume)).every(isLost);
  const lines = [
    gapText,
    formatSetRestorePlan(sets.volumes, restored, found.madeFor === undefined ? found.at : undefined),
    formatLogsAfterBackup(logs, isRecovery),
  ];
  const source = { at: found.at, what: `backup ${found.id} (${holdsText(found)}) of` };
  return { sets, plan: lines.join(""), restored, body: { backup: found.id, ...(isRecovery && { toEndOfLog: true }) }, source };
}

function chooseBackup(name: string, sets: SetsShown, backup: string | undefined, at: number | undefined): SetShown {
  // A backup that was made in the chosen second counts.
  const until = at === undefined ? Infinity : at + 999;
  const found = findWhole(sets.backups, backup, until);
  if (found?.obstacle === null) return found;
  if (found !== undefined) throw failure(found.obstacle.message, found.obstacle.hint);
  if (sets.timePlan?.kind === "gap") throw failure(explainGap(sets.timePlan), "no backup is that old; choose another time");
  const undoing = findUndoingSet(sets.backups, backup, until);
  if (undoing !== undefined) throw failure(explainUndoingSet(name, undoing), "choose a moment on the application's page");
  const refresh = aether`app backup list ${name} --refresh`;
  const message = `no backup of ${name}${at === undefined ? "" : " that old"} is known`;
  throw failure(message, `${hintAtFormerName(name, sets, until)}; to read the repository: ${refresh}`);
}

export function holdsText({ oneMoment, obstacle, madeFor }: SetShown): string {
  if (obstacle !== null) return obstacle.message;
  const moment = oneMoment ? "consistent" : "several moments";
  return madeFor === undefined ? moment : `${moment}, of the application ${madeFor}`;
}
