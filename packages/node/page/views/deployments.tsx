/**
 * The list of deployments, and the page of one, with its stable version and its candidate side by side.
 *
 * The page of a deployment decides, in this order, because each step needs the one before:
 * 1. which comparison of the two versions it shows: the live one while traffic is measured, and otherwise the last one on record;
 * 2. which buttons it offers: those that the deployment's state allows, without "Promote" for a candidate that is judged worse;
 * 3. where the buttons stand: in the heading, except that during a wait those that go on stand in the callout that explains the wait.
 *
 * Every button is an `Action`, which is not drawn for a viewer, in the past, offline or without a quorum. Shares of traffic are counted in
 * 1/10,000, and `shareText` writes them as percentages.
 */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type {
  DeploymentShown,
  DeploymentSummary,
  InstanceProgress,
  SideShown,
} from "@aether/core/internal/delivery/application/shapes";
import { splitsVisitors } from "@aether/core/internal/delivery/application/traffic-split";
import type { Counts, Judgement } from "@aether/core/internal/delivery/deployment/canary-analysis";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { ComponentChild } from "preact";
import { call } from "../data/api.ts";
import { isPast, shown } from "../data/state.ts";
import { useRead, useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { DeploymentState } from "../parts/applications.tsx";
import { Callout, Card, Empty, Facts, Heading, Loaded, Mark, Status, ThingLink, Time } from "../parts/basics.tsx";
import { LastLines, LogLink } from "../parts/last-lines.tsx";
import { Steps } from "../parts/steps.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { Secrets } from "../parts/workload/definition.tsx";
import { allowedVerbs, type Verb } from "../text/steering.ts";
import type { Hit } from "../text/search.ts";
import { toneOf } from "../text/tones.ts";
import { durationText, numberText, sentenceCase, shareText } from "../text/words.ts";
import { releaseTitle, shownName, splitEnding, withoutApplication } from "@aether/core/internal/workloads/names/words";
import { Acts } from "../parts/act.tsx";
import { RequestedRelease } from "../parts/application/acts.tsx";
import { Steering } from "../parts/steering.tsx";

interface DeploymentList {
  readonly deployments: readonly DeploymentSummary[];
}

interface EvaluatedDeployment {
  readonly deployment: DeploymentShown;
  /** The comparison of the candidate's traffic with the stable version's. Null if there is none. */
  readonly judgement: Judgement | null;
}

type State = DeploymentSummary["state"];

/** In these states the page asks for the live comparison. */
const measuredStates: ReadonlySet<State> = new Set(["observing", "waiting", "holding"]);
/** In these states the deployment does not go forward, and a callout says why. */
const stoppedStates: ReadonlySet<State> = new Set(["waiting", "rolling-back", "rolled-back", "failed", "cancelled"]);
/** Measurements are not in the log, so no event announces new ones. The comparison is read again once it is this old. */
const trafficAgeMsMax = 3_000;

export const view: View = { List: Deployments, One: Deployment, search };

/** The search finds an action's button by its label. A summary has no verdict, so "Promote" is listed even for a candidate that is judged worse. */
async function search(): Promise<readonly Hit[]> {
  const { deployments } = await call<DeploymentList>(`${apiPaths.deployments.list}?consistency=stale`);
  return deployments.map((deployment) => ({
    kind: "Deployment",
    name: releaseTitle(shownName(deployment.id, deployment.fullName)),
    to: { view: "deployments", id: deployment.id },
    state: deployment.state,
    detail: `${deployment.application} ${deployment.version}`,
    actions: allowedVerbs(deployment).map(buttonLabel),
  }));
}

const buttonLabel = (verb: Verb): string => (verb === "rollback" ? "Roll back" : sentenceCase(verb));

function Deployments() {
  const read = useWorld<DeploymentList>(apiPaths.deployments.list, ["deployment"]);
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
              rows={filterAndSort(deployments)}
              keyOf={({ id }) => id}
              // With null, a table whose rows are all filtered out says "Nothing matches."
              empty={
                deployments.length === 0 ? (
                  <Empty command="aether deploy --help">Nothing was deployed. To learn how:</Empty>
                ) : null
              }
              columns={{
                Deployment: ({ id, fullName }) => (
                  <ThingLink thing={`deployment/${id}`}>{sentenceCase(releaseTitle(shownName(id, fullName)))}</ThingLink>
                ),
                State: (deployment) => <DeploymentState of={deployment} />,
                Traffic: (deployment) =>
                  isSteerable(deployment) && !deployment.isUntried && splitsVisitors(deployment) && shareText(deployment.split),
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

/** The deployments that match the filter in the address, the newest first. */
function filterAndSort(deployments: readonly DeploymentSummary[]): readonly DeploymentSummary[] {
  const matches = matching(deployments, ({ id, fullName, application, version, state, by }) => [
    id,
    fullName,
    application,
    version,
    state,
    by,
  ]);
  return matches.toSorted((a, b) => b.requestedAt - a.requestedAt);
}

/** True from "queued" to "holding". False once the deployment drains, rolls back or has ended: the list then shows no share of traffic. */
const isSteerable = (deployment: DeploymentSummary): boolean => allowedVerbs(deployment).length > 0;

/** The page of one deployment. The view of operations draws it too. */
export function Deployment({ id }: { readonly id: string }) {
  const read = useWorld<DeploymentShown>(apiPaths.deployments.get(id), ["deployment", "placement", "routing"]);
  const deployment = read.value;
  const isMeasured = !isPast() && deployment !== undefined && measuredStates.has(deployment.state) && !deployment.isUntried;
  // Without a path, `useRead` sends no request and has no value.
  const traffic = useRead<{ readonly judgement: Judgement | null }>(isMeasured ? apiPaths.deployments.traffic(id) : null, {
    nouns: ["deployment"],
    maxAgeMs: trafficAgeMsMax,
  });
  const judgement = traffic.value?.judgement ?? deployment?.judgement ?? null;
  const verbs = deployment === undefined ? [] : offeredVerbs({ deployment, judgement });
  // "Roll back" stays in the heading during a wait, too.
  const standsAtGate = (verb: Verb): boolean => deployment?.state === "waiting" && verb !== "rollback";
  return (
    <>
      <Heading
        title={sentenceCase(releaseTitle(shownName(id, deployment?.fullName)))}
        status={deployment && <DeploymentState of={deployment} />}
      >
        <Steering id={id} fullName={deployment?.fullName} verbs={verbs.filter((verb) => !standsAtGate(verb))} />
      </Heading>
      <Acts>
        {deployment?.state === "completed" && (
          <RequestedRelease application={deployment.application} requestedAt={deployment.requestedAt} />
        )}
      </Acts>
      <section aria-label="Gate" aria-live="polite">
        {deployment && stoppedStates.has(deployment.state) && (
          <Callout tone={toneOf(deployment.state)} text={sentenceCase(deployment.reason || deployment.state)}>
            <Steering id={id} fullName={deployment?.fullName} verbs={verbs.filter(standsAtGate)} />
            {hasOnlyLogsOnNodes(deployment) && <ReleaseLogLink of={deployment} />}
          </Callout>
        )}
        {deployment?.isUntried && <Untried deployment={deployment} />}
        {deployment && (isStartBlocked(deployment) || isQueuedWithReason(deployment)) && (
          <Callout tone={deployment.state === "queued" ? "busy" : "warn"} text={sentenceCase(deployment.reason)}>
            {deployment.candidate && <ThingLink thing={`workload/${deployment.workload}`}>Its instances</ThingLink>}
          </Callout>
        )}
      </section>
      <LastLines of={deployment?.lastLines} />
      {deployment && isStartBlocked(deployment) && <SecretsOf workload={deployment.workload} />}
      <Loaded read={read}>{(loaded) => <Details deployment={loaded} judgement={judgement} />}</Loaded>
    </>
  );
}

/**
 * `allowedVerbs` gives the verbs that the cluster accepts in the deployment's state. A candidate that is judged worse gets no button to
 * promote it: that is left to the command line, which demands --force. The verdict on record counts even if the live one is better.
 */
function offeredVerbs({ deployment, judgement }: EvaluatedDeployment): readonly Verb[] {
  const isJudgedWorse = deployment.judgement?.verdict === "worse" || judgement?.verdict === "worse";
  const needsForce = isJudgedWorse || deployment.isSuspended === true;
  // Completing a release that has never run would take its way back.
  if (deployment.isUntried) return ["rollback"];
  return allowedVerbs(deployment).filter((verb) => verb !== "promote" || !needsForce);
}

/** The member sets `rollsBackAt` while something keeps the candidate's instances from starting, and for some suspensions. */
const isStartBlocked = ({ rollsBackAt, isSuspended }: DeploymentShown): boolean => rollsBackAt != null && isSuspended !== true;

/** A release that was rolled back for its answers has no instance that failed, so the members have kept no lines. */
const hasOnlyLogsOnNodes = ({ state, lastLines }: DeploymentShown): boolean =>
  lastLines === undefined && (state === "rolled-back" || state === "failed");

/** Leads to the newest instance that was placed before the rollback began. Later ones run the earlier release. */
function ReleaseLogLink({ of: { workload, requestedAt, since, timeline } }: { readonly of: DeploymentShown }) {
  const { instances = [], earlier = [] } = useWorld<WorkloadShown>(apiPaths.workloads.get(workload), ["placement"]).value ?? {};
  const takenBackAt = timeline.find(({ what }) => what === "rolling-back")?.at ?? since;
  const own = [...instances, ...earlier].find(({ placedAt }) => placedAt >= requestedAt && placedAt <= takenBackAt);
  return <LogLink workload={workload} placement={own?.placement} />;
}

function Untried({ deployment: { application } }: { readonly deployment: DeploymentShown }) {
  return (
    <Callout tone="idle" text={`${application} is stopped. Its start tries this release, and rolls it back if it fails.`}>
      <ThingLink thing={`application/${application}`}>Open {application}</ThingLink>
    </Callout>
  );
}

/** The reason names what the deployment waits for, such as a job that runs before the release. */
const isQueuedWithReason = ({ state, reason }: DeploymentShown): boolean => state === "queued" && reason !== "";

/** The candidate's secrets, because a secret that is not set is the usual reason why a release does not start. */
function SecretsOf({ workload }: { readonly workload: string }) {
  const { value } = useWorld<WorkloadShown>(apiPaths.workloads.get(workload), ["workload"]);
  return value === undefined ? null : <Secrets workload={value} />;
}

function Details({ deployment, judgement }: EvaluatedDeployment) {
  const { application, service, version, strategy, state, by, requestedAt, until, rollsBackAt, steps, step, timeline } =
    deployment;
  // `shown().now` is the time of the moment that the page shows, which may be a past one.
  const isStageEndAhead = until !== null && until > shown().now;
  const stageEndLabel = isStageEndAhead ? "This stage ends" : "This stage was due";
  // The API counts steps from 1. An index after the last step marks all of them as done.
  const currentStepIndex = state === "completed" ? steps.length : step - 1;
  const isTakenBack = stoppedStates.has(state) && state !== "waiting";
  return (
    <>
      <div class="card">
        {/* `Facts` leaves out a line whose value is false or empty. */}
        <Facts
          of={{
            Application: <ThingLink thing={`application/${application}`} />,
            Service: splitEnding(withoutApplication(deployment.fullName ?? service)).name,
            Version: version,
            Strategy: strategy,
            Requested: [<Time at={requestedAt} />, ` by ${by}`],
            [stageEndLabel]: until !== null && <Time at={until} />,
            "Rolls back": rollsBackAt !== null && <Time at={rollsBackAt} />,
          }}
        />
        {/* A deployment that was taken back is at no step, and one at "100%" would look complete. */}
        {!isTakenBack && !deployment.isUntried && splitsVisitors(deployment) && (
          <Steps titles={steps.map(stepTitle)} current={currentStepIndex} />
        )}
      </div>
      {deployment.instances && !deployment.isUntried && <Instances of={deployment.instances} />}
      <div class={deployment.isUntried ? undefined : "columns"}>
        <Sides deployment={deployment} judgement={judgement} />
        <Card title="Timeline">
          <ol class="lines">
            {timeline.toReversed().map((entry) => (
              <li>
                <Mark tone={toneOf(entry.what)} />
                <p>
                  {sentenceCase(entry.what.replace("-", " "))}
                  {entry.text !== "" && `: ${entry.text}`} {entry.by !== null && <span class="quiet">· {entry.by}</span>}
                </p>
                <Time at={entry.at} />
              </li>
            ))}
          </ol>
        </Card>
      </div>
    </>
  );
}

/** Of a service with volumes, whose instances are replaced one after another. */
function Instances({ of }: { readonly of: readonly InstanceProgress[] }) {
  return (
    <Card title="Instances">
      <ol class="lines">
        {of.map(({ name, stage, text }) => (
          <li>
            <Mark tone={stageTones[stage]} />
            <p>
              {name} {text}
            </p>
          </li>
        ))}
      </ol>
    </Card>
  );
}

const stageTones = {
  pending: "idle",
  stopping: "busy",
  starting: "busy",
  proving: "busy",
  failing: "bad",
  done: "good",
} as const;

/** Such as "gate, 25% for 10 min". */
function stepTitle({ split, observeMs, gate }: DeploymentShown["steps"][number]): string {
  const gateText = gate ? "gate, " : "";
  const observationText = observeMs ? ` for ${durationText(observeMs)}` : "";
  return `${gateText}${shareText(split)}${observationText}`;
}

/** Both sides are null unless the deployment is under way. The counts of requests outlast them, in the judgement on record. */
function Sides({ deployment, judgement }: EvaluatedDeployment) {
  const stableShare = deployment.stable?.share ?? 0;
  const candidateShare = deployment.candidate?.share ?? 0;
  if (deployment.isUntried) return null;
  return (
    <Card title="Both versions" tools={judgement && <Status of={judgement.verdict} />}>
      {splitsVisitors(deployment) && stableShare + candidateShare > 0 && (
        <p class="split">
          <span>Stable {shareText(stableShare)}</span> <b>Candidate {shareText(candidateShare)}</b>
          <span class="bar busy" aria-hidden="true">
            <span style={{ width: shareText(candidateShare) }} />
          </span>
        </p>
      )}
      <Table
        label="Figures of both versions"
        rows={figureRows({ deployment, judgement })}
        empty={<Empty>{outcomeText(deployment)}</Empty>}
        columns={{ Figure: (row) => row.title, Stable: (row) => row.stable, Candidate: (row) => row.candidate }}
      />
      {judgement !== null && <p class="more">{sentenceCase(judgement.why)}</p>}
    </Card>
  );
}

/** What stands in the place of the figures, for a deployment that is not under way. */
function outcomeText({ state, release, from }: DeploymentShown): string {
  if (state === "queued") return `Release ${release} has not started yet.`;
  if (state === "cancelled") return `Release ${release} was never started.`;
  if (state === "draining" || state === "completed") return `Release ${release} became the stable version.`;
  if (from === null) return `Release ${release} was stopped. The service had no earlier version.`;
  return state === "failed" ? `The service did not recover with release ${from}.` : `The service went back to release ${from}.`;
}

/** One figure of one version. Null or undefined if that version lacks it. */
type Figure = (side: SideShown | null, counts: Counts | undefined) => ComponentChild;

/** One row for each figure that at least one of the two versions has. */
function figureRows({ deployment, judgement }: EvaluatedDeployment) {
  const figures: Record<string, Figure> = {
    Release: (side) =>
      side && (
        <ThingLink thing={`workload/${side.workload}`}>
          {side.version ? `${side.release} (version ${side.version})` : side.release}
        </ThingLink>
      ),
    "Ready instances": (side) => side && `${side.ready} of ${side.desired}`,
    Requests: (_side, counts) => counts && numberText(counts.requests),
    Errors: (_side, counts) => counts && countWithPercent(counts.errors, counts.requests),
    "Latency, p95": (_side, counts) => (counts?.p95Ms == null ? null : `≤ ${counts.p95Ms} ms`),
  };
  // Slow requests have a row only if the judgement names the latency from which a request counts as slow.
  if (judgement?.slowMs != null)
    figures[`Over ${judgement.slowMs} ms`] = (_side, counts) => counts && countWithPercent(counts.slow, counts.requests);
  const rows = Object.entries(figures).map(([title, figure]) => ({
    title,
    stable: figure(deployment.stable, judgement?.stable),
    candidate: figure(deployment.candidate, judgement?.candidate),
  }));
  return rows.filter(({ stable, candidate }) => stable != null || candidate != null);
}

/** Such as "3 (1.5%)". A count of zero has no percentage, so a version without requests causes no division by zero. */
const countWithPercent = (count: number, requests: number): string =>
  count === 0 ? "0" : `${numberText(count)} (${numberText((100 * count) / requests)}%)`;
