/** `aether cluster upgrade`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson, timeout } from "../../base/terminal/flags.ts";

export const upgradeCommands: readonly CommandSpec[] = [
  {
    path: ["cluster", "upgrade"],
    summary: "Bring members and agents to another version while the cluster runs",
    about:
      "The bundle is verified and staged at every member first. Then members restart one at a time, the leader last. A member that does not\n" +
      "come back returns to its old version by itself, and the upgrade stops. The agents follow in waves, in the same way; their\n" +
      "workloads keep running. After an interruption, run the same command again.",
    examples: [
      { line: "aether cluster upgrade --dry-run", about: "what would happen" },
      { line: "aether cluster upgrade", about: "to the version of this command" },
      { line: "aether cluster upgrade --to aether.tar.gz", about: "to the version of a bundle" },
      { line: "aether cluster upgrade --back", about: "to the version before" },
      { line: "aether cluster upgrade --finalize", about: "switch new features on now, not after a day" },
    ],
    args: [],
    flags: [
      {
        name: "to",
        kind: "text",
        placeholder: "BUNDLE",
        about: "a file, https://…#sha256=HEX, or a version that is at hand; once for each kind of processor",
        many: true,
        completion: "file",
      },
      { name: "back", kind: "switch", about: "return to the version before, or to an older one that --to names" },
      { name: "finalize", kind: "switch", about: "raise the feature level now; this ends the way back" },
      { name: "dry-run", kind: "switch", about: "print the plan; change nothing" },
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      timeout("how long a member or an agent may take before it goes back (2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./upgrade.ts"),
  },
];
