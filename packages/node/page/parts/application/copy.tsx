/** A copy of an application with its data of an earlier moment, beside the original. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { formatSource, listCopyPlanRows } from "@aether/core/internal/delivery/app-copy/plan-text";
import type { AppCopyPlan, AppCopyShown } from "@aether/core/internal/delivery/app-copy/shapes";
import { call, failure } from "../../data/api.ts";
import { useWorld } from "../../data/use-read.ts";
import { describeCopy } from "../../text/acts.ts";
import { aether } from "../../text/command.ts";
import type { Moment } from "../../text/timeline.ts";
import { momentText, sentenceCase } from "../../text/words.ts";
import { ActLine } from "../act.tsx";
import { Action } from "../action.tsx";
import { Callout, Facts } from "../basics.tsx";
import { Check, Field, type Answers } from "../form.tsx";
import { TypedName } from "../guards.tsx";
import { PlannedAction } from "../planned-action.tsx";

export function RestoreAsCopy({ name, moment }: { readonly name: string; readonly moment: Moment }) {
  const copyOf = ({ copy = `${name}-copy` }: Answers): string => copy;
  const backup = moment.kind === "backup" ? moment.id : undefined;
  const time = moment.kind === "time" ? momentText(moment.at) : undefined;
  const create = async (answers: Answers, dryRun: boolean): Promise<AppCopyPlan> => {
    const copy = copyOf(answers);
    if (copy === "") throw failure("the copy has no name", "type one");
    const body = { original: name, source: moment, internet: "internet" in answers, dryRun };
    const { answer } = await call<{ answer: AppCopyPlan }>(apiPaths.applicationCopies.create(copy), { method: "POST", body });
    if (answer.replaces) throw failure(`there is a copy ${copy} already`, "choose another name, or delete it on its page");
    return answer;
  };
  const fields = (
    <>
      <Field label="Name of the copy" name="copy" value={copyOf({})} required />
      <Check label="Let the copy reach the outside" name="internet" />
    </>
  );
  return (
    <PlannedAction
      label="Restore as a copy"
      question={`Make a copy of ${name}?`}
      kind="primary"
      command={(answers) =>
        aether`app restore ${name} --as ${copyOf(answers)} --backup ${backup} --at ${time} --internet?${"internet" in answers}`
      }
      path={apiPaths.applicationCopies.create(name)}
      choices={{ fields, names: ["copy", "internet"] }}
      read={async (answers) => ({ copy: copyOf(answers), ...(await create(answers, true)) })}
      terms={({ services, closedTo, secrets, warnings }) => [services, closedTo, secrets, warnings]}
      apply={(_plan, _running, answers) => create(answers, false)}
      follow={(answers) => `application/${copyOf(answers)}`}
    >
      {(plan) => (
        <>
          <p>
            {plan.copy} gets {formatSource(plan)}. {name} stays as it is.
          </p>
          <Facts
            of={Object.fromEntries(
              listCopyPlanRows(plan.copy, plan).map(([label, lines]) => [
                sentenceCase(label),
                lines.map((line) => <div>{line}</div>),
              ]),
            )}
          />
          {plan.warnings.map((warning) => (
            <Callout tone="warn" text={warning} />
          ))}
        </>
      )}
    </PlannedAction>
  );
}

/** Nothing for a preview, which is a copy without data. */
export function CopyAct({ name }: { readonly name: string }) {
  const { value } = useWorld<AppCopyShown>(apiPaths.applicationCopies.get(name), ["app-copy", "volume-job", "app-service"]);
  return value === undefined ? null : (
    <ActLine of={describeCopy(value)} serves={{ application: name }}>
      <Action
        label="Delete the copy"
        question={`Delete ${name} and its data?`}
        kind="danger"
        command={aether`app expire ${name}`}
        path={apiPaths.applications.expire(name)}
        done={`${name} is being deleted.`}
      >
        <p>All that was written to the copy is lost. {value.original} stays as it is.</p>
        <TypedName name={name} />
      </Action>
    </ActLine>
  );
}
