import type { Domain } from "../base/terminal/command.ts";
import { tokenCommands } from "./agent-token/commands.ts";
import { agentHostCommands } from "./agent/host-commands.ts";
import { agentCommands } from "./agent/commands.ts";
import { backupCommands } from "./backup/commands.ts";
import { claimCommands } from "./claim/commands.ts";
import { cloudCommands } from "./cloud/commands.ts";
import { clusterCommands } from "./cluster/commands.ts";
import { hostCommands } from "./hosts/commands.ts";
import { inventoryCommand } from "./inventory/commands.ts";
import { logCommands } from "./log/commands.ts";
import { nodeCommands } from "./node/commands.ts";
import { settingCommands } from "./settings/commands.ts";
import { signerCommands } from "./signers/commands.ts";
import { upgradeCommands } from "./upgrade/commands.ts";
import { nodeBootstrapCommand } from "../bundles/bootstrap/commands.ts";
import { sinkCommands, sinkGroup } from "../sites/audit-sink/commands.ts";
import { replaceCommands } from "./replace/commands.ts";
import { recoverNodeCommand } from "./dead-node/commands.ts";
import { rebuildCommand } from "./rebuild/commands.ts";
import { attachCommands } from "./attach/commands.ts";

export const cluster: Domain = {
  heading: "Cluster",
  groups: [
    { path: ["cluster"], summary: "Create, inspect, change and destroy clusters" },
    { path: ["cluster", "signer"], summary: "Whose signatures releases and systems need" },
    { path: ["cluster", "signature"], summary: "Sign releases and systems" },
    { path: ["node"], summary: "Members and agents: list, drain, label and replace them" },
    { path: ["agent"], summary: "Make more hosts nodes of a cluster" },
    { path: ["agent", "token"], summary: "Tokens that let hosts join" },
    { path: ["cluster", "host"], summary: "Your own machines, which the cluster file lists" },
    { path: ["cloud"], summary: "Check cloud accounts and find forgotten machines" },
    { path: ["setting"], summary: "Versioned values, replicated to every member" },
    {
      path: ["backup"],
      summary: "Back up and restore your data, or the cluster's own state",
      firstExamples: [
        { line: "aether volume list", about: "your data: each volume, with its last backup" },
        { line: "aether app backup list shop", about: "the backups of an application's data" },
        { line: "aether app backup create shop", about: "back that data up now" },
        { line: "aether app restore shop", about: "bring it back; beside the original with --as" },
      ],
      commandsTitle: "Commands for the cluster's state, which holds no data of volumes",
    },
    { path: ["cluster", "audit"], summary: "Verify that the log was not altered, and send it to sinks" },
    sinkGroup,
  ],
  commands: [
    ...clusterCommands,
    rebuildCommand,
    ...attachCommands,
    ...claimCommands,
    ...upgradeCommands,
    ...signerCommands,
    ...nodeCommands,
    nodeBootstrapCommand,
    inventoryCommand,
    ...tokenCommands,
    ...agentCommands,
    ...agentHostCommands,
    recoverNodeCommand,
    ...replaceCommands,
    ...hostCommands,
    ...cloudCommands,
    ...settingCommands,
    ...backupCommands,
    ...logCommands,
    ...sinkCommands,
  ],
  completion: { kinds: ["node", "agent", "setting", "commit"], load: () => import("./completion.ts") },
};
