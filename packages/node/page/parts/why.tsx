/** The chain of `aether why`, on the page of something that fails. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Link, Why } from "@aether/core/internal/monitoring/why/shapes";
import { isPast } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import { withQuery } from "../text/place.ts";
import { Card, Time } from "./basics.tsx";
import { RemedyLine } from "./remedies/line.tsx";

const maxAgeMs = 30_000;
/** A member reads its log for each answer, so the page asks less often than for rows. */
const restFactor = 2;

/** `thing` is KIND/NAME. The card is absent while nothing is wrong, and in the past. */
export function WhyCard({ thing }: { readonly thing: string }) {
  const path = withQuery(apiPaths.why.explain, { thing, consistency: "stale" });
  // What mends a cause may be of any noun: a secret, a setting, an entrance.
  const { value: why } = useRead<Why>(isPast() ? null : path, { nouns: "all", maxAgeMs, restFactor });
  if (why === undefined || why.cause === "none") return null;
  return (
    <Card title="Why">
      <ol class="lines">
        {why.chain.map((link) => (
          <Line key={link.text} start={link.relation === "symptom" ? "" : link.relation} link={link} />
        ))}
        {why.cause === "unknown" && <li>The cause is unknown: the cluster's history has no change that explains it.</li>}
        {why.certainty === "likely" && <li>The cause is likely, not proven.</li>}
        {why.note !== undefined && <li>Note: {why.note}</li>}
        {why.undo !== null && (
          <li>
            <RemedyLine of={{ when: "to undo", command: why.undo }} />
          </li>
        )}
        {why.next !== null && (
          <li>
            <Next text={why.next} />
          </li>
        )}
      </ol>
      {why.coincidences.length > 0 && <p class="more">At about the same time, but not shown to be the cause:</p>}
      <ul class="lines">
        {why.coincidences.map((link) => (
          <Line key={link.text} start="" link={link} />
        ))}
      </ul>
    </Card>
  );
}

/** The step may be a command, end in one, or be advice in words. */
function Next({ text }: { readonly text: string }) {
  const [, when = "next", command] = /^(?:(.*): )?(aether [^;,]*)$/.exec(text) ?? [];
  if (command !== undefined) return <RemedyLine of={{ when, command }} />;
  return (
    <p>
      <span class="quiet">Next:</span> {text}
    </p>
  );
}

const Line = ({ start, link: { text, at, index, isRough } }: { readonly start: string; readonly link: Link }) => (
  <li>
    <p>
      {start !== "" && <span class="quiet">{start} </span>}
      {text}
    </p>
    {at !== null && (
      <span class="quiet">
        {isRough && "about "}
        <Time at={at} exact={!isRough} />
        {index !== null && `, entry ${index}`}
      </span>
    )}
  </li>
);
