import type { Domain } from "../base/terminal/command.ts";
import { artifactCommands } from "./artifact/commands.ts";
import { consoleCommand } from "./console/commands.ts";
import { accessCommands } from "./exec/commands.ts";
import { importCommand } from "./import/commands.ts";
import { migrateCommand } from "./migration/commands.ts";
import { rebalanceCommand } from "./rebalance/commands.ts";
import { secretCommands } from "./secret/commands.ts";
import { tenancyCommands } from "./tenancy/commands.ts";
import { workloadCommands } from "./workload/commands.ts";
import { networkCommands } from "./network/commands.ts";

export const workloads: Domain = {
  heading: "Workloads",
  groups: [
    { path: ["workload"], summary: "Processes, containers and virtual machines that the cluster runs" },
    { path: ["workload", "auction"], summary: "Who bid what for a workload" },
    { path: ["workload", "image"], summary: "The container images in use" },
    { path: ["pool"], summary: "Sets of nodes, and the rules of their auctions" },
    { path: ["tenant"], summary: "Who shares the cluster, and how much each may use" },
    { path: ["workload", "network"], summary: "Networks of the site that virtual machines are bridged into" },
    { path: ["artifact"], summary: "Programs and images that workloads run from" },
    { path: ["secret"], summary: "Passwords and keys for workloads, encrypted in the cluster" },
    { path: ["secret", "store"], summary: "Vault and the cloud's store, as sources of secrets" },
  ],
  commands: [
    ...workloadCommands,
    migrateCommand,
    consoleCommand,
    rebalanceCommand,
    importCommand,
    ...accessCommands,
    ...tenancyCommands,
    ...networkCommands,
    ...artifactCommands,
    ...secretCommands,
  ],
  completion: { kinds: ["secret"], load: () => import("./completion.ts") },
};
