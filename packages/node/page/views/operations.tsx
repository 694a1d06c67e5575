/** One view for every kind of operation. It is drawn from the steps, waves and blocker that the API gives, so a new kind needs no code here. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { DeploymentSummary } from "@aether/core/internal/delivery/application/shapes";
import type { OperationAnswer, OperationSummary } from "@aether/core/internal/maintenance/operation/routes";
import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { call } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { shown } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Bar, Card, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Timeline } from "../parts/events.tsx";
import { Gate, OperationTools, Plan } from "../parts/operations/gate.tsx";
import { StateBar, StepStrip, Waves } from "../parts/operations/progress.tsx";
import { Provisionings } from "../parts/provision-host.tsx";
import { NodeRole, RoleInstallations } from "../parts/operations/roles.tsx";
import { Targets } from "../parts/operations/targets.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { operationTones, stepsOf } from "../text/operations.ts";
import { withQuery } from "../text/place.ts";
import { toneOf, type Tone } from "../text/tones.ts";
import { counted, durationText, numberText, openingCase, sentenceCase } from "../text/words.ts";
import { Deployment } from "./deployments.tsx";
import { releaseTitle } from "@aether/core/internal/workloads/names/words";

type List = { readonly operations: readonly OperationSummary[] };

const nouns = ["operation", "operation-target", "reboot", "node-reboot"];
/** Those that have failed or are under way come first. */
const targetsMax = 200;
/** What an operation waits for can be in the rows of any noun. */
const blockerAgeMs = 3_000;

const kindText = (kind: string): string => sentenceCase(kind.replaceAll("-", " ").replace(/^vm /, "VM "));

export const view: View = {
  List: Operations,
  // A deployment's id is SERVICE.RELEASE.
  One: ({ id }) => (/^[^/]+\.\d+$/.test(id) ? <Deployment id={id} /> : <Operation id={id} />),
  search: async () =>
    (await call<List>(`${apiPaths.operations.list}?consistency=stale`)).operations
      .toReversed()
      .map(({ id, kind, title, state }) => ({
        kind: kindText(kind),
        name: title,
        detail: id,
        state,
        to: { view: "operations", id },
      })),
  slots: { "node.cards": NodeRole },
};

/** A line of the list. An application's rollout counts its steps, and every other operation its nodes. */
interface Line extends Pick<OperationSummary, "id" | "kind" | "title"> {
  readonly requested: { readonly by: string; readonly at: number };
  readonly state: string;
  readonly tone: Tone;
  readonly isOpen: boolean;
  readonly progress: () => ComponentChildren;
}

const lineOfOperation = ({ counts, total, endedAt, ...one }: OperationSummary): Line => ({
  ...one,
  tone: operationTones[one.state],
  isOpen: endedAt === null,
  progress: () => [<StateBar counts={counts} />, `${numberText(counts.done)} of ${counted(total, "node")}`],
});

function lineOfDeployment({ id, fullName, version, state, step, steps, by, requestedAt }: DeploymentSummary): Line {
  const done = state === "completed" ? steps.length : Math.max(0, step - 1);
  return {
    id,
    state,
    kind: "application-rollout",
    title: `${sentenceCase(releaseTitle(fullName ?? id))}${version && `, version ${version}`}`,
    requested: { by, at: requestedAt },
    tone: toneOf(state),
    isOpen: !["completed", "rolled-back", "failed", "cancelled"].includes(state),
    progress: () => [<Bar part={done / steps.length} tone="good" />, `${done} of ${counted(steps.length, "step")}`],
  };
}

