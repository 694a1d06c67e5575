/** Git sources, and one with its commit, what waits, and its drift. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Commit, Summary } from "@aether/core/internal/sources/git-source/events";
import type { DriftPatch } from "@aether/core/internal/sources/git-source/routes";
import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { explainWait } from "@aether/core/internal/sources/git-source/volume-reasons";
import { call, failure } from "../data/api.ts";
import { mayChange } from "../data/state.ts";
import { useRead, useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, type Running } from "../parts/action.tsx";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Mark, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Timeline } from "../parts/events.tsx";
import { Field, Select } from "../parts/form.tsx";
import { LastLines } from "../parts/last-lines.tsx";
import { Patch } from "../parts/patch.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import type { Tone } from "../text/tones.ts";
import { counted, durationText, hintText } from "../text/words.ts";

type Source = GitSourceShown;

const nouns = ["git-source", "ownership", "deployment"];
const tones: Readonly<Record<Source["state"], Tone>> = {
  stopped: "bad",
  suspended: "idle",
  unreachable: "warn",
  refused: "bad",
  waiting: "warn",
  new: "busy",
  progressing: "busy",
  failed: "bad",
  healthy: "good",
};

const State = ({ of: { state } }: { readonly of: Source }) => <Status of={state} tone={tones[state]} />;
const CommitLine = ({ of: { id, subject, author, signer } }: { readonly of: Commit }) => (
  <span>
    <code>{id.slice(0, 8)}</code> {subject}{" "}
    <span class="quiet">
      by {author}
      {signer !== null && `, signed by ${signer}`}
    </span>
  </span>
);

function Sources() {
  const read = useWorld<{ sources: Source[] }>(apiPaths.git.list, nouns);
  const none = (
    <Empty command="aether git add --help">The cluster follows no repository. To have it apply each commit of one:</Empty>
  );
  return (
    <>
      <Heading title="Git sources">
        <Search label="Filter sources" />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ sources }) => (
            <Table
              label="Git sources"
              rows={matching(sources, ({ name, state, spec }) => [name, state, spec.url, spec.tenant])}
              keyOf={({ name }) => name}
              empty={sources.length === 0 ? none : null}
              columns={{
                Source: ({ name }) => <ThingLink thing={`git-source/${name}`} />,
                State: (source) => <State of={source} />,
                Drift: ({ drifted }) => (drifted === 0 ? "none" : <Status of={counted(drifted, "object")} tone="warn" />),
                Objects: ({ objects }) => objects,
                Commit: ({ applied }) => applied && <CommitLine of={applied.commit} />,
                Applied: ({ applied }) => applied && <Time at={applied.at} />,
                Tenant: ({ spec }) => spec.tenant,
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

function OneSource({ id }: { readonly id: string }) {
  const read = useWorld<Source>(apiPaths.git.get(id), nouns);
  return (
    <>
      <Heading title={id} status={read.value && <State of={read.value} />}>
        {read.value && <Steering source={read.value} />}
      </Heading>
      <Loaded read={read}>{(source) => <Details source={source} />}</Loaded>
    </>
  );
}

function Details({ source }: { readonly source: Source }) {
  const { name, state, reason, spec, suspended, fetchFault, statusFault, refused, applied, held } = source;
  const others = { refuse: "are refused", record: "are recorded", correct: "are undone" }[spec.drift];
  return (
    <>
      {["stopped", "failed"].includes(state) && <Callout tone="bad" text={`It has ${state}: ${reason}`} />}
      {suspended !== null && state !== "stopped" && (
        <Callout
          tone="idle"
          text={[
            `Suspended by ${suspended.by}: ${suspended.reason}. `,
            suspended.until !== null && ["It resumes ", <Time at={suspended.until} />, "."],
          ]}
        />
      )}
      {fetchFault !== null && <Callout tone="warn" text={`It cannot be fetched: ${fetchFault.text}`} />}
      {statusFault !== null && <Callout tone="warn" text={`The forge gets no commit statuses: ${statusFault.text}`} />}
      {held.map(({ object, reason: why }) => (
        <Callout tone="warn" text={[<ThingLink thing={object} />, ` is held until its file changes: ${why}`]} />
      ))}
      <LastLines of={applied?.lastLines} />
      <div class="card">
        <Facts
          of={{
            Repository: spec.url,
            Follows: spec.appName === undefined ? spec.ref : `${spec.ref}, as the application ${spec.appName}`,
            Paths: spec.paths.join(" "),
            Polled: `every ${durationText(spec.intervalMs)}`,
            Objects: source.objects,
            "Changes by others": others,
            Prunes: spec.prune ? "yes" : "no",
            Stage: spec.stage,
            Tenant: spec.tenant,
          }}
        />
      </div>
      <div class="columns">
        <div>
          {refused !== null && (
            <Card title="The newest commit is refused">
              <ul class="lines">
                <li>
                  <CommitLine of={refused.commit} />
                </li>
                {refused.faults.map(({ message, hint }) => (
                  <li>
                    <Mark tone="bad" />
                    <p>
                      {message}. <span class="quiet">{hintText(hint)}</span>
                    </p>
                  </li>
                ))}
              </ul>
            </Card>
          )}
          {source.waiting !== null && <Waiting name={name} waiting={source.waiting} />}
          <Drift source={source} />
          <Card title="Applied commit" tools={applied && <Time at={applied.at} />}>
            {applied === null ? (
              <Empty>No commit has been applied yet.</Empty>
            ) : (
              <Changes commit={applied.commit} plan={applied.plan} />
            )}
          </Card>
        </div>
        <Timeline things={[`git-source/${name}`]} />
      </div>
    </>
  );
}

const verbs: Readonly<Record<string, string>> = { add: "adds", remove: "removes", own: "takes over", disown: "lets go of" };

const Changes = ({ commit, plan: { count, changes, notes } }: { readonly commit: Commit; readonly plan: Summary }) => (
  <ul class="lines">
    <li>
      <CommitLine of={commit} />
    </li>
    {changes.map(({ kind, name, action }) => (
      <li>
        <p>
          {verbs[action] ?? "changes"} the {kind} <ThingLink thing={`${kind}/${name}`} />
        </p>
      </li>
    ))}
    {count > changes.length && <li>and {count - changes.length} more</li>}
    {notes.map((note) => (
      <li class="quiet">Note: {note}</li>
    ))}
  </ul>
);

function Waiting({ name, waiting }: { readonly name: string; readonly waiting: NonNullable<Source["waiting"]> }) {
  const { commit, plan, digest, approvedBy, volumes: confirmVolumes = [] } = waiting;
  const reasons = explainWait(waiting);
  // Its key closes the question when another plan comes to wait: an approval is of the plan that was read.
  const approve = (
    <Action
      key={digest}
      label="Approve"
      kind="primary"
      command={aether`git approve ${name} --digest ${digest}`}
      path={apiPaths.git.approve(name)}
      body={() => (confirmVolumes.length === 0 ? { digest } : { digest, confirmVolumes })}
      question={`Apply commit ${commit.id.slice(0, 8)}?`}
      done="The commit is approved."
    >
      {reasons.map((reason) => (
        <Callout tone="warn" text={reason} />
      ))}
    </Action>
  );
  return (
    <Card title="A commit waits for approval" tools={approvedBy === null ? approve : `approved by ${approvedBy}`}>
      {reasons.map((reason) => (
        <Callout tone="warn" text={reason} />
      ))}
      <Changes commit={commit} plan={plan} />
    </Card>
  );
}

function Drift({ source: { name, drift, drifted, applied } }: { readonly source: Source }) {
  const path = apiPaths.git.patch(name);
  const read = useRead<DriftPatch>(drifted > 0 && applied !== null && mayChange(path, "GET") ? path : null, {
    nouns: ["ownership"],
  });
  return (
    <Card title="Drift" tools={drifted > drift.length && `the first ${drift.length} of ${drifted}`}>
      <Table
        label="Objects that others have changed"
        rows={drift}
        empty={<Empty>Nobody else has changed its objects.</Empty>}
        columns={{
          Object: ({ object }) => <ThingLink thing={object}>{object.replace("/", " ")}</ThingLink>,
          "Changed by": ({ by }) => by,
          When: ({ at }) => <Time at={at} />,
        }}
      />
      {drifted > 0 && mayChange(path, "GET") && (
        <Loaded read={read}>
          {(patch) => (
            <Patch name={name} of={patch}>
              <Command text={aether`git patch ${name} | git apply`} />
            </Patch>
          )}
        </Loaded>
      )}
    </Card>
  );
}

const pollsMax = 150;

/** Until the outcome of the poll is in the log. The member holds each request for up to 2 s. */
async function sync(name: string, { report }: Running): Promise<void> {
  for (let round: string | undefined = undefined, polls: number = 0; polls < pollsMax; polls++) {
    const answer: { round: string; done: boolean } = await call(apiPaths.git.sync(name), { method: "POST", body: { round } });
    if (answer.done) return;
    ({ round } = answer);
    report({ text: "fetching…" });
  }
  throw failure("the poll takes long", "it goes on, and this page shows its outcome");
}

