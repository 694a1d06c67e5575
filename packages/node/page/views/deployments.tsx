/** The list of deployments, and one with both versions side by side. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { DeploymentShown, DeploymentSummary, SideShown } from "@aether/core/internal/delivery/application/shapes";
import type { Counts, Judgement } from "@aether/core/internal/delivery/deployment/canary-analysis";
import type { WorkloadShown } from "@aether/core/internal/workloads/scheduler/shapes";
import { call } from "../data/api.ts";
import { isPast, shown } from "../data/state.ts";
import { useRead, useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, Field } from "../parts/action.tsx";
import { Callout, Card, Empty, Facts, Heading, Loaded, Mark, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Steps } from "../parts/steps.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { Secrets } from "../parts/workload/definition.tsx";
import { aether } from "../text/command.ts";
import { allowedVerbs, type Verb } from "../text/steering.ts";
import type { Hit } from "../text/search.ts";
import { toneOf } from "../text/tones.ts";
import { durationText, numberText, sentenceCase, shareText } from "../text/words.ts";

export const view: View = { List: Deployments, One: Deployment, search };

async function search(): Promise<readonly Hit[]> {
  const { deployments } = await call<{ readonly deployments: readonly DeploymentSummary[] }>(
    `${apiPaths.deployments.list}?consistency=stale`,
  );
  return deployments.map((one) => ({
    kind: "Deployment",
    name: one.id,
    to: { view: "deployments", id: one.id },
    state: one.state,
    detail: `${one.application} ${one.version}`,
    actions: allowedVerbs(one).map((verb) => (verb === "rollback" ? "Roll back" : sentenceCase(verb))),
  }));
}

function Deployments() {
  const read = useWorld<{ readonly deployments: readonly DeploymentSummary[] }>(apiPaths.deployments.list, ["deployment"]);
  return (
    <>
      <Heading title="Deployments">
        <Search label="Filter deployments" />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ deployments }) => (
            <Table
              label="Deployments, the newest first"
              rows={matching(deployments, (one) => [one.id, one.application, one.version, one.state, one.by]).toSorted(
                (a, b) => b.requestedAt - a.requestedAt,
              )}
              keyOf={({ id }) => id}
              empty={
                deployments.length === 0 ? (
                  <Empty command="aether deploy --help">Nothing was deployed. To learn how:</Empty>
                ) : null
              }
              columns={{
                Deployment: ({ id }) => <ThingLink thing={`deployment/${id}`} />,
                State: ({ state }) => <Status of={state} />,
                Traffic: (one) => allowedVerbs(one).length > 0 && shareText(one.split),
                Application: ({ application }) => application,
                Version: ({ version }) => version,
                Strategy: ({ strategy }) => strategy,
                Requested: ({ requestedAt }) => <Time at={requestedAt} />,
                By: ({ by }) => by,
                Reason: ({ reason }) => reason,
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

/** The view of operations draws it too. */
export function Deployment({ id }: { readonly id: string }) {
  const read = useWorld<DeploymentShown>(apiPaths.deployments.get(id), ["deployment", "placement", "routing"]);
  const { value } = read;
  const isMeasured = !isPast() && ["observing", "waiting", "holding"].includes(value?.state ?? "");
  const traffic = useRead<{ readonly judgement: Judgement | null }>(isMeasured ? apiPaths.deployments.traffic(id) : null, {
    nouns: ["deployment"],
    maxAgeMs: 3_000,
  });
  // While traffic is measured, the live comparison of both sides replaces the one on record.
  const judgement = traffic.value?.judgement ?? value?.judgement ?? null;
  // A candidate that is judged worse gets no button to promote it: that is left to the CLI, which wants --force.
  const isWorse = [value?.judgement, judgement].some((one) => one?.verdict === "worse");
  const verbs = (value === undefined ? [] : allowedVerbs(value)).filter((verb) => verb !== "promote" || !isWorse);
  const atGate = value?.state === "waiting" ? verbs.filter((verb) => verb !== "rollback") : [];
  const hasStopped = ["waiting", "rolling-back", "rolled-back", "failed"].includes(value?.state ?? "");
  const isHindered = value?.rollsBackAt != null || (value?.state === "queued" && value.reason !== "");
  return (
    <>
      <Heading title={id} status={value && <Status of={value.state} />}>
        <Steering id={id} verbs={verbs.filter((verb) => !atGate.some((each) => each === verb))} />
      </Heading>
      <section aria-label="Gate" aria-live="polite">
        {value && hasStopped && (
          <Callout tone={toneOf(value.state)} text={sentenceCase(value.reason || value.state)}>
            <Steering id={id} verbs={atGate} />
          </Callout>
        )}
        {value && isHindered && (
          <Callout tone={value.state === "queued" ? "busy" : "warn"} text={sentenceCase(value.reason)}>
            {value.candidate && <ThingLink thing={`workload/${value.workload}`}>Open {value.workload}</ThingLink>}
          </Callout>
        )}
      </section>
      {value?.rollsBackAt != null && <SecretsOf workload={value.workload} />}
      <Loaded read={read}>{(deployment) => <Details deployment={deployment} judgement={judgement} />}</Loaded>
    </>
  );
}

/** One that is not set is the usual reason why a release does not start. */
function SecretsOf({ workload }: { readonly workload: string }) {
  const { value } = useWorld<WorkloadShown>(apiPaths.workloads.get(workload), ["workload"]);
  return value === undefined ? null : <Secrets workload={value} />;
}

