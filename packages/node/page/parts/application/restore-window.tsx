/** The seconds to which an application's databases can return, and the choice of one. Times are in UTC, as in the plan. */
import type { RestorableWindow } from "@aether/core/internal/storage/backup/point-in-time/shapes";
import { useState } from "preact/hooks";
import { shown } from "../../data/state.ts";
import { momentText } from "../../text/words.ts";
import { Empty } from "../basics.tsx";
import { RestoreApplication } from "./restore.tsx";

interface Props {
  readonly name: string;
  readonly spans: RestorableWindow;
  readonly backupTimes: readonly number[];
}

export function RestoreWindow({ name, spans, backupTimes }: Props) {
  const start = spans[0]?.from ?? 0;
  const lastSecond = spans.at(-1)?.until ?? 0;
  const [picked, setPicked] = useState<number | undefined>(undefined);
  if (spans.length === 0) return <Empty>No second can be restored yet, only the backups.</Empty>;

  const end = Math.max(lastSecond, shown().now, start + 1_000);
  const percentOf = (at: number): string => `${(100 * (at - start)) / (end - start)}%`;
  const pickByPointer = ({ currentTarget, clientX }: MouseEvent): void => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    setPicked(Math.floor((start + ((end - start) * (clientX - left)) / width) / 1_000) * 1_000);
  };
  const pickByField = ({ currentTarget }: Event): void => {
    const typed = Date.parse(`${(currentTarget as HTMLInputElement).value}Z`);
    if (!Number.isNaN(typed)) setPicked(typed);
  };
  return (
    <div class="restore-window">
      <svg role="img" aria-label="The restorable window" onClick={pickByPointer}>
        <rect class="span" width={percentOf(lastSecond)} />
        {spans.slice(1).map(({ from }, index) => {
          const gapFrom = spans[index]?.until ?? from;
          return <rect key={from} class="gap" x={percentOf(gapFrom)} width={percentOf(start + from - gapFrom)} />;
        })}
        {backupTimes.map((at) => at >= start && <circle key={at} cx={percentOf(at)} cy="50%" r="3" />)}
        {picked !== undefined && <line x1={percentOf(picked)} x2={percentOf(picked)} y1="0" y2="100%" />}
      </svg>
      <ul class="quiet">
        {spans.map(({ from, until }) => (
          <li key={from}>
            Any second from {momentText(from)} to {momentText(until)} UTC
          </li>
        ))}
      </ul>
      <div class="tools">
        <label>
          Return to this time, in UTC{" "}
          <input
            type="datetime-local"
            step="1"
            value={picked === undefined ? "" : momentText(picked).replace(" ", "T")}
            onInput={pickByField}
          />
        </label>
        {picked !== undefined && <RestoreApplication name={name} at={picked} />}
      </div>
    </div>
  );
}
