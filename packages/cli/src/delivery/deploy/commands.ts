/** `aether init`, `aether deploy …`, `aether app …`, `aether rollback` and `aether scale`, as data. */
import { withSecondPath, type CommandSpec, type Flag, type NameSlot } from "../../base/terminal/command.ts";
import { allOutputs, confirmVolume, detach, reason, tableAndJson, timeout, yes } from "../../base/terminal/flags.ts";
import { composeFlags, startEmpty } from "../compose/commands.ts";
import { defaultTemplate, templates } from "./template-list.ts";

export const blueprintDefault = "blueprint.toml";

export const strategies = ["immediate", "rolling", "canary", "blue-green", "ab"] as const;

const grantee = { name: "name", about: "the application" };

const hostAccessFlags: readonly Flag[] = [
  { name: "privileged", kind: "switch", about: "all capabilities and devices of the node" },
  { name: "host-network", kind: "switch", about: "the node's network" },
  { name: "engine-socket", kind: "switch", about: "the socket of the node's Docker or podman" },
];

const target = {
  name: "name",
  about: "an application, a service, or a deployment such as web.3",
  optional: true,
  completion: "app",
} as const;
/** In the coordinates GROUP:NAME:VERSION, NAME is the service. */
const nameOrCoordinates: readonly NameSlot[] = [{ kinds: ["app"], within: /^[^:]+$|(?<=^[^:]+:)[^:]+(?=:[^:]+$)/g }];
/** The flags of every command that follows a deployment. */
const following = [detach, timeout("how long to follow it without progress")];
const wait: Flag = { name: "wait", kind: "switch", about: "follow it through all steps, until the application serves" };
const watch: Flag = { name: "watch", short: "w", kind: "switch", about: "keep showing changes" };

/** A command that steers a deployment. Commands that only read start from it too, and replace its `flags` and `load`. */
const verb = (name: string, summary: string, flags: readonly Flag[] = []): CommandSpec => ({
  path: ["app", name],
  summary,
  examples: [
    { line: ["aether", "app", name].join(" "), about: "when one application is being deployed" },
    { line: ["aether", "app", name, "shop"].join(" "), about: "" },
  ],
  args: [target],
  flags: [...flags, reason, ...following],
  outputs: tableAndJson,
  load: () => import("./steer.ts"),
});

const order = (name: string, summary: string, about: string): CommandSpec => ({
  path: ["app", name],
  summary,
  about,
  examples: [
    { line: ["aether", "app", name, "shop"].join(" "), about: "the whole application" },
    { line: ["aether", "app", name, "shop/db"].join(" "), about: "one of its services" },
  ],
  args: [{ name: "name", about: "an application or a service", completion: "app" }],
  flags: following,
  outputs: tableAndJson,
  load: () => import("./stop.ts"),
});

const status: CommandSpec = {
  ...verb("status", "Show a deployment, with both releases side by side"),
  examples: [
    { line: "aether app status", about: "those under way, or the newest" },
    { line: "aether app status shop --watch", about: "until it has ended" },
  ],
  flags: [watch],
  load: () => import("./status.ts"),
};

const promote = verb("promote", "End a deployment's current step or wait, and go to the next", [
  { name: "full", kind: "switch", about: "go straight to 100%" },
  { name: "force", kind: "switch", about: "although the candidate was found to be worse" },
  wait,
]);

const complete = verb("complete", "End a deployment's hold at 100%, and stop the old instances");

const rollback: CommandSpec = {
  path: ["app", "rollback"],
  summary: "Take back a deployment, or return to the release before",
  about:
    "A deployment under way is rolled back. After a completed one, the earlier\nrelease starts at full size, and gets all traffic at once.",
  examples: [
    { line: "aether app rollback shop", about: "" },
    { line: "aether app rollback web --to 7", about: "a release from aether app history" },
  ],
  args: [{ ...target, about: "an application or a service" }],
  flags: [
    { name: "to", kind: "integer", placeholder: "RELEASE", about: "the number of a completed release" },
    confirmVolume,
    ...following,
  ],
  outputs: tableAndJson,
  load: () => import("./rollback.ts"),
};

