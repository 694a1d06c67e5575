/**
 * An application's backups, restorable window and restores on one line, and the choice of a moment. The fields below the line choose the
 * same as a pointer does. Times are in UTC, as in the plan.
 */
import { findWhole } from "@aether/core/internal/storage/backup/newest";
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { shown } from "../../data/state.ts";
import type { JobAct } from "../../text/acts.ts";
import { pickMoment, type Moment } from "../../text/timeline.ts";
import { counted, momentText, sentenceCase, sizeText } from "../../text/words.ts";
import { Empty } from "../basics.tsx";
import { RestoreAsCopy } from "./copy.tsx";
import { holdsText, RestoreApplication } from "./restore.tsx";

interface Props {
  readonly name: string;
  readonly sets: SetsShown;
  readonly restores: readonly JobAct[];
}

interface Picking {
  readonly moment: Moment;
  readonly onPick: (moment: Moment) => void;
}

/** A pointer so near to a backup means that backup. */
const reachPixels = 8;

export function BackupTimeline({ name, sets, restores }: Props) {
  const { backups } = sets;
  const [picked, setPicked] = useState<Moment | null>(null);
  const newest = findWhole(backups, undefined, Infinity) ?? backups.at(-1);
  const lastSecond = sets.window?.at(-1)?.until;
  const ofLog: Moment | null = lastSecond === undefined ? null : { kind: "time", at: lastSecond };
  // The rules of retention may have removed the backup that was picked.
  const isGone = picked?.kind === "backup" && !backups.some(({ id }) => id === picked.id);
  const moment = (isGone ? null : picked) ?? (newest === undefined ? ofLog : { kind: "backup", id: newest.id });
  if (moment === null) return <Empty>No backup of the whole application is known.</Empty>;
  const backup = backups.find(({ id }) => moment.kind === "backup" && id === moment.id);
  return (
    <div class="timeline">
      <Line sets={sets} restores={restores} moment={moment} onPick={setPicked} />
      <Fields sets={sets} moment={moment} onPick={setPicked} />
      <div class="chosen">
        <p aria-live="polite">
          {backup === undefined && "Its databases return to that second."}
          {backup?.obstacle === null &&
            `${counted(backup.volumes.length, "volume")}${backup.bytes === null ? "" : `, ${sizeText(backup.bytes)}`}, ${holdsText(backup)}.`}
          {backup?.obstacle != null && `${sentenceCase(backup.obstacle.message)}.`}
        </p>
        {backup?.obstacle == null && (
          // A click fixes the choice, so that a new backup does not take its place in an open dialog.
          <div class="tools" onClick={() => setPicked(moment)}>
            <RestoreAsCopy name={name} moment={moment} />
            <RestoreApplication name={name} {...(moment.kind === "time" ? { at: moment.at } : { backup: moment.id })} />
          </div>
        )}
      </div>
    </div>
  );
}

function Line({ sets, restores, moment, onPick }: Omit<Props, "name"> & Picking) {
  const { backups, window: spans = [] } = sets;
  const times = [...backups.map(({ at }) => at), ...spans.flatMap(({ from, until }) => [from, until])];
  const start = Math.min(...times);
  const end = Math.max(...times, shown().now, start + 1_000);
  const percentOf = (at: number): string => `${(100 * (Math.min(Math.max(at, start), end) - start)) / (end - start)}%`;
  const pickedAt = moment.kind === "time" ? moment.at : (backups.find(({ id }) => id === moment.id)?.at ?? start);
  const pick = ({ currentTarget, clientX }: MouseEvent): void => {
    const { left, width } = (currentTarget as Element).querySelector(".track")!.getBoundingClientRect();
    const msPerPixel = (end - start) / width;
    onPick(pickMoment(sets, start + msPerPixel * (clientX - left), msPerPixel * reachPixels) ?? moment);
  };
  const shownRestores = restores.filter(({ state, at }) => state === "succeeded" && at >= start);
  const summary = `${counted(backups.length, "backup")} and ${counted(shownRestores.length, "restore")}`;
  return (
    <div>
      <svg role="img" aria-label={`Timeline with ${summary}`} onClick={pick}>
        <rect class="track" y="14" width="100%" height="12" />
        {spans.map(({ from, until }) => (
          <rect key={from} class="span" x={percentOf(from)} y="14" width={percentOf(start + until - from)} height="12" />
        ))}
        <line x1={percentOf(pickedAt)} x2={percentOf(pickedAt)} y1="4" y2="36" />
        {backups.map(({ id, at, obstacle }) => (
          <circle key={id} class={obstacle === null ? "whole" : "unusable"} cx={percentOf(at)} cy="20" r="5" />
        ))}
        {shownRestores.map(({ id, at, title }) => (
          <text key={id} x={percentOf(at)} y="11">
            <title>{title}</title>▼
          </text>
        ))}
      </svg>
      <p class="axis quiet">
        <span>{momentText(start)} UTC</span>
        <span>now</span>
      </p>
      <ul class="symbols quiet">
        <li class="whole">Backup</li>
        {backups.some(({ obstacle }) => obstacle !== null) && <li class="unusable">Cannot be restored</li>}
        {shownRestores.length > 0 && <li class="restore">Restore</li>}
        {spans.map(({ from, until }) => (
          <li key={from} class="span">
            Any second from {momentText(from)} to {momentText(until)}
          </li>
        ))}
      </ul>
    </div>
  );
}

function Fields({ sets: { backups, window: spans = [] }, moment, onPick }: Pick<Props, "sets"> & Picking) {
  const pickTyped = ({ currentTarget }: Event): void => {
    const at = Date.parse(`${(currentTarget as HTMLInputElement).value}Z`);
    if (!Number.isNaN(at)) onPick({ kind: "time", at });
  };
  return (
    <div class="moments">
      <label>
        <span class="quiet">Backup</span>
        <select
          value={moment.kind === "backup" ? moment.id : ""}
          onChange={({ currentTarget }) => onPick({ kind: "backup", id: currentTarget.value })}
        >
          <option value="" hidden />
          {backups.toReversed().map(({ id, at }) => (
            <option key={id} value={id}>{`${id}, ${momentText(at)} UTC`}</option>
          ))}
        </select>
      </label>
      {spans.length > 0 && (
        <label>
          <span class="quiet">Or a time, in UTC</span>
          <TimeField at={moment.kind === "time" ? moment.at : null} onInput={pickTyped} />
        </label>
      )}
    </div>
  );
}

/** The page is drawn again every few seconds, which must not wipe a time that is half typed. So only a new choice sets the text. */
function TimeField({ at, onInput }: { readonly at: number | null; readonly onInput: (event: Event) => void }) {
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (field.current !== document.activeElement) field.current!.value = at === null ? "" : momentText(at).replace(" ", "T");
  }, [at]);
  return <input ref={field} type="datetime-local" step="1" onInput={onInput} />;
}
