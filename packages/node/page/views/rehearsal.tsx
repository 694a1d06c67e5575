/** Nodes against applications: what the loss of each node would do. A row is a loss, because nodes outnumber applications. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Loss, Outcome, Rehearsal } from "@aether/core/internal/monitoring/rehearsal/routes";
import { formatVerdict, worstOutcomeFirst } from "@aether/core/internal/monitoring/rehearsal/verdicts";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { setFilter } from "../data/navigation.ts";
import { isPast, state } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Callout, Card, Empty, Heading, Loaded, Status } from "../parts/basics.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import type { Tone } from "../text/tones.ts";

export const view: View = { List: Rehearsals };

const columnsMax = 12;
const tones: Record<Outcome["verdict"], Tone> = {
  serves: "good",
  returns: "busy",
  unknown: "idle",
  waits: "warn",
  "loses-data": "bad",
};

const nameOf = ({ nodes }: Loss): string => nodes.join(", ");

function Rehearsals() {
  // Each reading asks all nodes for bids.
  const read = useRead<Rehearsal>(isPast() ? null : apiPaths.rehearsal.get, {
    nouns: ["placement", "node", "fencing", "entrance"],
    maxAgeMs: 60_000,
    restFactor: 10,
  });
  return (
    <>
      <Heading title="Rehearsal">
        <Search label="Filter applications" />
      </Heading>
      {isPast() ? (
        <Empty>Only the present can be rehearsed.</Empty>
      ) : (
        <Loaded read={read}>{(value) => <Picture {...value} />}</Loaded>
      )}
    </>
  );
}

function Picture({ applications, losses, untried, at }: Rehearsal) {
  const ranked = losses.flatMap((loss) => loss.outcomes.map((outcome) => ({ ...outcome, loss }))).sort(worstOutcomeFirst);
  const rows = [...new Set([...ranked.map(({ loss }) => loss), ...losses])];
  const names = matching([...new Set([...ranked.map(({ application }) => application), ...applications])], (name) => [name]);
  const chosen = rows.find((loss) => nameOf(loss) === state.place.query["node"]) ?? rows[0];
  const cellOf = (name: string) => (loss: Loss) => (
    <Cell outcome={loss.outcomes.find(({ application }) => application === name)} />
  );
  return (
    <>
      {untried.length > 0 && (
        <Callout tone="warn" text={`Unknown, because the rehearsal reached its limit: ${someOf(untried, 5)}.`} />
      )}
      {names.length > columnsMax && (
        <Callout tone="idle" text={`The worst ${columnsMax} of ${names.length} applications are shown.`} />
      )}
      <Card title="If one node dies">
        <Table
          label="Nodes against applications, the worst first"
          rows={rows}
          keyOf={nameOf}
          columns={{
            Without: (loss) => (
              <button aria-pressed={loss === chosen} onClick={() => setFilter("node", nameOf(loss))}>
                {nameOf(loss)}
              </button>
            ),
            Quorum: ({ keepsQuorum }) => (keepsQuorum ? <Status of="holds" tone="good" /> : <Status of="lost" />),
            ...Object.fromEntries(names.slice(0, columnsMax).map((name) => [name, cellOf(name)])),
          }}
        />
      </Card>
      {chosen && <Consequences loss={chosen} at={at} />}
    </>
  );
}

function Cell({ outcome }: { readonly outcome: Outcome | undefined }) {
  const verdict = outcome?.verdict ?? "serves";
  return (
    <span class={`outcome-tile ${tones[verdict]}`}>
      <Status of={verdict === "returns" ? `back in ${spanText(outcome?.afterMs ?? 0)}` : verdict} tone={tones[verdict]} />
    </span>
  );
}

const Consequences = ({ loss, at }: { readonly loss: Loss; readonly at: number }) => (
  <Card title={`Without ${nameOf(loss)}`}>
    {loss.outcomes.length === 0 ? (
      <Empty>No application is harmed.</Empty>
    ) : (
      <Table
        label="Consequences"
        rows={loss.outcomes}
        keyOf={({ application }) => application}
        columns={{
          Application: ({ application }) => application,
          Verdict: (outcome) => formatVerdict(outcome, at),
          Why: ({ causes }) => causes.join("; "),
          "To improve it": ({ improvement }) => improvement,
        }}
      />
    )}
    {loss.notes.map((note) => (
      <Callout key={note} tone="idle" text={note} />
    ))}
  </Card>
);
