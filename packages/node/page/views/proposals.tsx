/** Proposals, and one with the cluster's plan and the buttons that end it. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { FileChange } from "@aether/core/internal/sources/file/routes";
import type { ProposedChange } from "@aether/core/internal/sources/proposal/events";
import type { ProposalShown, ProposalSummary, ProposedPlan } from "@aether/core/internal/sources/proposal/routes";
import { noStakes } from "@aether/core/internal/cluster/consent/shapes";
import { formatStakes } from "@aether/core/internal/storage/consent/text";
import { call } from "../data/api.ts";
import { isPast } from "../data/state.ts";
import { useRead, useWorld, type Read } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, Field } from "../parts/action.tsx";
import { RequestedRelease } from "../parts/application/acts.tsx";
import { Callout, Card, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Acts } from "../parts/act.tsx";
import { FitWarnings } from "../parts/fit-warnings.tsx";
import { consentToAll, namesToConfirm, StakesList } from "../parts/stakes.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import type { Tone } from "../text/tones.ts";
import { openingCase, sentenceCase } from "../text/words.ts";

interface Listed {
  readonly proposals: ProposalSummary[];
}

const tones: Readonly<Record<ProposalSummary["state"], Tone>> = {
  open: "warn",
  approved: "good",
  rejected: "idle",
  expired: "idle",
};
const verbs: Readonly<Record<string, string>> = { add: "Adds", remove: "Removes" };

const State = ({ of: { state, refusal } }: { readonly of: ProposalSummary & Partial<Pick<ProposalShown, "refusal">> }) =>
  refusal?.reason === "stale" ? <Status of="stale" tone="idle" /> : <Status of={state} tone={tones[state]} />;
const listObjects = ({ changes }: ProposalSummary): string => changes.map(({ kind, name }) => `${kind} ${name}`).join(", ");

/** An author could disguise a value with characters that are invisible, or that turn the direction of writing. */
const withVisibleControls = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Cf}]/gu, (found) => `\\u{${found.codePointAt(0)?.toString(16)}}`);

