/** What is wrong, each with the button or the command that helps. */
import type { Statement } from "@aether/core/internal/monitoring/alert/events";
import type { AlertList } from "@aether/core/internal/monitoring/alert/shapes";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Reason } from "@aether/core/internal/monitoring/health/shapes";
import type { Overview } from "@aether/core/internal/monitoring/overview/shapes";
import { isPast, shown } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import { aether } from "../text/command.ts";
import { toneOf } from "../text/tones.ts";
import { openingCase, sentenceCase, shellWord } from "../text/words.ts";
import { Action, Field } from "./action.tsx";
import { Command, Mark, ThingLink, Time, type Children } from "./basics.tsx";

export const thingOf = ({ thing }: Pick<Reason, "thing">): string | null => thing && `${thing.noun}/${thing.id}`;

/** Where the member that answers cannot tell whether another is heard, the log decides. */
export const isDown = ({ name, heard }: Overview["members"][number], { nodes }: Overview): boolean =>
  heard === null ? nodes.some((node) => node[0] === name && ["suspected", "lost", "fenced"].includes(node[4])) : !heard;

type Finding = Statement & Pick<Reason, "thing" | "since" | "count">;

/** A finding's button does what its next step does, except that it switches on one member where the step starts them all. */
function commandOfFinding({ next, action, thing }: Finding, reason = ""): string {
  if (action?.path.endsWith("/power") && thing !== null) return aether`node power ${thing.id} on`;
  return reason === "" ? next.command : next.command.replace("--reason TEXT", () => `--reason=${shellWord(reason)}`);
}

export function FindingLine({ of, children }: { readonly of: Finding } & Children) {
  const { severity, next, action, since } = of;
  const summary = openingCase(of.summary, of.thing?.id);
  const thing = of.thing?.noun === "cluster" ? null : thingOf(of);
  return (
    <li>
      <Mark tone={toneOf(severity)} />
      <div>
        <p>
          <span class="unseen">{severity}: </span>
          <b>{thing === null ? summary : <ThingLink thing={thing}>{summary}</ThingLink>}</b>{" "}
          {since !== null && <Time at={since} />}
        </p>
        {!isPast() && next.command !== "" && (
          <p class="next">
            {next.when !== "" && <span class="quiet">{sentenceCase(next.when)}:</span>} <Command text={next.command} />
          </p>
        )}
      </div>
      <div class="tools">
        {action !== null && (
          <Action
            label={sentenceCase(action.label)}
            command={(answers) => commandOfFinding(of, answers[action.asks ?? ""])}
            path={action.path}
            body={(answers) => ({ ...action.body, ...answers })}
            kind={action.asks === null ? "primary" : "danger"}
            question={`${sentenceCase(action.label)}?`}
            done={`${sentenceCase(action.label)}: the cluster has accepted it.`}
          >
            <p>{summary}.</p>
            {of.count > 1 && <p>This is for {of.thing?.id} only.</p>}
            {/^(if|when|once) /.test(next.when) && <p>Do this only {next.when}.</p>}
            {action.asks !== null && <Field label="Reason, for the log" name={action.asks} required />}
          </Action>
        )}
        {children}
      </div>
    </li>
  );
}

/** What is wrong with one of these things. The verdict joins a rule's many alerts and leaves out silenced ones; then the alerts are read. */
export function FindingsAbout({ things }: { readonly things: readonly string[] }) {
  const { verdict } = shown();
  const single = verdict.reasons.filter(({ count }) => count <= 1);
  const isWhole = single.length === verdict.reasons.length && verdict.alerts.silenced === 0;
  const alerts = useWorld<AlertList>(isWhole ? null : apiPaths.alerts.list, ["alert"]).value?.alerts ?? [];
  const about = [...alerts, ...single].filter((reason) => things.includes(thingOf(reason) ?? ""));
  const reasons = [...new Map(about.map((reason) => [`${reason.rule} ${thingOf(reason)}`, reason])).values()];
  return reasons.length === 0 ? null : (
    <ul class="card lines findings" aria-label="What is wrong">
      {reasons.map((reason) => (
        <FindingLine key={`${reason.rule} ${thingOf(reason)}`} of={reason} />
      ))}
    </ul>
  );
}
