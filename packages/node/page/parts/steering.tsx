import { apiPaths } from "@aether/core/internal/api/client-paths";
import { aether } from "../text/command.ts";
import type { Verb } from "../text/steering.ts";
import { Action, Field } from "./action.tsx";

/** The buttons for `verbs`. "Roll back" and "Complete" ask first, because they stop instances. The others act at the first click. */
export function Steering({ id, verbs }: { readonly id: string; readonly verbs: readonly Verb[] }) {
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
