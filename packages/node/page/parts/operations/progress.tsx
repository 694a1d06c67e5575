/** How far an operation has come: by step, and by wave. */
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import { countsText, presentStates, targetTones, type StepShown } from "../../text/operations.ts";
import { counted } from "../../text/words.ts";
import { Card } from "../basics.tsx";

/** Nodes that wait are the bar's empty part. */
export const StateBar = ({ counts }: Pick<OperationAnswer, "counts">) => (
  <span class="bar parted" aria-hidden="true">
    {presentStates(counts).map((state) => (
      <span
        key={state}
        class={state === "queued" || state === "pending" ? "unbegun" : targetTones[state]}
        style={{ flexGrow: counts[state] }}
      />
    ))}
  </span>
);

interface StripProps {
  readonly label: string;
  readonly steps: readonly StepShown[];
  readonly commitPoint?: string;
  readonly isTitled?: boolean;
}

function stepClass({ failed, isDone }: Pick<StepShown, "failed" | "isDone">): string | undefined {
  if (failed > 0) return "failed";
  return isDone ? "done" : undefined;
}

/** Nodes may be in different steps at once, so several can be current. */
export const StepStrip = ({ label, steps, commitPoint, isTitled }: StripProps) => (
  <>
    {isTitled && <p class="quiet strip-title">{label}</p>}
    <ol class="steps" aria-label={label}>
      {steps.map(({ name, isDone, running, failed }) => (
        <li key={name} class={stepClass({ failed, isDone })} aria-current={running > 0 ? "step" : undefined}>
          {name.replaceAll("-", " ")}
          {isDone && <span class="unseen"> (done)</span>}
          {running > 0 && <small> {counted(running, "node")}</small>}
          {failed > 0 && <small> {failed} failed</small>}
          {name === commitPoint && <small> then no way back</small>}
        </li>
      ))}
    </ol>
  </>
);

export const Waves = ({ operation: { waves, wave, endedAt } }: { readonly operation: OperationAnswer }) => (
  <Card title="Waves">
    <ol class="lines waves">
      {waves.map(({ counts }, at) => (
        <li key={at} aria-current={at + 1 === wave && endedAt === null ? "step" : undefined}>
          <b>Wave {at + 1}</b>
          <StateBar counts={counts} />
          <p>{countsText(counts)}</p>
        </li>
      ))}
    </ol>
  </Card>
);
