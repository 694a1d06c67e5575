/** `aether run`, `aether workload …` and `aether workload auction …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, confirmVolume, detach, tableAndJson, timeout } from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

const workload = { name: "workload", about: "its name", completion: "workload" } as const;
const workloadOrInstance = { ...workload, about: "a workload, a service, or an instance such as web.0" } as const;
const empty = { name: "empty", kind: "switch", about: "start one instance with empty volumes" } as const;
const topKeys = ["cpu", "memory", "disk", "restarts", "name"];
const following = [detach, timeout("how long to follow without progress (10m; a job: to its end)")];

/** A command that change.ts carries out on one workload. Other commands start from it too, and replace its `load`. */
const verb = (name: string, summary: string): CommandSpec => ({
  path: ["workload", name],
  summary,
  examples: [{ line: ["aether", "workload", name, "web"].join(" "), about: "" }],
  args: [workload],
  flags: following,
  outputs: tableAndJson,
  load: () => import("./change.ts"),
});

export const workloadCommands: readonly CommandSpec[] = [
  {
    path: ["run"],
    summary: "Run or update the workload that a TOML file describes",
    about:
      "Nodes bid for each instance, and the best bid wins. The last line printed is\n" +
      "the workload's address. Exit code 1: it crashes. 5: it waits for a node.\n" +
      "docs/reference/workload-toml.md has every key. A small file:\n\n" +
      '  name = "web"\n  command = "exec python3 -m http.server $PORT"\n  memory = "128MiB"\n  [[ports]]\n  name = "http"',
    examples: [
      { line: "aether run web.toml", about: "and follow it until it is ready" },
      { line: "aether run web.toml --dry-run", about: "check the file; show what changes" },
      { line: "aether run vm.toml --at-next-restart", about: "the machine runs on" },
      { line: "aether run web.toml --name web-test", about: "a second copy" },
    ],
    args: [{ name: "file", about: "the workload file; - for standard input", completion: "file" }],
    flags: [
      { name: "name", kind: "text", placeholder: "NAME", about: "instead of the name in the file" },
      { name: "dry-run", kind: "switch", about: "upload and change nothing" },
      { name: "at-next-restart", kind: "switch", about: "a machine takes the change when you next restart it" },
      confirmVolume,
      ...following,
    ],
    outputs: tableAndJson,
    load: () => import("./run.ts"),
  },
  {
    path: ["workload", "top"],
    summary: "Show the CPU, memory, disk and restarts of each instance",
    about: "CPU is in cores. For the nodes' own load: aether node top.",
    examples: [
      { line: "aether workload top --watch", about: "the busiest first" },
      { line: "aether workload top web", about: "one workload, service or application" },
      { line: "aether workload top --node n3 --sort memory", about: "what fills a node" },
    ],
    args: [{ ...workload, about: "only this workload, service or application", optional: true }],
    flags: [
      { name: "node", kind: "text", placeholder: "NODE", about: "only the instances there", completion: "node" },
      { name: "sort", kind: "text", placeholder: "KEY", about: `${topKeys.join(", ")} (cpu)`, completion: topKeys },
      { name: "watch", short: "w", kind: "switch", about: "refresh every 2 s, until Ctrl-C" },
    ],
    outputs: allOutputs,
    load: () => import("./top.ts"),
  },
  {
    path: ["workload", "list"],
    summary: "Show the workloads and their state",
    examples: [
      { line: "aether workload list", about: "" },
      { line: "aether workload list --watch", about: "until Ctrl-C" },
    ],
    args: [],
    flags: [
      { name: "watch", short: "w", kind: "switch", about: "keep showing changes" },
      { name: "removed", kind: "switch", about: "also those that can be recovered" },
      { name: "tenant", kind: "text", placeholder: "NAME", about: "only this tenant's" },
      stale,
    ],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["workload", "image", "list"],
    summary: "Show the images in use, and the tags that have moved",
    about:
      "It changes nothing. To take a tag's new image, deploy its file again.\nSee docs/guides/workloads/container-images.md.",
    examples: [
      { line: "aether workload image list", about: "each tag with its digest" },
      { line: "aether workload image list --moved", about: "asks the registries" },
    ],
    args: [],
    flags: [
      { name: "moved", kind: "switch", about: "only the tags that now stand for another image" },
      { name: "tenant", kind: "text", placeholder: "NAME", about: "this tenant's, in place of your own" },
    ],
    outputs: allOutputs,
    load: () => import("./images.ts"),
  },
  {
    ...verb("show", "Show a workload, what its instances use, and why it waits"),
    flags: [{ name: "watch", short: "w", kind: "switch", about: "keep showing changes" }],
    outputs: allOutputs,
    load: () => import("./show.ts"),
  },
  {
    ...verb("stop", "Stop all instances, or one; the spec and volumes stay"),
    about: "A service is drained first. A stopped instance stays so until you start it.",
    examples: [
      { line: "aether workload stop web", about: "" },
      { line: "aether workload stop etcd.2", about: "one instance" },
    ],
    args: [workloadOrInstance],
  },
  {
    ...verb("start", "Start what is stopped, or run a finished workload again"),
    about:
      "With --empty the instance's data is replaced with none, and kept for a day.\nTo get it back: aether volume restore VOLUME --undo",
    examples: [
      { line: "aether workload start web", about: "all of its instances" },
      { line: "aether workload start etcd.2 --empty", about: "one, without its data; asks first" },
    ],
    args: [workloadOrInstance],
    flags: [empty, confirmVolume, ...following],
  },
  {
    ...verb("restart", "Restart the instances in place, or run a scheduled job now"),
    examples: [
      { line: "aether workload restart web", about: "in turn, within max_unavailable" },
      { line: "aether workload restart etcd.1", about: "one instance" },
    ],
    args: [workloadOrInstance],
    flags: [empty, confirmVolume, ...following],
  },
  {
    ...verb("scale", "Set the number of a workload's instances"),
    about:
      "It changes `replicas`, until the workload's file is run again.\nFor a service: aether app scale SERVICE --instances N",
    examples: [{ line: "aether workload scale web --instances 3", about: "" }],
    flags: [
      { name: "instances", short: "n", kind: "integer", placeholder: "N", about: "how many", required: true },
      confirmVolume,
      ...following,
    ],
    load: () => import("./scale.ts"),
  },
  {
    ...verb("remove", "Stop a workload and take it off the list"),
    args: [{ ...workload, about: "one or more names", many: true }],
    about: "It can be recovered for 7 days, and for as long as it has volumes.",
    flags: [
      { name: "purge", kind: "switch", about: "forget it for good" },
      { name: "volumes", kind: "switch", about: "delete its volumes too; asks first" },
      { name: "yes", short: "y", kind: "switch", about: "do not ask before --volumes deletes data" },
      ...following,
    ],
    load: () => import("./remove.ts"),
  },
  { ...verb("recover", "Bring a removed workload back, stopped"), flags: [] },
  {
    ...verb("history", "Show a workload's changes, auctions, crashes and shells"),
    flags: [{ name: "limit", kind: "integer", placeholder: "N", about: "how many of the newest entries (100)" }],
    load: () => import("./history.ts"),
  },
  {
    path: ["workload", "auction", "show"],
    summary: "Draw the bids of an auction, and say why the winner won",
    examples: [
      { line: "aether workload auction show web", about: "the workload's newest auction" },
      { line: "aether workload auction show 812-3", about: "one from its history" },
    ],
    args: [{ name: "auction", about: "its ID, a workload, or an instance such as web.0", completion: "workload" }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./auction-show.ts"),
  },
];
