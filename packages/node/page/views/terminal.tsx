/** A shell in an instance. */
import { useState } from "preact/hooks";
import type { View } from "../data/views.ts";
import { accessActions, AccessLink, InstancePage } from "../parts/access/instance-page.tsx";
import { Live } from "../parts/access/live.tsx";
import type { ShellControls } from "../parts/access/xterm.ts";
import { shellWord } from "../text/words.ts";

export const view: View = {
  One: ({ id }) => (
    <InstancePage way="terminal" id={id} command={(instance) => `aether exec ${shellWord(instance)}`}>
      {(instance) => (
        <Live
          key={instance.name}
          label="Terminal"
          instance={instance}
          load={() => import("../parts/access/xterm.ts")}
          exitText={(code) => `The shell has ended, with exit code ${code}.`}
          tools={(controls) => <Tools {...controls} />}
        />
      )}
    </InstancePage>
  ),
  actionsOn: (hit) => accessActions("terminal", hit),
  slots: {
    "workload.tools": (props) => <AccessLink way="terminal" {...props} />,
    "instance.tools": (props) => <AccessLink way="terminal" {...props} />,
  },
};

/** The keys that a phone's keyboard lacks. */
const keys = { Esc: "\u001B", Tab: "\t", "Ctrl-C": "\u0003", Up: "\u001B[A" };

function Tools({ type, announce }: ShellControls) {
  const [isAnnounced, setAnnounced] = useState(false);
  const toggle = (): void => {
    announce(!isAnnounced);
    setAnnounced(!isAnnounced);
  };
  return (
    <>
      <button aria-pressed={isAnnounced} onClick={toggle}>
        Screen reader
      </button>
      {Object.entries(keys).map(([name, sequence]) => (
        // The focus stays in the terminal, and the phone's keyboard open.
        <button key={name} class="touch" onMouseDown={(event) => event.preventDefault()} onClick={() => type(sequence)}>
          {name}
        </button>
      ))}
    </>
  );
}
