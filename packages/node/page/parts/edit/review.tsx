/** The plan of a draft, and the button that applies exactly that plan. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type * as protocol from "@aether/core/internal/identity/dashboard-login/protocol";
import type { FileChange, FileFault } from "@aether/core/internal/sources/file/routes";
import type { DriftPatch } from "@aether/core/internal/sources/git-source/routes";
import { useEffect, useRef, useState } from "preact/hooks";
import { problemOf, request } from "../../data/api.ts";
import { fileNameOf, planDraft, type Draft, type Planned } from "../../data/draft.ts";
import type { Problem } from "../../data/state.ts";
import type { Work } from "../../data/upload.ts";
import { useRead } from "../../data/use-read.ts";
import { aether } from "../../text/command.ts";
import { counted, cut, openingCase } from "../../text/words.ts";
import { notifyOfFailure, problemOfWrite, SameCommand } from "../action.tsx";
import { Callout, Failure, Loaded } from "../basics.tsx";
import { FitWarnings } from "../fit-warnings.tsx";
import { CloseButton, Dialog, ProgressLine, type Progress } from "../form.tsx";
import { Download, Patch } from "../patch.tsx";
import { consentToAll, namesToConfirm, StakesList } from "../stakes.tsx";
import { FaultList } from "./file-editor.tsx";
import { formatReleases } from "@aether/core/internal/workloads/names/words";

type Plan = NonNullable<Planned["plan"]>;

const sendingKinds: typeof protocol.sendingKinds = ["receiver", "fencing"];

const barredText = ({ kind, name }: Plan["objects"][number]): string =>
  `The ${kind} ${name} can send the members' secrets, so only the command line applies this file.`;

interface Props {
  readonly draft: Draft;
  /** KIND/NAME of the object that is edited. */
  readonly object: string | undefined;
  readonly onClose: (faults: readonly FileFault[] | undefined) => void;
  readonly onApplied: (changes: readonly FileChange[], command: string) => void;
}

interface Attempt {
  readonly planned?: Planned;
  readonly progress?: Progress;
  readonly problem?: Problem;
}

export function Review({ draft, object, onClose, onApplied }: Props) {
  const [{ planned, progress, problem }, setAttempt] = useState<Attempt>({});
  const [replace, setReplace] = useState(false);
  const closed = useRef(new AbortController()).current;
  const workOn = (kept: Attempt): Work => ({
    signal: closed.signal,
    report: (next) => setAttempt({ ...kept, progress: next }),
  });
  const makePlan = (): void =>
    void planDraft(draft, { replace }, workOn({})).then(
      (made) => setAttempt({ planned: made }),
      (error: unknown) => setAttempt({ problem: problemOf(error) }),
    );
  useEffect(makePlan, [replace]);
  useEffect(() => () => closed.abort(), []);
  const plan = planned?.plan ?? null;
  const faults = planned?.faults ?? [];
  const isReady = plan !== null && plan.changes.length > 0 && faults.length === 0 && problem?.reason !== "stale";
  const barred = isReady ? plan.objects.find(({ kind }) => sendingKinds.some((each) => each === kind)) : undefined;
  const canApply = isReady && barred === undefined;
  const command = formatCommand(draft, replace, plan);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (!canApply || progress !== undefined) return;
    applyPlan(planned!, replace, workOn({ planned: planned! })).then(
      () => onApplied(plan.changes, command),
      (error: unknown) => {
        if (!closed.signal.aborted) setAttempt({ planned: planned!, problem: problemOfWrite(error) });
        else if (error !== closed.signal.reason) notifyOfFailure("Apply", problemOfWrite(error));
      },
    );
  };
  return (
    <Dialog title={`The plan of ${fileNameOf(draft)}`} wide onClose={() => onClose(planned?.faults)}>
      <form class="fields" onSubmit={submit}>
        <div class="fields" role="status">
          <FaultList faults={faults} />
          {plan !== null && <PlanDetails planned={planned!} plan={plan} object={object} />}
          {barred && <Callout tone="warn" text={barredText(barred)} />}
        </div>
        {problem !== undefined && <Failure problem={explainStalePlan(problem)} />}
        {progress !== undefined && <ProgressLine of={progress} />}
        <div class="tools">
          <CloseButton>{canApply || planned === undefined ? "Cancel" : "Back"}</CloseButton>
          {faults.some(({ hint }) => hint.includes("--replace")) && (
            <button type="button" onClick={() => setReplace(true)}>
              Plan to roll back what is under way
            </button>
          )}
          {problem !== undefined && (
            <button type="button" onClick={makePlan}>
              Plan again
            </button>
          )}
          {canApply && (
            <button class="primary" aria-disabled={progress !== undefined}>
              Apply
            </button>
          )}
        </div>
        {isReady && (
          <SameCommand text={command}>
            <Download name={fileNameOf(draft)} text={draft.text} />
          </SameCommand>
        )}
      </form>
    </Dialog>
  );
}

