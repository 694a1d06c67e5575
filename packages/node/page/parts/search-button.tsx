/** Opens the search, by its button or by Ctrl+K. */
import type { FunctionComponent } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { update } from "../data/state.ts";

export const loadPalette = () => import("./palette.tsx");

const keys = /Mac|iPhone|iPad/.test(navigator.userAgent) ? "⌘K" : "Ctrl K";

export function SearchButton() {
  const [opened, setOpened] = useState<{ readonly Palette: FunctionComponent<{ readonly onClose: () => void }> } | null>(null);
  const open = (): void => {
    loadPalette().then(setOpened, () => update({ notice: { text: "Load the page again to search.", tone: "bad" } }));
  };
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (!(event.ctrlKey || event.metaKey) || event.key.toLowerCase() !== "k" || event.shiftKey || event.altKey) return;
      // A terminal, a machine's screen and an editor have their own use for these keys.
      const isTaken =
        event.defaultPrevented || (event.composedPath()[0] as Element).matches("textarea, canvas, [contenteditable]");
      if (isTaken || document.querySelector("dialog[open]:not(.palette)") !== null) return;
      event.preventDefault();
      open();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <>
      <button class="find" aria-keyshortcuts="Control+K Meta+K" onClick={open}>
        Search <kbd aria-hidden="true">{keys}</kbd>
      </button>
      {opened && <opened.Palette onClose={() => setOpened(null)} />}
    </>
  );
}
