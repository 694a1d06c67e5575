/** The form of a draft. Each answer writes the draft's text again. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { FileFault } from "@aether/core/internal/sources/file/routes";
import type { ArtifactSummary } from "@aether/core/internal/workloads/artifact/routes";
import { useRef, useState } from "preact/hooks";
import { parse, stringify } from "smol-toml";
import type { Draft } from "../../data/draft.ts";
import { useWorld } from "../../data/use-read.ts";
import { fieldName, formOf, withAnswers, withNewService } from "../../text/file-form.ts";
import type { FormField } from "../../text/form-fields.ts";
import { pathAtLine } from "../../text/toml-place.ts";
import type { Table } from "../../text/toml-tree.ts";
import { hintText } from "../../text/words.ts";
import { Callout, Empty } from "../basics.tsx";
import { answersOf, Check, Field, FileButton, Select } from "../form.tsx";
import { FaultList } from "./file-editor.tsx";

interface Props {
  readonly draft: Draft;
  readonly isNew: boolean;
  readonly faults: readonly FileFault[] | undefined;
  readonly onChange: (change: Partial<Draft>) => void;
  /** For a text that needs other fields. */
  readonly onRestart: (draft: Draft) => void;
}

export function treeOf(text: string): Table | null {
  try {
    return parse(text);
  } catch {
    return null;
  }
}

export function FileForm({ draft, isNew, faults, onChange, onRestart }: Props) {
  const [first] = useState(() => ({ text: draft.text, tree: treeOf(draft.text) }));
  const [groups] = useState(() => (first.tree === null ? [] : formOf(first.tree, isNew)));
  const form = useRef<HTMLFormElement>(null);
  const placed = useRef<readonly (readonly [FileFault, FormField | undefined])[]>([]);
  const names = namesOf(useWorld<{ artifacts: ArtifactSummary[] }>(apiPaths.artifacts.list, ["artifact"]).value?.artifacts ?? []);
  if (groups.length === 0) return <Empty>This file has no form{first.tree === null && " until its syntax is right"}.</Empty>;
  const fields = groups.flatMap((group) => group.fields);
  const tree = treeOf(draft.text) ?? {};
  if (faults !== undefined) placed.current = faults.map((fault) => [fault, findField(fields, draft.text, fault)]);
  const read = (change: Partial<Draft> = {}): void => {
    const text = stringify(withAnswers(first.tree!, fields, answersOf(form.current!)));
    onChange({
      ...change,
      text: text === stringify(first.tree!) ? first.text : `${text.trimEnd()}\n`,
    });
  };
  const attach = (field: FormField, [file]: readonly File[]): void => {
    (form.current!.elements.namedItem(fieldName(field)) as HTMLInputElement).value = `./${file!.name}`;
    read({ files: new Map(draft.files).set(file!.name, file!) });
  };
  // A form that is still empty is not wrong yet.
  const known = draft.text === draft.original && isNew ? [] : placed.current;
  const control = (field: FormField) => (
    <Control
      field={field}
      fault={known.find(([, its]) => its === field)?.[0]}
      names={names}
      onFile={(files) => attach(field, files)}
    />
  );
  const isFolded = "services" in tree && groups.filter(({ title }) => title !== "").length > 2;
  return (
    <form ref={form} class="file-form" onInput={() => read()} onSubmit={(event) => event.preventDefault()}>
      {/^\s*#/m.test(first.text) && (
        <Callout tone="idle" text="A change in this form writes the file again, without its comments." />
      )}
      {groups.map(({ title, fields: own }) => {
        const body = (
          <div class="grid" role="group" aria-label={title || undefined}>
            {own.map(
              (field) =>
                field.isShown?.(tree) !== false && (
                  <div key={fieldName(field)} class={isWide(field) ? "whole" : undefined}>
                    {control(field)}
                  </div>
                ),
            )}
          </div>
        );
        return title === "" ? (
          body
        ) : (
          <details open={!isFolded || title === "Service"}>
            <summary>{title}</summary>
            {body}
          </details>
        );
      })}
      {"services" in tree && <AddService onAdd={() => onRestart({ ...draft, text: stringify(withNewService(tree)) })} />}
      <div role="status">
        <FaultList faults={known.flatMap(([fault, field]) => (isFolded || field === undefined ? [fault] : []))} />
      </div>
    </form>
  );
}

const namesOf = (artifacts: readonly ArtifactSummary[]): readonly string[] =>
  artifacts.flatMap(({ tags }) => tags.flatMap((tag) => (tag.temporary ? [] : `${tag.name.split("@")[0]}:${tag.version}`)));

const AddService = ({ onAdd }: { readonly onAdd: () => void }) => (
  <p class="more">
    <button type="button" onClick={onAdd}>
      Add a service
    </button>
  </p>
);

interface ControlProps {
  readonly field: FormField;
  readonly fault: FileFault | undefined;
  /** Of the cluster's artifacts. */
  readonly names: readonly string[];
  readonly onFile: (files: readonly File[]) => void;
}

function Control({ field, fault, names, onFile }: ControlProps) {
  const { label, type, value, options, placeholder = "", hint } = field;
  const named = {
    label,
    name: fieldName(field),
    hint,
    fault: fault && `${fault.message}. ${hintText(fault.hint)}`,
  };
  if (type === "check") return <Check label={label} name={named.name} checked={value !== ""} />;
  if (options !== undefined) return <Select {...named} options={options} value={value} />;
  return (
    <Field
      {...named}
      type={type === "lines" ? type : "text"}
      value={value}
      placeholder={placeholder}
      maxLength={65_536}
      suggestions={type === "program" ? names : undefined}
    >
      {type === "program" && (
        <FileButton onChoose={onFile}>
          Choose a file<span class="unseen"> as {label}</span>
        </FileButton>
      )}
    </Field>
  );
}

const isWide = ({ type = "text", path }: FormField): boolean =>
  type !== "text" || path.at(-1) === "command" || path.at(-1) === "repository";

/** Faults of the whole, and of keys that are missing, stand at the name, and are none of its field. */
function findField(fields: readonly FormField[], text: string, { line, message }: FileFault): FormField | undefined {
  const at = pathAtLine(text, line);
  const field = fields.find(({ path, type }) => type !== "check" && path.every((part, index) => part === at[index]));
  return field?.path[0] === "name" && !message.startsWith("name ") ? undefined : field;
}
