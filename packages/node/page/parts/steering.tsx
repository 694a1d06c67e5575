import { apiPaths } from "@aether/core/internal/api/client-paths";
import { request } from "../data/api.ts";
import { aether } from "../text/command.ts";
import type { Verb } from "../text/steering.ts";
import { sentenceCase } from "../text/words.ts";
import { Action, Field } from "./action.tsx";
import type { Answers } from "./form.tsx";
import { agreedNames, requireConsent, StakesOf } from "./stakes.tsx";
import { releaseTitle, shownName } from "@aether/core/internal/workloads/names/words";

interface SteeringProps {
  readonly id: string;
  readonly fullName: string | undefined;
  readonly verbs: readonly Verb[];
}

/** The buttons for `verbs`. "Roll back" and "Complete" ask first, because they stop instances. The others act at the first click. */
export function Steering({ id, fullName, verbs }: SteeringProps) {
  const name = fullName ?? id;
  const title = releaseTitle(shownName(id, fullName));
  const paths = apiPaths.deployments;
  const rollbacks = [{ type: "RollBackDeployment", id }];
  const rollBack = async (answers: Answers): Promise<void> => {
    const consent = await requireConsent(rollbacks, answers);
    await request(paths.rollback(id), { method: "POST", body: { reason: answers["reason"], ...consent } });
  };
  return (
    <>
      {verbs.includes("pause") && (
        <Action
          label="Pause"
          command={aether`app pause ${name}`}
          path={paths.pause(id)}
          done={`${sentenceCase(title)} is paused.`}
        />
      )}
      {verbs.includes("resume") && (
        <Action
          label="Resume"
          command={aether`app resume ${name}`}
          path={paths.resume(id)}
          done={`${sentenceCase(title)} goes on.`}
        />
      )}
      {verbs.includes("rollback") && (
        <Action
          label="Roll back"
          command={(answers) =>
            aether`deploy rollback ${name} --reason ${answers["reason"]} --confirm-volume ${agreedNames(answers)}`
          }
          path={paths.rollback(id)}
          run={rollBack}
          kind="danger"
          question={`Roll back ${title}?`}
          done={`${sentenceCase(title)} is being rolled back.`}
        >
          <p>All traffic returns to the stable version, and the candidate's instances are stopped.</p>
          <Field label="Reason, for the log" name="reason" />
          <StakesOf commands={rollbacks} />
        </Action>
      )}
      {verbs.includes("promote") && (
        <Action
          label="Promote"
          command={aether`app promote ${name}`}
          path={paths.promote(id)}
          kind="primary"
          done={`${sentenceCase(title)} goes to its next step.`}
        />
      )}
      {verbs.includes("complete") && (
        <Action
          label="Complete"
          command={aether`app complete ${name}`}
          path={paths.complete(id)}
          kind="primary"
          question={`Complete ${title}?`}
          done={`${sentenceCase(title)} is being completed.`}
        >
          <p>The old instances are stopped. Going back then takes a new deployment.</p>
        </Action>
      )}
    </>
  );
}
