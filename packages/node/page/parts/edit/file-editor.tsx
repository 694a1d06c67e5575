/** A file's text, with its faults. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { FileFault } from "@aether/core/internal/sources/file/routes";
import { useEffect, useRef, useState } from "preact/hooks";
import { call } from "../../data/api.ts";
import { schemaKindOf, type JsonSchema } from "../../text/toml-place.ts";
import { hintText } from "../../text/words.ts";
import { Loading, Mark } from "../basics.tsx";
import type { Editor } from "./code-mirror.ts";

const schemas = new Map<string, Promise<JsonSchema>>();

function schemaOf(text: string): Promise<JsonSchema> {
  const kind = schemaKindOf(text);
  const read = () => call<JsonSchema>(apiPaths.files.schema(kind)).catch(() => (schemas.delete(kind), {}));
  return schemas.get(kind) ?? schemas.set(kind, read()).get(kind)!;
}

interface Props {
  /** Only the first counts. */
  readonly text: string;
  /** Of the present text; undefined until that is checked. */
  readonly faults: readonly FileFault[] | undefined;
  readonly onChange: (text: string) => void;
}

export function FileEditor({ text, faults, onChange }: Props) {
  const host = useRef<HTMLDivElement>(null);
  const listener = useRef(onChange);
  const lastFaults = useRef(faults);
  const [editor, setEditor] = useState<Editor | "failed" | null>(null);
  listener.current = onChange;
  lastFaults.current = faults ?? lastFaults.current;
  useEffect(() => {
    const opened = import("./code-mirror.ts").then(
      ({ openEditor }) => host.current && openEditor(host.current, text, (typed) => listener.current(typed), schemaOf),
    );
    opened.then(setEditor, () => setEditor("failed"));
    void schemaOf(text);
    return () => void opened.then((each) => each?.destroy(), Boolean);
  }, []);
  const open = editor === "failed" ? null : editor;
  useEffect(() => faults && open?.showFaults(faults), [open, faults]);
  return (
    <>
      {editor === null && <Loading />}
      {editor === "failed" && (
        <textarea
          class="editor"
          aria-label="The file"
          rows={24}
          value={text}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      )}
      <div ref={host} class="editor" />
      <div role="status">
        <FaultList faults={lastFaults.current ?? []} onChoose={open?.goTo} />
      </div>
    </>
  );
}

interface FaultListProps {
  readonly faults: readonly FileFault[];
  /** With it, each fault has a button with its line. */
  readonly onChoose?: ((fault: FileFault) => void) | undefined;
}

export const FaultList = ({ faults, onChoose }: FaultListProps) =>
  faults.length === 0 ? null : (
    <ul class="lines faults" aria-label="Faults">
      {faults.slice(0, 50).map((fault) => (
        <li>
          <Mark tone="bad" />
          <p>
            {fault.message}. <span class="quiet">{hintText(fault.hint)}</span>
          </p>
          {onChoose && (
            <button type="button" class="plain" onClick={() => onChoose(fault)}>
              Line {fault.line}
            </button>
          )}
        </li>
      ))}
    </ul>
  );
