/** The alerts that fire, silences and earlier alerts; and one alert. */
import type {
  AlertDetail,
  AlertHistory,
  AlertList,
  AlertShown,
  EpisodeShown,
  SilenceList,
  SilenceShown,
} from "@aether/core/internal/monitoring/alert/shapes";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { call } from "../data/api.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, Field } from "../parts/action.tsx";
import { Card, Empty, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Timeline } from "../parts/events.tsx";
import { Select } from "../parts/form.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { FindingLine } from "../parts/verdict.tsx";
import { WhyCard } from "../parts/why.tsx";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { durationText } from "../text/words.ts";
import { RemedyButton } from "../parts/remedies/button.tsx";

const shownMax = 100;

export const view: View = { List: Alerts, One: Alert, search, slots: { "remedy.tools": RemedyButton } };

async function search(): Promise<readonly Hit[]> {
  const { alerts } = await call<AlertList>(`${apiPaths.alerts.list}?consistency=stale`);
  return alerts.map(({ id, severity, summary }) => ({
    kind: "Alert",
    name: id,
    to: { view: "alerts", id },
    state: severity,
    detail: summary,
    actions: ["Acknowledge", "Silence"],
  }));
}

function Alerts() {
  const firing = useWorld<AlertList>(apiPaths.alerts.list, ["alert"]);
  const silences = useWorld<SilenceList>(apiPaths.alerts.silences, ["silence"]);
  const history = useWorld<AlertHistory>(apiPaths.alerts.history, ["alert"]);
  return (
    <>
      <Heading title="Alerts">
        <Search label="Filter alerts" />
      </Heading>
      <Card title="Firing">
        <Loaded read={firing}>
          {({ alerts }) => {
            const rows = matching(alerts, ({ id, severity, summary }) => [id, severity, summary]);
            return (
              <>
                {rows.length === 0 && <Empty>{alerts.length === 0 ? "No alert fires." : "Nothing matches."}</Empty>}
                <ul class="lines findings">
                  {rows.slice(0, shownMax).map((alert) => (
                    <Firing key={alert.id} alert={alert} />
                  ))}
                </ul>
                {rows.length > shownMax && <p class="more">And {rows.length - shownMax} more: filter them.</p>}
              </>
            );
          }}
        </Loaded>
      </Card>
      <Silences rows={silences.value?.silences ?? []} />
      <Card title="Resolved">
        <Loaded read={history}>
          {({ episodes }) => <Episodes rows={matching(episodes, ({ id, summary }) => [id, summary])} />}
        </Loaded>
      </Card>
    </>
  );
}

function Alert({ id }: { readonly id: string }) {
  const read = useWorld<AlertDetail>(apiPaths.alerts.get(id), ["alert", "silence"]);
  return (
    <>
      <Heading
        title={id}
        status={read.value && <Status of={read.value.state === "firing" ? read.value.severity : "resolved"} />}
      />
      <Loaded read={read}>
        {(alert) => (
          <>
            {alert.state === "firing" && (
              <ul class="card lines findings">
                <Firing alert={alert} />
              </ul>
            )}
            {alert.state === "firing" && <WhyCard thing={`alert/${id}`} />}
            <Silences rows={alert.silences} />
            <Card title="Resolved">
              <Episodes rows={alert.episodes} />
            </Card>
          </>
        )}
      </Loaded>
      <Timeline things={[`alert/${id}`]} />
    </>
  );
}

function Firing({ alert }: { readonly alert: AlertShown }) {
  const { id, acknowledged, silenced } = alert;
  return (
    <FindingLine of={alert}>
      {acknowledged === null ? (
        <Action
          label="Acknowledge"
          command={aether`alert ack ${id}`}
          path={apiPaths.alerts.acknowledge(id)}
          done={`${id} is acknowledged: reminders stop.`}
        />
      ) : (
        <span class="quiet">
          acknowledged by {acknowledged.by}
          {acknowledged.note !== "" && `: ${acknowledged.note}`}
        </span>
      )}
      {silenced ? (
        <span class="quiet">silenced</span>
      ) : (
        <Action
          label="Silence"
          command={({ forMs, because }) =>
            aether`alert silence add ${id} --for ${Number(forMs) / 3_600_000}h --reason ${because}`
          }
          method="PUT"
          path={apiPaths.alerts.silence(id)}
          body={({ forMs, because }) => ({ forMs: Number(forMs), because })}
          question={`Silence ${id}?`}
          done={`${id} is silenced.`}
        >
          <p>Nobody is told of it, and it leaves the verdict.</p>
          <Field label="Reason, for the log" name="because" required />
          <Select
            label="For"
            name="forMs"
            options={[2, 8, 24, 168].map((hours) => [String(hours * 3_600_000), durationText(hours * 3_600_000)])}
          />
        </Action>
      )}
    </FindingLine>
  );
}

const Silences = ({ rows }: { readonly rows: readonly SilenceShown[] }) =>
  rows.length === 0 ? null : (
    <Card title="Silences">
      <Table
        label="Silences"
        rows={rows}
        keyOf={({ pattern }) => pattern}
        columns={{
          Alerts: ({ pattern }) => pattern,
          Reason: ({ because }) => because,
          By: ({ by }) => by,
          Ends: ({ pattern, until }) => (
            <span class="status">
              <Time at={until} />
              <Action
                label="End now"
                command={aether`alert silence remove ${pattern}`}
                method="DELETE"
                path={apiPaths.alerts.unsilence(pattern)}
                done={`The silence of ${pattern} has ended.`}
              />
            </span>
          ),
        }}
      />
    </Card>
  );

/** An episode is the time from an alert's raise to its resolution. Only those that have ended are listed. */
const Episodes = ({ rows }: { readonly rows: readonly EpisodeShown[] }) => (
  <Table
    label="Resolved alerts, the newest first"
    rows={rows.filter(({ resolved }) => resolved !== null)}
    empty={<Empty>None in the last week.</Empty>}
    columns={{
      Alert: ({ id }) => <ThingLink thing={`alert/${id}`} />,
      Severity: ({ severity }) => <Status of={severity} />,
      Summary: ({ summary }) => summary,
      Began: ({ since }) => <Time at={since} />,
      Lasted: ({ since, resolved }) => durationText(resolved!.at - since),
    }}
  />
);
