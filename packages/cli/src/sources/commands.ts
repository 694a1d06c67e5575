import type { Domain } from "../base/terminal/command.ts";
import { allOutputs, file, tableAndJson, yes } from "../base/terminal/flags.ts";
import { fleetExportFlags } from "../metal/fleet-file/commands.ts";
import { gitCommands, gitGroup } from "./git/commands.ts";
import { mcpCommand } from "./mcp/commands.ts";
import { proposalCommands, proposalGroup } from "./proposal/commands.ts";

export const sources: Domain = {
  heading: "Files",
  groups: [{ path: ["fleet", "owner"], summary: "Who owns which object, and what others have changed" }, gitGroup, proposalGroup],
  completion: { kinds: ["git-source", "proposal"], load: () => import("./completion.ts") },
  commands: [
    {
      path: ["export"],
      summary: "Write what the cluster has as files",
      about:
        "Applying them changes nothing. Artifacts and secrets are named, not exported.\n" +
        "Without OBJECT and --to it prints pools and the objects for machines.",
      examples: [
        { line: "aether export --to live/", about: "all objects, and the cluster's own file" },
        { line: "aether export workload/web", about: "its workload file" },
        { line: "aether export application/shop", about: "its blueprint" },
        { line: "aether export --format nix", about: "the fleet file, as an attribute set" },
      ],
      args: [{ name: "object", about: "KIND/NAME", optional: true }],
      flags: [file("to", "DIR", "write the files into this folder"), ...fleetExportFlags],
      outputs: tableAndJson,
      load: () => import("./export.ts"),
    },
    {
      path: ["fleet", "owner", "list"],
      summary: "Show the objects that have an owner, and who else has changed them",
      examples: [{ line: "aether fleet owner list --drifted", about: "" }],
      args: [],
      flags: [{ name: "drifted", kind: "switch", about: "only those that another has changed" }],
      outputs: allOutputs,
      load: async () => ({ run: (await import("./owners.ts")).list }),
    },
    {
      path: ["fleet", "owner", "remove"],
      summary: "Leave an object without an owner; it stays as it is",
      examples: [{ line: "aether fleet owner remove workload/web", about: "" }],
      args: [{ name: "object", about: "KIND/NAME" }],
      flags: [yes],
      outputs: tableAndJson,
      load: async () => ({ run: (await import("./owners.ts")).remove }),
    },
    ...gitCommands,
    ...proposalCommands,
    mcpCommand,
  ],
};
