/** Dialogs and their fields. A field keeps its own text; the form reads all of them into {@link Answers}. */
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { keepChosen, type Option } from "../text/options.ts";
import type { Children } from "./basics.tsx";

/** By the fields' names. A box that is not ticked is missing. */
export type Answers = Readonly<Record<string, string>>;

export const answersOf = (form: HTMLFormElement): Answers =>
  Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, typeof value === "string" ? value : value.name]));

interface DialogProps extends Children {
  readonly title: string;
  readonly wide?: boolean | undefined;
  /** After Escape or a {@link CloseButton}. */
  readonly onClose: () => void;
}

/** Modal while it is drawn. The focus goes to its first control, and afterwards back to where it was, or else to the content. */
export function Dialog({ title, wide = false, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const element = dialog.current!;
    const main = document.querySelector("main");
    element.showModal();
    // Else a typed 2 would turn 10 instances into 210.
    element.querySelector<HTMLInputElement>("input:focus")?.select();
    return () => {
      element.close();
      queueMicrotask(() => document.activeElement === document.body && main?.focus({ preventScroll: true }));
    };
  }, []);
  // `close` alone comes late: a key that is pressed meanwhile finds the page still asking. A file chooser's `cancel` bubbles up here.
  const end = ({ target }: Event): void => void (target === dialog.current && onClose());
  return (
    <dialog ref={dialog} class={wide ? "wide" : undefined} aria-labelledby={id} onCancel={end} onClose={end}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

export const CloseButton = ({ children }: Children) => (
  <button type="button" onClick={(event) => event.currentTarget.closest("dialog")!.dispatchEvent(new Event("cancel"))}>
    {children}
  </button>
);

interface Named {
  readonly label: string;
  readonly name: string;
  /** Shown below the control. */
  readonly hint?: ComponentChildren;
  /** What is wrong with its answer. It takes the place of the hint. */
  readonly fault?: string | undefined;
}

type Control = (attributes: {
  readonly id: string;
  readonly name: string;
  readonly "aria-invalid": boolean;
  readonly "aria-describedby"?: string;
}) => ComponentChildren;

function Labelled({ label, name, hint: advice, fault, children }: Named & { readonly children: Control }) {
  const id = useId();
  const hint = fault ?? advice;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children({
        id,
        name,
        "aria-invalid": fault !== undefined,
        ...(hint !== undefined && { "aria-describedby": `${id}-hint` }),
      })}
      {hint !== undefined && (
        <small id={`${id}-hint`} class={fault === undefined ? "quiet" : "wrong"}>
          {hint}
        </small>
      )}
    </div>
  );
}

/** `children` stand beside the control. */
interface FieldProps extends Named, Children {
  /** `lines` is a text of several lines. The answer of a `file` is its name; the file itself is in the form. */
  readonly type?: "text" | "number" | "password" | "file" | "lines";
  /** At first. */
  readonly value?: string | number | undefined;
  readonly required?: boolean;
  readonly placeholder?: string;
  readonly pattern?: string;
  readonly min?: number;
  readonly max?: number;
  readonly maxLength?: number;
  /** Offered while typing. Other texts are allowed too. */
  readonly suggestions?: readonly string[] | undefined;
}

export function Field({ label, name, hint, fault, type = "text", value = "", suggestions, children, ...limits }: FieldProps) {
  // Only the first value counts: a row that changes meanwhile must not replace what is being typed.
  const defaultValue = useRef(String(value)).current;
  const plain = { autocomplete: "off", autocapitalize: "off", spellcheck: false, defaultValue } as const;
  return (
    <Labelled label={label} name={name} hint={hint} fault={fault}>
      {(own) =>
        type === "lines" ? (
          <textarea rows={3} {...own} {...plain} {...limits} />
        ) : (
          <span class="control">
            <input
              {...({ type } as object)}
              list={suggestions && `${own.id}-list`}
              maxLength={200}
              {...own}
              {...plain}
              {...limits}
            />
            {suggestions && (
              <datalist id={`${own.id}-list`}>
                {suggestions.slice(0, 500).map((one) => (
                  <option key={one} value={one} />
                ))}
              </datalist>
            )}
            {children}
          </span>
        )
      }
    </Labelled>
  );
}

interface SelectProps extends Named {
  /** Values, or pairs of a value and its text. */
  readonly options: readonly (string | Option)[];
  readonly value?: string | undefined;
}

export function Select({ options, value, ...named }: SelectProps) {
  const select = useRef<HTMLSelectElement>(null);
  const listed = useRef<readonly Option[]>([]);
  const chosen = select.current?.selectedOptions[0]?.value;
  const pairs = options.map((option): Option => (typeof option === "string" ? [option, option] : option));
  listed.current = keepChosen(pairs, listed.current, chosen);
  // Moving an option can change the choice too.
  useLayoutEffect(() => {
    if (chosen !== undefined && select.current!.value !== chosen) select.current!.value = chosen;
  });
  useLayoutEffect(() => void (value !== undefined && (select.current!.value = value)), []);
  return (
    <Labelled {...named}>
      {(own) => (
        <select ref={select} {...own}>
          {listed.current.map(([key, text]) => (
            <option key={key} value={key}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Labelled>
  );
}

/** Its answer is "on", or missing. */
export const Check = ({ label, name, checked = false }: Omit<Named, "hint"> & { readonly checked?: boolean }) => (
  <label class="check">
    <input type="checkbox" name={name} defaultChecked={checked} /> {label}
  </label>
);

interface FileButtonProps extends Children {
  readonly takes?: "file" | "files" | "folder";
  /** With at least one. */
  readonly onChoose: (files: readonly File[]) => void;
}

/** Opens the browser's chooser. */
export function FileButton({ takes = "file", onChoose, children }: FileButtonProps) {
  const input = useRef<HTMLInputElement>(null);
  const chosen = (): void => {
    const files = [...input.current!.files!];
    // Else choosing the same file again, after it has changed, would be no change.
    input.current!.value = "";
    if (files.length > 0) onChoose(files);
  };
  return (
    <>
      <button type="button" onClick={() => input.current!.click()}>
        {children}
      </button>
      <input
        ref={input}
        type="file"
        hidden
        multiple={takes === "files"}
        {...{ webkitdirectory: takes === "folder" }}
        onChange={chosen}
      />
    </>
  );
}

export interface Progress {
  readonly text: string;
  /** From 0 to 1, where it is known. */
  readonly part?: number;
}

export const ProgressLine = ({ of: { text, part } }: { readonly of: Progress }) => (
  <label class="field">
    <span class="quiet">{text}</span>
    {part === undefined ? <progress /> : <progress value={part} />}
  </label>
);
