/** The first screen: is the fleet well, what waits for a person, and what is going on. All but the applications comes from the stream. */
import type { Verdict } from "@aether/core/internal/monitoring/health/shapes";
import type { Operation } from "@aether/core/internal/monitoring/overview/shapes";
import { href } from "./data/navigation.ts";
import { isPast, shown, state } from "./data/state.ts";
import { isOffered } from "./data/views.ts";
import { Bar, Card, Empty, Mark, Status, ThingLink, Time } from "./parts/basics.tsx";
import { Events } from "./parts/events.tsx";
import { FleetMap } from "./parts/fleet-map.tsx";
import { Running } from "./parts/running.tsx";
import { FindingLines, isDown, thingOf } from "./parts/verdict.tsx";
import { shapes, toneOf, type Tone } from "./text/tones.ts";
import { counted, openingCase } from "./text/words.ts";
import { RemedyLine } from "./parts/remedies/line.tsx";

const titles = { healthy: "All is well", warning: "Needs attention", critical: "Critical", down: "No quorum" };

/** During an election a quorum answers and nobody leads, so "No quorum" would be wrong. */
const titleOf = ({ status, quorum }: Verdict): string =>
  status === "down" && quorum.answering >= quorum.needed ? "No leader" : titles[status];

/** Cut out of the verdict's mark: a tick, an exclamation mark. */
const signs: Partial<Record<Tone, string>> = {
  good: "M3 6.2 3.8 5.4 5.2 6.8 8.2 3.8 9 4.6 5.2 8.4z",
  warn: "M5.4 4h1.2v3.8H5.4zm0 4.6h1.2v1.2H5.4z",
};

export function Overview() {
  const { entries, operations, nodes } = shown();
  // A large map would push the operations out of sight, so they then go into the other column.
  const isLarge = nodes.length > 300;
  const reasons = shown().verdict.reasons;
  const thingsWithReason = new Set(reasons.map(thingOf));
  // An operation with a `command` waits for a person. It is listed unless a reason is about the same thing.
  const waiting = operations.filter(({ command, thing }) => command !== null && !thingsWithReason.has(thing));
  return (
    <>
      <VerdictBand />
      {reasons.length + waiting.length > 0 && (
        <Card
          title={isPast() ? "What was wrong" : "What to do"}
          tools={isOffered("alerts") && <a href={href({ view: "alerts" })}>All alerts</a>}
        >
          <ul class="lines findings">
            <FindingLines of={reasons} />
            {waiting.slice(0, 5).map((operation) => (
              <OperationLine key={operation.kind + operation.thing} of={operation} withCommand />
            ))}
          </ul>
        </Card>
      )}
      <Running />
      <div class={isLarge ? "columns" : "columns even"}>
        <div>
          {isOffered("nodes") && <FleetMap />}
          {!isLarge && <Operations />}
        </div>
        <div>
          {isLarge && <Operations />}
          <Card title="Newest events" tools={<a href={href({ view: "log" })}>The whole log</a>}>
            <Events entries={entries.toReversed()} limit={14} />
          </Card>
        </div>
      </div>
    </>
  );
}

function VerdictBand() {
  const { status, members, nodes, verdict } = shown();
  // An old "all is well" must not stand while nobody answers.
  const known = state.isOffline && !isPast() ? null : verdict;
  const tone = known === null ? "idle" : toneOf(known.status);
  return (
    <section class={`verdict ${tone}`} aria-label="Verdict">
      <svg class="mark" viewBox="0 0 12 12" aria-hidden="true">
        <path d={shapes[tone] + (signs[tone] ?? "")} />
      </svg>
      <div role="status">
        <h1>{known === null ? "Unknown" : titleOf(known)}</h1>
        <p>
          {known === null
            ? `${counted(nodes.length, "node")} when last heard`
            : openingCase(known.headline, known.reasons[0]?.thing?.id)}
        </p>
      </div>
      {known !== null && (
        <ul aria-label="Members">
          {members.map((member) => {
            const { name, voter } = member;
            const down = isDown(member, shown());
            const asVoter = status.leader ? "follows" : "is up";
            const whileUp = voter ? asVoter : "learns";
            const unlessLeading = down ? "is down" : whileUp;
            const role = name === status.leader ? "leads" : unlessLeading;
            return (
              <li key={name}>
                <a href={href({ view: "nodes", id: name })} class={role === "leads" ? "leader" : undefined}>
                  <Status of={down ? "down" : "ok"}>
                    <span>
                      <b>{name}</b> {role}
                    </span>
                  </Status>
                </a>
              </li>
            );
          })}
        </ul>
      )}
    </section>
  );
}

function Operations() {
  const { operations, operationsOmitted } = shown();
  return (
    <Card title="Running operations">
      {operations.length === 0 && <Empty>No deployment, drain, fence, installation or upgrade is under way.</Empty>}
      <ul class="lines">
        {operations.slice(0, 8).map((operation) => (
          <OperationLine key={operation.kind + operation.thing} of={operation} />
        ))}
      </ul>
      {operations.length > 8 && <p class="more">And {operations.length - 8 + operationsOmitted} more.</p>}
    </Card>
  );
}

function OperationLine({ of, withCommand = false }: { readonly of: Operation; readonly withCommand?: boolean }) {
  const { thing, text, since, progress, command } = of;
  return (
    <li>
      <Mark tone={command === null ? "busy" : "warn"} />
      <div>
        <p>
          <ThingLink thing={thing}>{openingCase(text, thing.split("/")[1])}</ThingLink>
        </p>
        {withCommand && command !== null && !isPast() && <RemedyLine of={{ when: "", command }} />}
      </div>
      {progress !== null && (
        <span class="status quiet progress">
          <Bar part={progress.done / progress.total} /> {progress.done} of {progress.total} done
        </span>
      )}
      <Time at={since} />
    </li>
  );
}