function Steering({ source: { name, state, suspended } }: { readonly source: Source }) {
  if (suspended !== null || state === "stopped")
    return (
      <Action
        label="Resume"
        command={aether`git resume ${name}`}
        path={apiPaths.git.resume(name)}
        question={`Resume ${name}?`}
        done={`${name} is followed again.`}
      >
        <p>The newest commit is applied, and may undo what was changed meanwhile.</p>
      </Action>
    );
  const times = [1, 8, 24].map((hours) => [String(hours), counted(hours, "hour")] as const);
  return (
    <>
      <Action
        label="Sync now"
        command={aether`git sync ${name}`}
        path={apiPaths.git.sync(name)}
        run={(_answers, running) => sync(name, running)}
        done={`${name} was polled.`}
      />
      <Action
        label="Suspend"
        command={({ reason, hours }) => aether`git suspend ${name} --reason ${reason} --for ${hours ? hours + "h" : null}`}
        path={apiPaths.git.suspend(name)}
        body={({ reason, hours }) => ({ reason, forMs: hours ? Number(hours) * 3_600_000 : undefined })}
        question={`Suspend ${name}?`}
        done={`${name} is suspended.`}
      >
        <p>No commit is applied. Its objects can be changed, and that is recorded as drift.</p>
        <Field label="Reason, for the log" name="reason" required />
        <Select label="For" name="hours" options={[["", "Until it is resumed"], ...times]} />
      </Action>
    </>
  );
}

export const view: View = {
  List: Sources,
  One: OneSource,
  search: async () =>
    (await call<{ sources: Source[] }>(`${apiPaths.git.list}?consistency=stale`)).sources.map(
      ({ name, state, spec, suspended }) => ({
        kind: "Git source",
        name,
        state,
        detail: spec.url,
        to: { view: "git", id: name },
        actions: suspended === null ? ["Sync now", "Suspend"] : ["Resume"],
      }),
    ),
};
