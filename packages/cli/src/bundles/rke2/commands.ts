import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { tableAndJson, text, texts, yes } from "../../base/terminal/flags.ts";

const name = { name: "name", about: "of the RKE2 cluster" };

export const rke2Group: Group = { path: ["bundle", "rke2"], summary: "RKE2 clusters that nodes form from their role bundles" };

export const rke2Commands: readonly CommandSpec[] = [
  {
    path: ["bundle", "rke2", "set"],
    summary: "Say which nodes form an RKE2 cluster; they get its address and tokens",
    about:
      "What no flag names stays as it is. Tokens are made unless the secrets rke2/NAME/token and rke2/NAME/agent-token exist.",
    examples: [
      { line: "aether bundle rke2 set core --servers sdcore --agents gnb", about: "" },
      {
        line: "aether bundle rke2 set lab --servers sdcore --label site=lab --url https://core.lab.example:9345",
        about: "one for each site",
      },
    ],
    args: [name],
    flags: [
      text("servers", "ROLE", "nodes of this role become servers"),
      texts("agents", "ROLE", "nodes of this role become agents; or none"),
      texts("label", "KEY=VALUE", "only nodes with this label; or none"),
      text("url", "URL", "where nodes register, such as a load balancer; or none (default: at a server)"),
      text("first", "NODE", "the server that starts the cluster (default: the first to have the role)"),
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./clusters.ts")).set }),
  },
  {
    path: ["bundle", "rke2", "list"],
    summary: "Show the RKE2 clusters, and each node's part",
    examples: [{ line: "aether bundle rke2 list", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./clusters.ts")).list }),
  },
  {
    path: ["bundle", "rke2", "remove"],
    summary: "Forget an RKE2 cluster; it keeps running, and its secrets stay",
    examples: [{ line: "aether bundle rke2 remove core --force", about: "" }],
    args: [name],
    flags: [{ name: "force", kind: "switch", about: "although it has a first server" }, yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./clusters.ts")).remove }),
  },
];