function Operations() {
  const read = useWorld<List>(apiPaths.operations.list, nouns);
  const rollouts = useWorld<{ readonly deployments: readonly DeploymentSummary[] }>(apiPaths.deployments.list, ["deployment"]);
  const lines = useMemo(
    () =>
      [
        ...(read.value?.operations ?? []).map(lineOfOperation),
        ...(rollouts.value?.deployments ?? []).map(lineOfDeployment),
      ].toSorted((a, b) => Number(b.isOpen) - Number(a.isOpen) || b.requested.at - a.requested.at),
    [read.value, rollouts.value],
  );
  const others = shown().operations.filter(({ kind }) => !["operation", "reboot", "deployment"].includes(kind));
  const table = () => (
    <Table
      label="Operations, the open ones first"
      rows={matching(lines, (one) => [one.id, one.kind, one.title, one.state, one.requested.by])}
      keyOf={({ id }) => id}
      empty={lines.length === 0 ? <Empty>No rollout, migration, reboot or upgrade has run lately.</Empty> : null}
      columns={{
        Operation: ({ id, title }) => <a href={href({ view: "operations", id })}>{title}</a>,
        State: ({ state, tone }) => <Status of={state} tone={tone} />,
        Kind: ({ kind }) => kindText(kind),
        Done: ({ progress }) => <span class="status">{progress()}</span>,
        Requested: ({ requested }) => <Time at={requested.at} />,
        By: ({ requested }) => requested.by,
      }}
    />
  );
  return (
    <>
      <Heading title="Operations">
        <Search label="Filter operations" />
      </Heading>
      <div class="card">
        <Loaded read={read}>{() => <Loaded read={rollouts}>{table}</Loaded>}</Loaded>
      </div>
      <Provisionings />
      <RoleInstallations />
      {others.length > 0 && (
        <Card title="Other work under way">
          <Table
            label="Drains, fences and installations"
            rows={others}
            keyOf={({ kind, thing }) => kind + thing}
            columns={{
              Kind: ({ kind }) => sentenceCase(kind),
              State: ({ thing, text }) => <ThingLink thing={thing}>{openingCase(text, thing.split("/")[1])}</ThingLink>,
              Since: ({ since }) => <Time at={since} />,
            }}
          />
        </Card>
      )}
    </>
  );
}

/** A link to a target has the id OPERATION/NODE. */
function Operation({ id: address }: { readonly id: string }) {
  const [id = "", node] = address.split("/");
  const read = useWorld<OperationAnswer>(withQuery(apiPaths.operations.get(id), { limit: targetsMax }), nouns, blockerAgeMs);
  const { value } = read;
  return (
    <>
      <Heading
        title={value === undefined ? `Operation ${id}` : `${kindText(value.kind)}: ${value.title}`}
        status={value && <Status of={value.state} tone={operationTones[value.state]} />}
      >
        {value && <OperationTools operation={value} />}
      </Heading>
      <Loaded read={read}>
        {(operation) => (
          <>
            <Gate operation={operation} />
            <Summary operation={operation} />
            {operation.total > 1 && <Waves operation={operation} />}
            <Targets operation={operation} linked={node} />
            <div class="columns">
              <Timeline things={[`operation/${id}`, `operation-target/${id}/*`, `reboot/${id}`]} />
              <Card title="Plan">
                <Plan operation={operation} />
              </Card>
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

function Summary({ operation }: { readonly operation: OperationAnswer }) {
  const {
    id,
    requested,
    reason,
    approved,
    approvals = approved ? [approved] : [],
    endedAt,
    policy,
    total,
    targets,
    wayBack,
  } = operation;
  const isGoingBack = targets.some(({ step }) => wayBack.includes(step ?? ""));
  return (
    <div class="card">
      <Facts
        of={{
          Operation: <code>{id}</code>,
          Requested: [<Time at={requested.at} />, ` by ${requested.by}`],
          Reason: reason,
          "Approved by": approvals.map(({ by }) => by).join(" and "),
          Ended: endedAt !== null && <Time at={endedAt} />,
          "Unavailable at most": total > 1 && policy.maxUnavailable,
          "Soak between waves": total > 1 && policy.soakMs > 0 && durationText(policy.soakMs),
          "Never together": total > 1 && policy.failureDomain !== null && `nodes that differ in ${policy.failureDomain}`,
          Windows: policy.windows.join("; "),
        }}
      />
      <StepStrip label="Steps" steps={stepsOf(operation)} commitPoint={wayBack.length > 0 ? operation.commitPoint : ""} />
      {isGoingBack && <StepStrip label="The way back" steps={stepsOf(operation, wayBack)} isTitled />}
    </div>
  );
}
