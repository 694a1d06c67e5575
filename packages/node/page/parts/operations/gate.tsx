/** What an operation waits for, with the button that ends the wait; and its other buttons. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import { isPast, state } from "../../data/state.ts";
import { aether } from "../../text/command.ts";
import { operationTones, steeringOf } from "../../text/operations.ts";
import { counted, cut, sentenceCase } from "../../text/words.ts";
import { Action, Field } from "../action.tsx";
import { Callout, Command, Facts, Time } from "../basics.tsx";
import { DrainWarnings } from "../drain-warnings.tsx";

interface Props {
  readonly operation: OperationAnswer;
}

/** Many of the runner's texts begin with the name of a node or a person, which keeps its letters. */
const sentence = (text: string): string => (/^(it|its|the|no|wave|member) /.test(text) ? sentenceCase(text) : text);

export function Gate({ operation }: Props) {
  const { blocker, why, approvals = [] } = operation;
  const { approve, command } = steeringOf(operation);
  const hasApproved = operation.state === "unapproved" && approvals.some(({ by }) => by === state.session!.name);
  return (
    <section aria-label="Gate" aria-live="polite">
      {why !== "" && <Callout tone={operationTones[operation.state]} text={sentence(why)} />}
      {blocker !== null && (
        <Callout
          tone={blocker.command === null ? "busy" : "warn"}
          text={[<b>{sentence(blocker.why)}</b>, blocker.until !== null && [", until ", <Time at={blocker.until} exact />]]}
        >
          {command !== null && !isPast() && <Command text={command} />}
          {approve && !hasApproved && <Approve operation={operation} />}
          <Resumptions operation={operation} />
        </Callout>
      )}
    </section>
  );
}

export const Plan = ({ operation: { spec, digest } }: Props) => (
  <>
    {digest !== "" && <Facts of={{ Digest: <code>{digest}</code> }} />}
    <pre class="plan" tabIndex={0} role="group" aria-label="What was asked for">
      {cut(JSON.stringify(spec, null, 2), 20_000)}
    </pre>
  </>
);

/** The request quotes the digest of the plan in the dialog. */
function Approve({ operation }: Props) {
  const { id, digest, title, total, waves, policy, targets } = operation;
  const nodesOf = (wave: number): string => cut(targets.flatMap((one) => (one.wave === wave ? one.node : [])).join(", "), 300);
  return (
    <Action
      label="Approve"
      question={`Approve ${title}?`}
      kind="primary"
      wide
      command={aether`operation approve ${id} ${digest}`}
      path={apiPaths.operations.approve(id)}
      body={() => ({ digest })}
      done="Your approval is recorded."
    >
      <p>
        It takes {counted(total, "node")} in {counted(waves.length, "wave")}.
        {policy.twoPeople && " Two different people must approve it."}
      </p>
      <ol>
        {waves.map((wave, at) => (
          <li key={at}>
            <b>Wave {at + 1}:</b> {targets.length === total ? nodesOf(at + 1) : counted(wave.total, "node")}
          </li>
        ))}
      </ol>
      {["rollout", "reboot"].includes(operation.kind) && <DrainWarnings nodes={targets.map(({ node }) => node)} keepsVolumes />}
      <div class="card">
        <Plan operation={operation} />
      </div>
    </Action>
  );
}

function Resumptions({ operation }: Props) {
  const { id } = operation;
  const { resume, retry, skip, budget } = steeringOf(operation);
  const path = apiPaths.operations.resume(id);
  return (
    <>
      {resume && <Action label="Resume" kind="primary" command={aether`operation resume ${id}`} path={path} done="It goes on." />}
      {retry && (
        <>
          <Action
            label="Skip the failed nodes"
            question="Go on without the nodes that have failed?"
            command={aether`operation resume ${id} --skip-failed`}
            path={path}
            body={() => ({ failed: "skip" })}
            done="It goes on without them."
          >
            <p>They stay as they are, and the next nodes begin.</p>
          </Action>
          <Action
            label="Retry"
            question="Try the nodes that have failed again?"
            kind="primary"
            command={aether`operation resume ${id} --retry`}
            path={path}
            body={() => ({ failed: "retry" })}
            done="The nodes are tried again."
          >
            <p>Remove the cause of the failure first. A node has only a few attempts.</p>
          </Action>
        </>
      )}
      {skip !== null && (
        <Action
          key={skip}
          label={`Skip ${skip}`}
          question={`Go on without ${skip}?`}
          command={aether`operation resume ${id} --skip ${skip}`}
          path={path}
          body={() => ({ skip: [skip] })}
          done={`It goes on without ${skip}.`}
        >
          <p>It stays as it is, and no longer counts as unavailable.</p>
        </Action>
      )}
      {budget !== null && (
        <Action
          label="Raise the budget"
          question="Let more nodes be unavailable?"
          command={({ most = budget }) => aether`operation resume ${id} --max-unavailable ${most}`}
          path={path}
          body={({ most }) => ({ maxUnavailable: Number(most) })}
          done="It goes on with the new budget."
        >
          <Field label="Unavailable at most" name="most" type="number" value={budget} min={1} required />
        </Action>
      )}
    </>
  );
}

export function OperationTools({ operation }: Props) {
  const { id, title } = operation;
  const { pause, cancel } = steeringOf(operation);
  return (
    <>
      {pause && (
        <Action
          label="Pause"
          question={`Pause ${title}?`}
          command={({ reason }) => aether`operation pause ${id} --reason ${reason}`}
          path={apiPaths.operations.pause(id)}
          body={(answers) => answers}
          done="It is paused."
        >
          <p>No further node begins. Nodes that still drain go back on duty, and those that were changed finish.</p>
          <Field label="Reason, for the log" name="reason" />
        </Action>
      )}
      {cancel && (
        <Action
          label="Call off"
          question={`Call off ${title}?`}
          kind="danger"
          command={aether`operation cancel ${id}`}
          path={apiPaths.operations.cancel(id)}
          done="It is cancelled."
        >
          <p>No further node begins, and it cannot be resumed. Nodes that are done stay as they are.</p>
        </Action>
      )}
    </>
  );
}
