/** What is wrong, each with the button or the command that helps. */
import type { AlertList, AlertShown } from "@aether/core/internal/monitoring/alert/shapes";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Reason } from "@aether/core/internal/monitoring/health/shapes";
import type { Overview } from "@aether/core/internal/monitoring/overview/shapes";
import { isPast, shown } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import { aether } from "../text/command.ts";
import { toneOf } from "../text/tones.ts";
import { openingCase } from "../text/words.ts";
import { Mark, ThingLink, Time, type Children } from "./basics.tsx";
import { groupByOrigin } from "@aether/core/internal/monitoring/finding/order";
import type { OfferedRemedy } from "../text/remedies.ts";
import { RemedyAction, RemedyLine } from "./remedies/line.tsx";

export const thingOf = ({ thing }: Pick<Reason, "thing">): string | null => thing && `${thing.noun}/${thing.id}`;

/** Where the member that answers cannot tell whether another is heard, the log decides. */
export const isDown = ({ name, heard }: Overview["members"][number], { nodes }: Overview): boolean =>
  heard === null ? nodes.some((node) => node[0] === name && ["suspected", "lost", "fenced"].includes(node[4])) : !heard;

type Finding = Pick<
  Reason,
  "severity" | "summary" | "next" | "action" | "needsPerson" | "thing" | "since" | "onset" | "count" | "remedies"
>;

/** `others` have the same cause. One of them adds its remedies only if it waits for a person, as in `aether health`. */
export function FindingLine({
  of,
  others = [],
  children,
}: { readonly of: Finding; readonly others?: readonly Finding[] } & Children) {
  const { severity, since, onset = since } = of;
  const offered = [of, ...others.filter(({ needsPerson }) => needsPerson)].flatMap((finding) =>
    remediesOf(finding).map((remedy) => ({ finding, remedy })),
  );
  const distinct = [...Map.groupBy(offered, ({ remedy }) => remedy.command)].filter(([command]) => command !== "");
  return (
    <li>
      <Mark tone={toneOf(severity)} />
      <div>
        <p>
          <span class="unseen">{severity}: </span>
          <b>
            <Summary of={of} />
          </b>{" "}
          {onset !== null && <Time at={onset} />}
        </p>
        {others.slice(0, othersMax).map((other) => (
          <p>
            <span class="quiet">Also:</span> <Summary of={other} />
          </p>
        ))}
        {others.length > othersMax && <p class="quiet">And {others.length - othersMax} more with this cause.</p>}
        {!isPast() &&
          distinct.map(([command, same]) => (
            <FindingRemedy key={command} {...(same.find(({ remedy }) => remedy.action) ?? same[0]!)} />
          ))}
      </div>
      <div class="tools">{children}</div>
    </li>
  );
}

/** The findings with one cause are one line. */
export const FindingLines = ({ of }: { readonly of: readonly (Reason | AlertShown)[] }) => (
  <>
    {groupByOrigin(of).map(
      ([first, ...others]) =>
        first && (
          <FindingLine key={first.origin ?? `${first.rule} ${thingOf(first)}`} of={first} others={others}>
            {first.acknowledged && <span class="quiet">acknowledged</span>}
          </FindingLine>
        ),
    )}
  </>
);

const othersMax = 5;

type Remedy = OfferedRemedy & Partial<Pick<Finding, "action">>;

const remediesOf = ({ remedies, next, action }: Finding): readonly Remedy[] => remedies ?? [{ ...next, action }];

function Summary({ of }: { readonly of: Finding }) {
  const summary = openingCase(of.summary, of.thing?.id);
  const thing = of.thing?.noun === "cluster" ? null : thingOf(of);
  return thing === null ? <>{summary}</> : <ThingLink thing={thing}>{summary}</ThingLink>;
}

function FindingRemedy({ finding: { summary, thing, count }, remedy }: { readonly finding: Finding; readonly remedy: Remedy }) {
  const { action = null } = remedy;
  if (action === null) return <RemedyLine of={remedy} />;
  // The button switches on one member, where the command starts them all.
  const command = action.path.endsWith("/power") && thing !== null ? aether`node power ${thing.id} on` : remedy.command;
  return (
    <RemedyLine of={remedy}>
      <RemedyAction remedy={{ ...remedy, command }} action={action} body={() => action.body}>
        <p>{openingCase(summary, thing?.id)}.</p>
        {count > 1 && <p>This is for {thing?.id} only.</p>}
      </RemedyAction>
    </RemedyLine>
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
      <FindingLines of={reasons} />
    </ul>
  );
}
