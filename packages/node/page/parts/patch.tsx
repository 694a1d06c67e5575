/** A patch for a git source's repository. */
import type { DriftPatch } from "@aether/core/internal/sources/git-source/routes";
import type { Children } from "./basics.tsx";

function save(name: string, text: string): void {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(new Blob([text])), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

export const Download = ({ name, text }: { readonly name: string; readonly text: string }) => (
  <button type="button" onClick={() => save(name, text)}>
    Download {name}
  </button>
);

const linesMax = 2_000;

/** The lines that begin with `+++` and `---` name a file, and are no changes. */
function drawLine(line: string) {
  if (/^\+(?!\+\+ )/.test(line)) return <ins>{line}</ins>;
  if (/^-(?!-- )/.test(line)) return <del>{line}</del>;
  return line;
}

export function Patch({
  name,
  of: { commit, patch, notes },
  children,
}: { readonly name: string; readonly of: DriftPatch } & Children) {
  const lines = patch.split(/(?<=\n)/);
  return (
    <div class="fields patch">
      {patch !== "" && (
        <>
          <pre role="group" aria-label="The patch" tabIndex={0}>
            {lines.slice(0, linesMax).map(drawLine)}
            {lines.length > linesMax && "… The download has all lines."}
          </pre>
          <p class="next">
            <Download name={`${name}.patch`} text={patch} />
            {children}
            <span class="quiet">For git apply, at the top of a clone at {commit.slice(0, 12)}.</span>
          </p>
        </>
      )}
      {patch === "" && notes.length === 0 && <p class="quiet">Nothing differs from the applied commit.</p>}
      {notes.map((note) => (
        <p class="quiet">Note: {note}.</p>
      ))}
    </div>
  );
}
