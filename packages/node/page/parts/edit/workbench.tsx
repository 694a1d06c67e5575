/** One draft as a form or as its file, with the files and variables that it names. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { FileChange, FileFault } from "@aether/core/internal/sources/file/routes";
import { useEffect, useState } from "preact/hooks";
import { problemOf } from "../../data/api.ts";
import { fileNameOf, planDraft, variablesOf, type Draft } from "../../data/draft.ts";
import { readText } from "../../data/local-files.ts";
import { goTo, setFilter } from "../../data/navigation.ts";
import { isPast, mayChange, state, type Problem } from "../../data/state.ts";
import { placeOfThing } from "../../text/place.ts";
import { counted } from "../../text/words.ts";
import { Callout, Choice, Failure } from "../basics.tsx";
import { answersOf, Field, FileButton, Select } from "../form.tsx";
import { FileEditor } from "./file-editor.tsx";
import { FileForm, treeOf } from "./file-form.tsx";
import { Review } from "./review.tsx";

/** Changed drafts outlast a visit to another view, such as to set a secret. They may hold passwords, so they are in memory only. */
const drafts = new Map<string, Draft>();
addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());

/** By application: the draft that has made it. If its first release fails, the cluster has no file of it to edit. */
const firstDrafts = new Map<string, Draft>();

const staleText = "It was changed since you began. Your file would undo that change: check the plan, or discard yours.";

interface Props {
  /** KIND/NAME of the object that is edited, or the name of a template. */
  readonly id: string;
  readonly isNew: boolean;
  readonly file: { readonly name?: string; readonly text: string };
}

export function Workbench({ id, isNew, file }: Props) {
  const { draft, generation, isChanged, change, restart } = useDraft(id, file);
  const [isReviewing, setReviewing] = useState(false);
  const [problem, setProblem] = useState<Problem | null>(null);
  const [faults, setFaults] = useFaults(draft);
  const open = (files: readonly File[]): void => {
    setProblem(null);
    withFiles(draft, files).then(restart, (error: unknown) => setProblem(problemOf(error)));
  };
  const isStale = draft.original !== file.text;
  useEffect(() => void (isStale && !isChanged && !isReviewing && restart()), [isStale, isReviewing]);
  const mode = state.place.query["as"] === "file" ? "File" : "Form";
  const onApplied = (changes: readonly FileChange[], command: string): void => {
    if (isNew) firstDrafts.set(keyOf(`again ${thingOf(changes)}`), draft);
    restart();
    setReviewing(false);
    goTo(placeOfThing(thingOf(changes)), {
      text: `${fileNameOf(draft)} is applied.`,
      command,
      tone: "good",
    });
  };
  return (
    <>
      {isStale && isChanged && <Callout tone="warn" text={staleText} />}
      {problem !== null && <Failure problem={problem} />}
      <section class="card workbench" aria-label={fileNameOf(draft)}>
        <header>
          <Choice
            label="Edit as"
            options={["Form", "File"]}
            value={mode}
            onChoose={(to) => setFilter("as", to === "File" ? "file" : "")}
          />
          <span class="quiet">
            {fileNameOf(draft)}
            {draft.files.size > 0 && `, with ${counted(draft.files.size, "file")}`}
          </span>
          <OpenButtons onChoose={open} />
        </header>
        {mode === "File" ? (
          <FileEditor key={generation} text={draft.text} faults={faults} onChange={(text) => change({ text })} />
        ) : (
          <FileForm key={generation} draft={draft} isNew={isNew} faults={faults} onChange={change} onRestart={restart} />
        )}
        <Choices key={`choices ${generation}`} draft={draft} onChange={change} />
        <footer class="tools">
          {isChanged && <button onClick={() => restart()}>Discard my changes</button>}
          {mayChange(apiPaths.files.plan) ? (
            <button class="primary" onClick={() => setReviewing(true)}>
              Show the plan
            </button>
          ) : (
            <span class="quiet">{explainNoChange()}</span>
          )}
        </footer>
      </section>
      {isReviewing && (
        <Review
          draft={draft}
          object={isNew ? undefined : id}
          onApplied={onApplied}
          onClose={(found) => (setReviewing(false), found && setFaults(found))}
        />
      )}
    </>
  );
}

function explainNoChange(): string {
  if (state.session!.role === "viewer") return "You are a viewer. Only an operator can change this.";
  return isPast() ? "The past cannot be changed." : "Nothing can be changed until a leader answers.";
}