const scale: CommandSpec = {
  path: ["app", "scale"],
  summary: "Set the number of a service's instances",
  about: "It is also the floor for scaling by itself. For nodes: aether cluster scale.",
  examples: [{ line: "aether app scale my-service --instances 5", about: "" }],
  args: [{ name: "service", about: "its name", completion: "app", names: nameOrCoordinates }],
  flags: [
    { name: "instances", short: "n", kind: "integer", placeholder: "N", about: "how many", required: true },
    confirmVolume,
    reason,
    ...following,
  ],
  outputs: tableAndJson,
  load: () => import("./scale.ts"),
};

export const deployCommands: readonly CommandSpec[] = [
  {
    path: ["init"],
    summary: "Write a small application that is ready to deploy",
    about:
      "It writes blueprint.toml and the files that it names, and overwrites nothing.\nFor a cluster file: aether cluster init.\nThe templates:\n\n" +
      Object.entries(templates)
        .map(([name, { about }]) => `  ${name.padEnd(12)}${about}`)
        .join("\n"),
    examples: [
      { line: "aether init", about: "in this folder; then: aether deploy" },
      { line: "aether init shop --name shop", about: "in a new folder" },
    ],
    args: [{ name: "folder", about: "where to write it (this one)", optional: true, completion: "file" }],
    flags: [
      {
        name: "template",
        kind: "text",
        placeholder: "NAME",
        about: `what to write (${defaultTemplate})`,
        completion: Object.keys(templates),
      },
      { name: "name", kind: "text", placeholder: "NAME", about: "of the application (that of the template)" },
    ],
    outputs: tableAndJson,
    load: () => import("./init.ts"),
  },
  {
    path: ["deploy"],
    summary: "Release the application that a blueprint describes",
    about:
      "It returns when the release is complete, or when its first step has traffic.\n" +
      "Exit code 1: it was rolled back. docs/reference/blueprint-toml.md has every key.\nA small blueprint:\n\n" +
      '  name = "shop"\n  [[services]]\n  artifact = "./shop.jar"\n  instances = 3\n  [[services.routes]]\n  host = "shop.example.com"',
    examples: [
      { line: "aether deploy", about: "the blueprint.toml of this folder" },
      { line: "aether deploy blueprint.toml --strategy canary", about: "5%, 25%, 50%, 100%" },
      { line: "aether deploy blueprint.toml --dry-run", about: "check it; show the plan" },
      { line: "aether deploy compose.yaml", about: "a Compose project" },
      { line: "aether deploy --name shop-pr-12 --lifetime 3d", about: "a preview" },
    ],
    args: [
      {
        name: "file",
        about: `a blueprint (${blueprintDefault}) or Compose file; - for standard input`,
        optional: true,
        completion: "file",
      },
    ],
    flags: [
      { name: "strategy", kind: "text", placeholder: "NAME", about: strategies.join(", "), completion: strategies },
      { name: "stage", kind: "text", placeholder: "NAME", about: "apply the blueprint's [stages.NAME]" },
      { name: "name", kind: "text", placeholder: "NAME", about: "deploy a copy under this name, such as a preview" },
      { name: "lifetime", kind: "text", placeholder: "TIME", about: "then the preview is DELETED with its volumes; or none" },
      { name: "confirm-copy", kind: "text", placeholder: "KEY", many: true, about: "agree to a sharing or a change of stage" },
      ...composeFlags,
      startEmpty,
      { ...yes, about: "agree to go below min_available, or to close a route" },
      { name: "replace", kind: "switch", about: "first roll back what is under way" },
      { name: "force", kind: "switch", about: "also release services that have not changed" },
      { name: "dry-run", kind: "switch", about: "upload and change nothing" },
      confirmVolume,
      wait,
      ...following,
    ],
    outputs: tableAndJson,
    load: () => import("./deploy.ts"),
  },
  withSecondPath(["deploy", "status"], status),
  withSecondPath(["deploy", "promote"], promote),
  {
    ...verb("rollback", "Cancel a deployment: return the traffic to the stable release", [confirmVolume]),
    path: ["deploy", "rollback"],
    about: "To return to the release before a completed one: aether app rollback NAME",
    examples: [
      { line: "aether deploy rollback", about: "when one application is being deployed" },
      { line: "aether deploy rollback shop", about: "" },
    ],
  },
  withSecondPath(["deploy", "complete"], complete),
  withSecondPath(["rollback"], rollback),
  withSecondPath(["scale"], scale),
  status,
  promote,
  complete,
  verb("pause", "Keep a deployment at its share; a bad release is still rolled back"),
  verb("resume", "Continue a paused deployment, or observe its step once more", [wait]),
  {
    ...verb("history", "Show the last 20 deployments of each service"),
    examples: [
      { line: "aether app history", about: "of all applications" },
      { line: "aether app history shop", about: "" },
    ],
    flags: [],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    ...verb("show", "Show a deployment's steps and verdicts, with their counts"),
    path: ["app", "deployment", "show"],
    examples: [{ line: "aether app deployment show web.3", about: "" }],
    flags: [],
    load: () => import("./status.ts"),
  },
  rollback,
  scale,
  order(
    "stop",
    "Drain an application or a service, and keep it stopped",
    "Services stop before those that they use, and scheduled jobs pause.\nFor one instance: aether workload stop web.2",
  ),
  order("start", "Start a stopped application or service", "Services start when those that they use are ready."),
  order(
    "restart",
    "Restart the instances of an application or a service in turn",
    "Each instance is drained first. Services restart after those that they use.",
  ),
  {
    path: ["app", "list"],
    summary: "Show the applications' services, releases and addresses",
    examples: [{ line: "aether app list", about: "" }],
    args: [{ ...target, about: "only this application or service" }],
    flags: [watch],
    outputs: allOutputs,
    load: () => import("./apps.ts"),
  },
  {
    path: ["app", "show"],
    summary: "Show one application's services, releases and addresses",
    examples: [{ line: "aether app show shop -o wide", about: "" }],
    args: [{ name: "name", about: "an application or a service", completion: "app" }],
    flags: [watch],
    outputs: allOutputs,
    load: () => import("./apps.ts"),
  },
  {
    path: ["app", "rename"],
    summary: "Give an application, a service or a job another name",
    about:
      "Its data, history, routes and certificates stay, and no instance restarts.\nA blueprint does the same with renamed_from.",
    examples: [
      { line: "aether app rename shop/db postgres", about: "a service or a job" },
      { line: "aether app rename shop store", about: "the application" },
    ],
    args: [
      { name: "name", about: "an application, a service or a job", completion: "app" },
      { name: "new", about: "its new name" },
    ],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./rename.ts"),
  },
  {
    path: ["app", "remove"],
    summary: "Drain an application or a service, and remove it",
    about: "Its routes and history go; its volumes stay. Jobs go with the last service.",
    examples: [
      { line: "aether app remove shop", about: "asks first" },
      { line: "aether app remove shop --service worker", about: "only that service" },
    ],
    args: [{ name: "name", about: "an application or a service", completion: "app" }],
    flags: [
      { name: "service", kind: "text", placeholder: "NAME", about: "only this one of its services" },
      yes,
      confirmVolume,
      ...following,
    ],
    outputs: tableAndJson,
    load: () => import("./remove.ts"),
  },
  {
    path: ["app", "access", "grant"],
    summary: "Let an application's containers have parts of their nodes",
    about:
      "Whoever can deploy it can then take over those nodes. It need not exist yet.\nSee docs/guides/workloads/container-privileges.md.",
    examples: [{ line: "aether app access grant monitor --engine-socket", about: "" }],
    args: [grantee],
    flags: hostAccessFlags,
    outputs: tableAndJson,
    load: () => import("./access.ts"),
  },
  {
    path: ["app", "access", "revoke"],
    summary: "Take host access away, and stop the instances that have it",
    examples: [
      { line: "aether app access revoke monitor", about: "all of it; asks first" },
      { line: "aether app access revoke monitor --privileged", about: "only that" },
    ],
    args: [grantee],
    flags: [...hostAccessFlags, yes],
    outputs: tableAndJson,
    load: () => import("./access.ts"),
  },
  {
    path: ["app", "access", "list"],
    summary: "Show the applications that have host access",
    examples: [{ line: "aether app access list", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./access.ts"),
  },
  {
    path: ["app", "expire"],
    summary: "End a preview's lifetime now, and delete its data",
    about: "It is only for a copy that was deployed with --name and --lifetime.\nSee docs/guides/delivery/stages.md.",
    examples: [{ line: "aether app expire shop-pr-12", about: "asks first" }],
    args: [{ name: "name", about: "the preview", completion: "app" }],
    flags: [yes, ...following],
    outputs: tableAndJson,
    load: () => import("./expire.ts"),
  },
];
