import type { Domain } from "../base/terminal/command.ts";
import { importComposeCommand, importSecretsCommand } from "./compose/commands.ts";
import { importDataCommand } from "./docker-import/commands.ts";
import { deployCommands } from "./deploy/commands.ts";
import { serviceCommands } from "./discovery/commands.ts";
import { routeGroups, routeCommands } from "./ingress/commands.ts";
import { scalingCommands } from "./scaling/commands.ts";
import { backupCommands } from "./backup/commands.ts";

export const delivery: Domain = {
  heading: "Delivery",
  groups: [
    { path: ["deploy"], summary: "Release the application that a blueprint describes" },
    { path: ["app"], summary: "Applications: their services, deployments and size" },
    { path: ["app", "deployment"], summary: "The record of each deployment" },
    { path: ["app", "backup"], summary: "Backups of all volumes of an application, taken together" },
    { path: ["app", "snapshot"], summary: "Snapshots of all volumes of an application, of one moment" },
    { path: ["app", "access"], summary: "What of their nodes an application's containers may have" },
    { path: ["import"], summary: "Convert the files of other tools" },
    ...routeGroups,
    { path: ["service"], summary: "How workloads are found: DNS names and addresses" },
    { path: ["service", "feed"], summary: "Copies of the services in a DNS zone or in Consul" },
  ],
  commands: [
    ...deployCommands,
    ...backupCommands,
    importComposeCommand,
    importSecretsCommand,
    importDataCommand,
    ...scalingCommands,
    ...routeCommands,
    ...serviceCommands,
  ],
  completion: { kinds: ["app", "workload"], load: () => import("./completion.ts") },
};
