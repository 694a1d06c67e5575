/** The screen of a virtual machine. */
import type { View } from "../data/views.ts";
import { accessActions, AccessLink, InstancePage } from "../parts/access/instance-page.tsx";
import { Live } from "../parts/access/live.tsx";
import { shellWord } from "../text/words.ts";

export const view: View = {
  One: ({ id }) => (
    <InstancePage way="screen" id={id} command={(instance) => `aether workload console ${shellWord(instance)}`}>
      {(instance) => (
        <Live
          key={instance.name}
          label="Screen"
          instance={instance}
          follows
          load={() => import("../parts/access/novnc.ts")}
          exitText={() => "The machine has stopped or moved."}
          tools={({ sendCtrlAltDel }) => <button onClick={sendCtrlAltDel}>Send Ctrl-Alt-Del</button>}
        />
      )}
    </InstancePage>
  ),
  actionsOn: (hit) => accessActions("screen", hit),
  slots: {
    "workload.tools": (props) => <AccessLink way="screen" {...props} />,
    "instance.tools": (props) => <AccessLink way="screen" {...props} />,
  },
};