/** The member refuses a plan as "stale" if the cluster has changed since the plan was made. */
const explainStalePlan = (problem: Problem): Problem =>
  problem.reason === "stale" ? { ...problem, hint: "nothing was changed" } : problem;

/** Without the values for `${env:NAME}`, which are often passwords. The command takes them from its shell, and names those that are missing. */
function formatCommand(draft: Draft, replace: boolean, plan: Plan | null): string {
  const volumeNames = namesToConfirm(plan?.stakes);
  return aether`apply ${fileNameOf(draft)} --stage ${draft.stage} --replace?${replace} --confirm-volume ${volumeNames}`;
}

async function applyPlan({ plan, uploads }: Planned, replace: boolean, work: Work): Promise<void> {
  work.report({ text: "Applying" });
  for (const file of uploads) await (await import("../../data/upload.ts")).uploadFile(file, work);
  work.signal.throwIfAborted();
  work.report({ text: "Applying" });
  await request(apiPaths.plans.apply, {
    method: "PUT",
    body: { objects: plan!.objects, revision: plan!.revision, replace, ...consentToAll(plan!.stakes) },
  });
}

function PlanDetails({
  planned: { faults, notes },
  plan,
  object,
}: {
  readonly planned: Planned;
  readonly plan: Plan;
  readonly object: string | undefined;
}) {
  const { changes, fit, sources } = plan;
  // A new file with the name of something that exists would replace that.
  const replaced = changes.filter(({ kind, name, action }) => action === "change" && `${kind}/${name}` !== object);
  const warnings = [
    ...replaced.map(({ kind, name }) => `the ${kind} ${name} exists already, and this file replaces it`),
    ...plan.warnings,
  ];
  return (
    <>
      {changes.length === 0 && faults.length === 0 && <p>The cluster is as the file says. There is nothing to apply.</p>}
      {changes.slice(0, 50).map((change) => (
        <Change of={change} />
      ))}
      {changes.length > 50 && <p>And {counted(changes.length - 50, "more change")}.</p>}
      {faults.length === 0 && <StakesList stakes={plan.stakes} />}
      <FitWarnings of={fit} />
      {fit.waiting.length === 0 && fit.instances > 0 && (
        <p class="quiet">There are nodes for {counted(fit.instances, "instance")}.</p>
      )}
      {notes.map((note) => (
        <p class="quiet">Note: {note}</p>
      ))}
      {sources.map((source) => (
        <Proposal source={source} objects={plan.objects} />
      ))}
      {faults.length === 0 && warnings.length > 0 && (
        <>
          {warnings.map((warning) => (
            <Callout tone="warn" text={`${openingCase(warning, changes[0]?.name)}.`} />
          ))}
          <label class="check">
            <input type="checkbox" required /> I agree to this
          </label>
        </>
      )}
    </>
  );
}

const verbs: Readonly<Record<string, string>> = { add: "Adds", remove: "Removes" };
const valueCharsMax = 300;

function Change({ of: { kind, name, action, keys, deployments, names } }: { readonly of: FileChange }) {
  return (
    <div class="patch">
      <h3>
        {verbs[action] ?? "Changes"} the {kind} {name}
        {deployments.length > 0 && <span class="quiet"> · deploys {formatReleases({ names }, deployments)}</span>}
      </h3>
      {keys.length > 0 && (
        <pre role="group" aria-label={`Keys of ${name}`} tabIndex={0}>
          {keys.map(({ key, before, after }) => {
            // Of two long values, such as a file's text, the place where they begin to differ.
            let same = 0;
            while (before !== null && same < before.length && before[same] === after?.[same]) same++;
            const part = (value: string): string =>
              cut(same > valueCharsMax / 2 ? `…${value.slice(same - 20)}` : value, valueCharsMax);
            return [
              before !== null && <del>{`- ${key} = ${part(before)}\n`}</del>,
              after !== null && <ins>{`+ ${key} = ${part(after)}\n`}</ins>,
            ];
          })}
        </pre>
      )}
    </div>
  );
}

function Proposal({ source, objects }: { readonly source: string; readonly objects: Plan["objects"] }) {
  const read = useRead<DriftPatch>(apiPaths.git.propose(source), { body: { objects } });
  return (
    <div>
      <h3>To make this change in git, commit this patch to {source}</h3>
      <Loaded read={read}>{(patch) => <Patch name={source} of={patch} />}</Loaded>
    </div>
  );
}
