/** Every command of `aether`, as data. What a command does is loaded only when it runs. */
import type { CommandSpec, Domain, Group } from "./base/terminal/command.ts";
import { file, tableAndJson } from "./base/terminal/flags.ts";
import { bundles } from "./bundles/commands.ts";
import { applyCommands } from "./cluster/apply/commands.ts";
import { cluster } from "./cluster/commands.ts";
import { delivery } from "./delivery/commands.ts";
import { fencing } from "./fencing/commands.ts";
import { identity } from "./identity/commands.ts";
import { maintenance } from "./maintenance/commands.ts";
import { metal } from "./metal/commands.ts";
import { monitoring } from "./monitoring/commands.ts";
import { network } from "./network/commands.ts";
import { sites } from "./sites/commands.ts";
import { sources } from "./sources/commands.ts";
import { storage } from "./storage/commands.ts";
import { workloads } from "./workloads/commands.ts";

const program: Domain = {
  heading: "This program",
  groups: [],
  commands: [
    {
      path: ["completion"],
      summary: "Print a script that completes commands, flags, nodes, settings and commits",
      examples: [
        { line: "source <(aether completion bash)", about: "bash" },
        { line: "source <(aether completion zsh)", about: "zsh" },
        { line: "aether completion fish | source", about: "fish" },
      ],
      args: [{ name: "shell", about: "bash, zsh or fish", completion: ["bash", "zsh", "fish"] }],
      flags: [],
      outputs: ["table"],
      load: () => import("./completion-script.ts"),
    },
    {
      path: ["__complete"],
      summary: "Print what may stand for a value; for the completion scripts",
      examples: [],
      args: [
        { name: "kind", about: "node, setting, context or commit" },
        { name: "typed", about: "the beginning of the name", optional: true },
      ],
      flags: [],
      outputs: ["table"],
      hidden: true,
      load: () => import("./completion-values.ts"),
    },
    {
      path: ["version"],
      summary: "Show the version",
      examples: [
        { line: "aether version", about: "" },
        { line: "aether version --check aether.tar.gz", about: "does this bundle fit the cluster?" },
      ],
      args: [],
      flags: [file("check", "FILE", "a bundle; exit code 4 when it does not fit the cluster")],
      outputs: tableAndJson,
      load: () => import("./version.ts"),
    },
  ],
};

/** In the order of the help. */
export const domains: readonly Domain[] = [
  cluster,
  identity,
  workloads,
  storage,
  fencing,
  metal,
  maintenance,
  bundles,
  delivery,
  network,
  monitoring,
  // These also take the cluster's own file, so their code is in that domain.
  { ...sources, commands: [...applyCommands, ...sources.commands] },
  sites,
  program,
];

export const groups: readonly Group[] = domains.flatMap(({ heading, groups: own }) =>
  own.map((group) => ({ ...group, heading })),
);

export const commands: readonly CommandSpec[] = domains.flatMap(({ heading, commands: own }) =>
  own.map((command) => ({ ...command, heading })),
);
