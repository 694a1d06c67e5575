/** The editor. It is loaded when it is opened. */
import { autocompletion, type CompletionSource } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { HighlightStyle, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { toml } from "@codemirror/legacy-modes/mode/toml";
import { setDiagnostics } from "@codemirror/lint";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import type { FileFault } from "@aether/core/internal/sources/file/routes";
import { complete, type JsonSchema } from "../../text/toml-place.ts";
import { hintText } from "../../text/words.ts";

export interface Editor {
  readonly showFaults: (faults: readonly FileFault[]) => void;
  readonly goTo: (fault: FileFault) => void;
  readonly destroy: () => void;
}

const theme = EditorView.theme({
  "&": { height: "clamp(12rem, 100vh - 25rem, 36rem)", color: "var(--text)" },
  "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "-2px" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.5" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-gutters": { border: "none", backgroundColor: "var(--well)", color: "var(--quiet)" },
  ".cm-tooltip": { border: "1px solid var(--edge)", backgroundColor: "var(--card)", color: "var(--text)" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--accent)", color: "var(--on-accent)" },
  // The library's own underline is a data: image, which the content security policy refuses.
  ".cm-lintRange.cm-lintRange-error": { backgroundImage: "none", textDecoration: "underline wavy var(--bad)" },
});

const colours = HighlightStyle.define([
  { tag: tags.comment, color: "var(--quiet)" },
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: tags.atom, fontWeight: "600" },
]);

export function openEditor(
  host: HTMLElement,
  text: string,
  onChange: (text: string) => void,
  schemaOf: (text: string) => Promise<JsonSchema>,
): Editor {
  const source: CompletionSource = async ({ state, pos, explicit }) => {
    const { typed, offers } = complete(await schemaOf(state.doc.toString()), state.sliceDoc(0, pos));
    // Offers that open by themselves on an empty line would take the next Enter.
    return typed === "" && !explicit ? null : { from: pos - typed.length, options: offers };
  };
  // In a shadow root the library's styles are constructed sheets. In the document they would be inline, which the policy refuses.
  const root = host.attachShadow({ mode: "open" });
  const view = new EditorView({
    root,
    parent: root,
    doc: text,
    extensions: [
      lineNumbers(),
      history(),
      StreamLanguage.define(toml),
      syntaxHighlighting(colours),
      autocompletion({ override: [source], icons: false }),
      // Tab is not bound, so it leaves the editor.
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "The file", tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange(state.doc.toString())),
      theme,
    ],
  });
  const rangeOf = ({ line, column }: FileFault) => {
    const { from, to } = view.state.doc.line(Math.min(Math.max(1, line), view.state.doc.lines));
    return { from: Math.max(from, Math.min(from + column - 1, to - 1)), to };
  };
  return {
    showFaults(faults) {
      const marks = faults.map((fault) => ({
        ...rangeOf(fault),
        severity: "error" as const,
        message: `${fault.message}. ${hintText(fault.hint)}`,
      }));
      view.dispatch(setDiagnostics(view.state, marks));
    },
    goTo(fault) {
      view.dispatch({ selection: { anchor: rangeOf(fault).from }, scrollIntoView: true });
      view.focus();
    },
    destroy: () => view.destroy(),
  };
}