interface EvaluatedDeployment {
  readonly deployment: DeploymentShown;
  readonly judgement: Judgement | null;
}

function Details({ deployment, judgement }: EvaluatedDeployment) {
  const { application, service, version, strategy, state, by, requestedAt, until, rollsBackAt, steps, step, timeline } =
    deployment;
  const titles = steps.map(
    ({ split, observeMs, gate }) =>
      `${gate ? "gate, " : ""}${shareText(split)}${observeMs ? ` for ${durationText(observeMs)}` : ""}`,
  );
  return (
    <>
      <div class="card">
        <Facts
          of={{
            Application: <ThingLink thing={`application/${application}`} />,
            Service: service,
            Version: version,
            Strategy: strategy,
            Requested: [<Time at={requestedAt} />, ` by ${by}`],
            [(until ?? 0) > shown().now ? "This stage ends" : "This stage was due"]: until !== null && <Time at={until} />,
            "Rolls back": rollsBackAt !== null && <Time at={rollsBackAt} />,
          }}
        />
        <Steps titles={titles} current={state === "completed" ? steps.length : step - 1} />
      </div>
      <div class="columns">
        <Sides deployment={deployment} judgement={judgement} />
        <Card title="Timeline">
          <ol class="lines">
            {timeline.toReversed().map(({ at, by: person, what, text }) => (
              <li>
                <Mark tone={toneOf(what)} />
                <p>
                  {sentenceCase(what.replace("-", " "))}
                  {text !== "" && `: ${text}`} {person !== null && <span class="quiet">· {person}</span>}
                </p>
                <Time at={at} />
              </li>
            ))}
          </ol>
        </Card>
      </div>
    </>
  );
}

const ofRequests = (count: number, { requests }: Counts): string =>
  count === 0 ? "0" : `${numberText(count)} (${numberText((100 * count) / requests)}%)`;

function Sides({ deployment: { stable, candidate }, judgement }: EvaluatedDeployment) {
  const figures: Readonly<Record<string, (side: SideShown | null, counts?: Counts) => preact.ComponentChild>> = {
    Release: (side) =>
      side && (
        <ThingLink thing={`workload/${side.workload}`}>
          {side.version ? `${side.release} (version ${side.version})` : side.release}
        </ThingLink>
      ),
    "Ready instances": (side) => side && `${side.ready} of ${side.desired}`,
    Requests: (_side, counts) => counts && numberText(counts.requests),
    Errors: (_side, counts) => counts && ofRequests(counts.errors, counts),
    "Latency, p95": (_side, counts) => (counts?.p95Ms == null ? null : `≤ ${counts.p95Ms} ms`),
    [`Over ${judgement?.slowMs} ms`]: (_side, counts) =>
      judgement?.slowMs == null ? null : counts && ofRequests(counts.slow, counts),
  };
  const rows = Object.entries(figures)
    .map(([title, of]) => [title, of(stable, judgement?.stable), of(candidate, judgement?.candidate)] as const)
    .filter(([, left, right]) => (left ?? right) != null);
  const old = stable?.share ?? 0;
  const next = candidate?.share ?? 0;
  return (
    <Card title="Both versions" tools={judgement && <Status of={judgement.verdict} />}>
      {old + next > 0 && (
        <p class="split">
          <span>Stable {shareText(old)}</span> <b>Candidate {shareText(next)}</b>
          <span class="bar busy" aria-hidden="true">
            <span style={{ width: shareText(next) }} />
          </span>
        </p>
      )}
      <Table
        label="Figures of both versions"
        rows={rows}
        empty={<Empty>Neither version runs any more.</Empty>}
        columns={{ Figure: (row) => row[0], Stable: (row) => row[1], Candidate: (row) => row[2] }}
      />
      {judgement !== null && <p class="more">{sentenceCase(judgement.why)}</p>}
    </Card>
  );
}

function Steering({ id, verbs }: { readonly id: string; readonly verbs: readonly Verb[] }) {
  const paths = apiPaths.deployments;
  return (
    <>
      {verbs.includes("pause") && (
        <Action label="Pause" command={aether`app pause ${id}`} path={paths.pause(id)} done={`${id} is paused.`} />
      )}
      {verbs.includes("resume") && (
        <Action label="Resume" command={aether`app resume ${id}`} path={paths.resume(id)} done={`${id} goes on.`} />
      )}
      {verbs.includes("rollback") && (
        <Action
          label="Roll back"
          command={({ reason }) => aether`app cancel ${id} --reason ${reason}`}
          path={paths.rollback(id)}
          body={(answers) => answers}
          kind="danger"
          question={`Roll back ${id}?`}
          done={`${id} is being rolled back.`}
        >
          <p>All traffic returns to the stable version, and the candidate's instances are stopped.</p>
          <Field label="Reason, for the log" name="reason" />
        </Action>
      )}
      {verbs.includes("promote") && (
        <Action
          label="Promote"
          command={aether`app promote ${id}`}
          path={paths.promote(id)}
          kind="primary"
          done={`${id} goes to its next step.`}
        />
      )}
      {verbs.includes("complete") && (
        <Action
          label="Complete"
          command={aether`app complete ${id}`}
          path={paths.complete(id)}
          kind="primary"
          question={`Complete ${id}?`}
          done={`${id} is being completed.`}
        >
          <p>The old instances are stopped. Going back then takes a new deployment.</p>
        </Action>
      )}
    </>
  );
}