function Proposals() {
  const read = useWorld<Listed>(apiPaths.proposals.list, ["proposal"]);
  const none = <Empty command="aether proposal create --help">Nobody has proposed a change in the last week.</Empty>;
  return (
    <>
      <Heading title="Proposals">
        <Search label="Filter proposals" />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ proposals }) => (
            <Table
              label="Proposals"
              rows={matching(proposals, (proposal) => [proposal.id, proposal.state, proposal.author, listObjects(proposal)])}
              keyOf={({ id }) => id}
              empty={proposals.length === 0 ? none : null}
              columns={{
                Proposal: ({ id }) => <ThingLink thing={`proposal/${id}`} />,
                State: (proposal) => <State of={proposal} />,
                Changes: listObjects,
                Author: ({ author }) => author,
                Made: ({ createdAt }) => <Time at={createdAt} />,
                "Ended by": ({ ended }) => ended?.by,
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

function OneProposal({ id }: { readonly id: string }) {
  const nouns = ["proposal", "app-service", "deployment", "workload", "volume"];
  // Each reading plans again, and asks the nodes for bids.
  const present = useRead<ProposalShown>(isPast() ? null : apiPaths.proposals.get(id), { nouns, restFactor: 2 });
  const past = usePastProposal(id);
  const read = isPast() ? past : present;
  return (
    <>
      <Heading title={`Proposal ${id}`} status={read.value && <State of={read.value} />}>
        {read.value?.state === "open" && <Decision proposal={read.value} />}
      </Heading>
      <Loaded read={read}>{(proposal) => <Details proposal={proposal} />}</Loaded>
    </>
  );
}

/** Only the present can be planned, so in the past a proposal has just the list of its changes. */
function usePastProposal(id: string): Read<ProposalShown> {
  const { value, ...read } = useWorld<Listed>(isPast() ? apiPaths.proposals.list : null, []);
  if (value === undefined) return read;
  const found = value.proposals.find((proposal) => proposal.id === id);
  if (found === undefined) return { problem: { reason: "not_found", message: `there was no proposal ${id} then`, hint: "" } };
  return { value: { ...found, plan: null, refusal: null } };
}

function Details({ proposal }: { readonly proposal: ProposalShown }) {
  const { state, author, reason, createdAt, expires, ended, plan, refusal } = proposal;
  return (
    <>
      <Acts>{ended !== null && <Outcome of={proposal} ended={ended} />}</Acts>
      {refusal !== null && <Callout tone={plan === null ? "warn" : "idle"} text={`${openingCase(refusal.message)}.`} />}
      <Card title="The cluster's plan">
        <div class="proposed">{plan === null ? <Submitted of={proposal} /> : <Plan of={plan} />}</div>
      </Card>
      <div class="card">
        <Facts
          of={{
            Author: author,
            Made: <Time at={createdAt} />,
            Expires: ended === null && <Time at={expires} />,
            [sentenceCase(state)]: ended && [<Time at={ended.at} />, ended.by !== null && ` by ${ended.by}`],
            Answer: ended?.reason,
          }}
        />
      </div>
      <Card title="The author's reason">
        <p class="proposed">{reason}</p>
      </Card>
    </>
  );
}

/** The releases that an approval has begun. */
function Outcome({ of, ended }: { readonly of: ProposalShown; readonly ended: NonNullable<ProposalShown["ended"]> }) {
  if (of.state !== "approved") return null;
  const applications = of.changes.filter(({ kind, action }) => kind === "application" && action !== "remove");
  // The entry of the approval requests the deployments.
  return applications.map(({ name }) => <RequestedRelease key={name} application={name} requestedAt={ended.at} />);
}

/** Where the member's log no longer has the submission, only the titles are left. */
function Submitted({ of: { id, changes } }: { readonly of: ProposalShown }) {
  const { value } = useRead<{ readonly changes: readonly FileChange[] }>(apiPaths.proposals.submitted(id));
  return value?.changes.map((change) => <Change of={change} />) ?? changes.map((change) => <Title of={change} />);
}

const Title = ({ of: { kind, name, action } }: { readonly of: ProposedChange }) => (
  <h3>
    {verbs[action] ?? "Changes"} the {kind} <ThingLink thing={`${kind}/${name}`} />
  </h3>
);

const Plan = ({ of: plan }: { readonly of: ProposedPlan }) => (
  <>
    {plan.changes.map((change) => (
      <Change of={change} />
    ))}
    {formatStakes(plan.stakes ?? noStakes).map((line) => (
      <Callout tone="warn" text={`At stake: ${line}`} />
    ))}
    <Warnings of={plan} />
    {plan.notes.map((note) => (
      <p class="quiet">Note: {note}</p>
    ))}
  </>
);

/** Unlike the editor's review, it shortens no value, because the reader has not written the file. */
const Change = ({ of: change }: { readonly of: FileChange }) => (
  <div class="patch">
    <Title of={change} />
    {change.keys.length > 0 && (
      <pre>
        {change.keys.map(({ key, before, after }) => [
          before !== null && <del>{withVisibleControls(`- ${key} = ${before}`)}</del>,
          after !== null && <ins>{withVisibleControls(`+ ${key} = ${after}`)}</ins>,
        ])}
      </pre>
    )}
  </div>
);

const Warnings = ({ of: { warnings, fit } }: { readonly of: ProposedPlan }) => (
  <>
    {warnings.map((warning) => (
      <Callout tone="warn" text={warning} />
    ))}
    <FitWarnings of={fit} />
  </>
);

function Decision({ proposal }: { readonly proposal: ProposalShown }) {
  const { id, author, plan, refusal } = proposal;
  const consent = consentToAll(plan?.stakes);
  return (
    <>
      {plan !== null && refusal === null && (
        <Action
          label="Approve"
          kind="primary"
          command={aether`proposal approve ${id} --confirm-volume ${namesToConfirm(plan.stakes)}`}
          path={apiPaths.proposals.approve(id)}
          body={() => consent}
          question={`Apply the proposal of ${author}?`}
          done="The proposal is approved."
        >
          <p>The cluster changes {listObjects(proposal)} in your name, exactly as the plan says.</p>
          <Warnings of={plan} />
          <StakesList stakes={plan.stakes} />
        </Action>
      )}
      <Action
        label="Reject"
        command={({ reason }) => aether`proposal reject ${id} --reason ${reason}`}
        path={apiPaths.proposals.reject(id)}
        body={({ reason }) => ({ reason })}
        question={`Reject the proposal of ${author}?`}
        done="The proposal is rejected."
      >
        <Field label="Reason, for the author" name="reason" />
      </Action>
    </>
  );
}

export const view: View = {
  List: Proposals,
  One: OneProposal,
  search: async () =>
    (await call<Listed>(`${apiPaths.proposals.list}?consistency=stale`)).proposals.map((proposal) => ({
      kind: "Proposal",
      name: proposal.id,
      state: proposal.state,
      detail: `${proposal.author}: ${listObjects(proposal)}`,
      to: { view: "proposals", id: proposal.id },
    })),
};
