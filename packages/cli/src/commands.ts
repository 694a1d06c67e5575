/** Every command of `aether`, as data: a table for each group. What a command does is loaded only when it runs. */
import { accessCommands } from "./workloads/exec/commands.ts";
import { agentHostCommands } from "./cluster/agent/host-commands.ts";
import { agentCommands } from "./cluster/agent/commands.ts";
import { tokenCommands } from "./cluster/agent-token/commands.ts";
import { alertCommands, alertGroups } from "./monitoring/alerts/commands.ts";
import { artifactCommands } from "./workloads/artifact/commands.ts";
import { backupCommands } from "./cluster/backup/commands.ts";
import { chassisCommands } from "./fencing/chassis/commands.ts";
import { cloudCommands } from "./cluster/cloud/commands.ts";
import { clusterCommands } from "./cluster/cluster/commands.ts";
import { contextCommands } from "./base/context/commands.ts";
import { dashboardCommands } from "./monitoring/dashboard/commands.ts";
import { deployCommands } from "./delivery/deploy/commands.ts";
import { fenceCommands } from "./fencing/fence/commands.ts";
import { fleetFileCommands, fleetFileGroups } from "./metal/fleet-file/commands.ts";
import { hostCommands } from "./cluster/hosts/commands.ts";
import { imageCommands, imageGroups } from "./metal/image/commands.ts";
import { inventoryCommand } from "./cluster/inventory/commands.ts";
import { labCommands, labGroup } from "./metal/lab/commands.ts";
import { logCommands } from "./cluster/log/commands.ts";
import { loginCommands } from "./identity/login/commands.ts";
import { machineCommands, machineGroups } from "./metal/machine/commands.ts";
import { nodeCommands } from "./cluster/node/commands.ts";
import { operatorCommands } from "./identity/operator/commands.ts";
import { otlpCommands } from "./monitoring/otlp/commands.ts";
import { rebalanceCommand } from "./workloads/rebalance/commands.ts";
import { rebootCommands } from "./maintenance/reboot/commands.ts";
import { scalingCommands } from "./delivery/scaling/commands.ts";
import { secretCommands } from "./workloads/secret/commands.ts";
import { serviceCommands } from "./delivery/discovery/commands.ts";
import { routeCommands, routeGroups } from "./delivery/ingress/commands.ts";
import { settingCommands } from "./cluster/settings/commands.ts";
import type { CommandSpec, Group } from "./base/terminal/command.ts";
import { file, tableAndJson } from "./base/terminal/flags.ts";
import { addCommandAliases, addGroupAliases } from "./base/terminal/old-spellings.ts";
import { rotateSecretCommand } from "./identity/rotation/commands.ts";
import { tenancyCommands } from "./workloads/tenancy/commands.ts";
import { upgradeCommands } from "./cluster/upgrade/commands.ts";
import { volumeCommands } from "./storage/volume/commands.ts";
import { workloadCommands } from "./workloads/workload/commands.ts";

export const groups: readonly Group[] = [
  { path: ["cluster"], summary: "Create, inspect, change and destroy clusters" },
  { path: ["dashboard"], summary: "See the fleet in a browser" },
  { path: ["dashboard", "session"], summary: "Browsers that are signed in, and unused links" },
  ...alertGroups,
  { path: ["app"], summary: "Applications: their services, deployments and size" },
  { path: ["app", "deployment"], summary: "The record of each deployment" },
  { path: ["workload"], summary: "Processes, containers and virtual machines that the cluster runs" },
  { path: ["workload", "auction"], summary: "Who bid what for a workload" },
  { path: ["volume"], summary: "Data that outlives instances" },
  { path: ["volume", "backup"], summary: "Copies of a volume in a repository" },
  { path: ["volume", "job"], summary: "Snapshots, backups and restores under way" },
  ...routeGroups,
  { path: ["pool"], summary: "Sets of nodes, and the rules of their auctions" },
  ...fleetFileGroups,
  { path: ["tenant"], summary: "Who shares the cluster, and how much each may use" },
  { path: ["context"], summary: "Which cluster the commands talk to" },
  { path: ["operator"], summary: "The people who may use a cluster" },
  { path: ["oidc"], summary: "The provider at which people log in" },
  { path: ["node"], summary: "Members and agents, and their duty" },
  ...machineGroups,
  { path: ["reboot"], summary: "Start, follow and cancel rolling reboots" },
  { path: ["secret"], summary: "Passwords and keys for workloads, encrypted in the cluster" },
  { path: ["secret", "store"], summary: "Vault and the cloud's store, as sources of secrets" },
  { path: ["fence"], summary: "Prove that a dead node's work has ended" },
  { path: ["service"], summary: "How workloads are found: DNS names and addresses" },
  { path: ["service", "feed"], summary: "Copies of the services in a DNS zone or in Consul" },
  { path: ["chassis"], summary: "Blade enclosures: power and VLANs by slot" },
  { path: ["chassis", "vlan"], summary: "The VLANs that slots carry" },
  { path: ["agent"], summary: "Make more boxes nodes of a cluster" },
  { path: ["agent", "token"], summary: "Tokens that let boxes join" },
  { path: ["setting"], summary: "Versioned values, replicated to every member" },
  { path: ["otlp"], summary: "Send metrics to an OpenTelemetry collector" },
  { path: ["artifact"], summary: "Programs and images that workloads run from" },
  { path: ["backup"], summary: "Back up the cluster's state to git, and restore it" },
  { path: ["cloud"], summary: "Check cloud accounts and find forgotten machines" },
  { path: ["host"], summary: "Your own machines" },
  ...imageGroups,
  labGroup,
  { path: ["audit"], summary: "Verify that the log was not altered" },
].map(addGroupAliases);

const otherCommands: readonly CommandSpec[] = [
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
];

export const commands: readonly CommandSpec[] = [
  ...clusterCommands,
  ...upgradeCommands,
  ...dashboardCommands,
  ...alertCommands,
  ...deployCommands,
  rotateSecretCommand,
  ...scalingCommands,
  ...workloadCommands,
  rebalanceCommand,
  ...volumeCommands,
  ...routeCommands,
  ...tenancyCommands,
  ...fleetFileCommands,
  ...cloudCommands,
  ...contextCommands,
  ...operatorCommands,
  ...loginCommands,
  ...nodeCommands,
  ...rebootCommands,
  ...machineCommands,
  inventoryCommand,
  ...secretCommands,
  ...fenceCommands,
  ...serviceCommands,
  ...chassisCommands,
  ...tokenCommands,
  ...agentCommands,
  ...agentHostCommands,
  ...accessCommands,
  ...hostCommands,
  ...imageCommands,
  ...labCommands,
  ...settingCommands,
  ...otlpCommands,
  ...artifactCommands,
  ...backupCommands,
  ...logCommands,
  ...otherCommands,
].map(addCommandAliases);
