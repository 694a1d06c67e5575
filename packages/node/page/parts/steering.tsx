import { apiPaths } from "@aether/core/internal/api/client-paths";
import { request } from "../data/api.ts";
import { aether } from "../text/command.ts";
import type { Verb } from "../text/steering.ts";
import { Action, Field } from "./action.tsx";
import type { Answers } from "./form.tsx";
import { requireConsent, StakesOf } from "./stakes.tsx";

/** The buttons for `verbs`. "Roll back" and "Complete" ask first, because they stop instances. The others act at the first click. */
export function Steering({ id, verbs }: { readonly id: string; readonly verbs: readonly Verb[] }) {
  const paths = apiPaths.deployments;
  const rollbacks = [{ type: "RollBackDeployment", id }];
  const rollBack = async (answers: Answers): Promise<void> => {
    const consent = await requireConsent(rollbacks, answers);
    await request(paths.rollback(id), { method: "POST", body: { reason: answers["reason"], ...consent } });
  };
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
          command={({ reason, agreed }) => aether`deploy rollback ${id} --reason ${reason} --confirm-volume ${agreed}`}
          path={paths.rollback(id)}
          run={rollBack}
          kind="danger"
          question={`Roll back ${id}?`}
          done={`${id} is being rolled back.`}
        >
          <p>All traffic returns to the stable version, and the candidate's instances are stopped.</p>
          <Field label="Reason, for the log" name="reason" />
          <StakesOf commands={rollbacks} />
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