/** A release is followed on the page of its deployment. */
function thingOf(changes: readonly FileChange[]): string {
  const [{ kind, name, action, deployments }] = changes as [FileChange];
  return action === "change" && deployments.length === 1 ? `deployment/${deployments[0]}` : `${kind}/${name}`;
}

const OpenButtons = ({ onChoose }: { readonly onChoose: (files: readonly File[]) => void }) => (
  <div class="tools">
    <FileButton takes="files" onChoose={onChoose}>
      Open files
    </FileButton>
    <FileButton takes="folder" onChoose={onChoose}>
      Open a folder
    </FileButton>
  </div>
);

const keyOf = (id: string): string => `${state.session!.name} ${id}`;

function useDraft(id: string, file: Props["file"]) {
  const key = keyOf(id);
  const fresh = { ...file, original: file.text, files: new Map(), env: {} };
  const [draft, setDraft] = useState<Draft>(drafts.get(key) ?? { ...fresh, ...firstDrafts.get(key), original: file.text });
  /** Counts the times that the text was replaced. The form and the editor begin again then. */
  const [generation, setGeneration] = useState(0);
  const store = (next: Draft): Draft => {
    if (next.text === next.original && next.files.size === 0) drafts.delete(key);
    else drafts.set(key, next);
    return next;
  };
  const change = (part: Partial<Draft>): void => setDraft((old) => store({ ...old, ...part }));
  const restart = (next: Draft = fresh): void => (setDraft(store(next)), setGeneration((old) => old + 1));
  return { draft, generation, isChanged: drafts.has(key), change, restart };
}

/** The faults of this very draft, once typing has rested and the member has answered. */
function useFaults(draft: Draft) {
  const [found, setFound] = useState<{
    readonly of?: Draft;
    readonly faults?: readonly FileFault[];
  }>({});
  const setFaults = (faults: readonly FileFault[]): void => setFound({ of: draft, faults });
  useEffect(() => {
    const over = new AbortController();
    const check = () => planDraft(draft, { check: true }, { signal: over.signal, report: () => undefined });
    const timer = setTimeout(() => void check().then(({ faults }) => over.signal.aborted || setFaults(faults), Boolean), 400);
    return () => (clearTimeout(timer), over.abort());
  }, [draft]);
  return [found.of === draft ? found.faults : undefined, setFaults] as const;
}

/** Adds files beside the draft. A workload file or a blueprint at their top becomes its text. */
async function withFiles(draft: Draft, chosen: readonly File[]): Promise<Draft> {
  const folder = chosen[0]!.webkitRelativePath.split("/")[0]!;
  const added = chosen.map((file) => [file.webkitRelativePath.slice(folder.length + 1) || file.name, file] as const);
  const next = {
    ...draft,
    files: new Map([...(folder === "" ? draft.files : []), ...added]),
    ...(folder !== "" && { folder }),
  };
  const texts = added.filter(([path]) => /^[^./][^/]*\.toml$/i.test(path) && !/^(?:pyproject|cargo|cluster)\.toml$/i.test(path));
  const own = texts.find(([path]) => path.toLowerCase() === "blueprint.toml") ?? (texts.length === 1 ? texts[0] : undefined);
  if (own !== undefined) return { ...next, name: own[0], text: await readText(own[1]) };
  // Of several, the person opens one after the folder.
  return next;
}

/** What `aether apply` takes from its shell and its flags. */
function Choices({ draft, onChange }: { readonly draft: Draft; readonly onChange: (change: Partial<Draft>) => void }) {
  const variables = variablesOf(draft);
  const stages = Object.keys(treeOf(draft.text)?.["stages"] ?? {});
  if (variables.length + stages.length === 0) return null;
  const read = ({ currentTarget }: Event): void => {
    const { "-stage": stage, ...env } = answersOf(currentTarget as HTMLFormElement);
    onChange({ env, stage: stage || undefined });
  };
  return (
    <form class="file-form" onInput={read} onSubmit={(event) => event.preventDefault()}>
      <div class="grid">
        {stages.length > 0 && (
          <Select label="Stage" name="-stage" options={[["", "As the file says"], ...stages]} value={draft.stage} />
        )}
        {variables.slice(0, 100).map((name) => (
          <Field
            key={name}
            label={name}
            name={name}
            value={draft.env[name]}
            maxLength={4_096}
            hint={`For \${env:${name}} in the file.`}
          />
        ))}
      </div>
    </form>
  );
}
