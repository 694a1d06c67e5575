/** `aether fence …` and `aether node power`, as data. */
import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import {
  allOutputs,
  detach,
  nodeArgument,
  nodeOrMachine,
  reason,
  tableAndJson,
  timeout,
  yes,
} from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

export const powerActions = ["on", "off", "reset", "boot", "eject", "status"] as const;
export const powerAction = { name: "action", about: "on, off, reset, boot, eject or status", completion: powerActions };
const bootFrom: Flag = {
  name: "boot-source",
  kind: "text",
  placeholder: "SOURCE",
  about: "for boot: pxe, cdrom, usb, or the URL of an image for the BMC's virtual media",
};

const requiredReason: Flag = { ...reason, required: true };
const ofNode = { args: [nodeArgument], flags: [], outputs: tableAndJson };
const change = (verb: "cancel" | "lock" | "unlock") => ({
  ...ofNode,
  path: ["fence", verb],
  load: async () => ({ run: (await import("./change.ts"))[verb] }),
});

export const fenceCommands: readonly CommandSpec[] = [
  {
    path: ["fence", "start"],
    summary: "Cut a node's power, prove that it is off, and move its work",
    about:
      "The cluster does this by itself for a silent node. This command also fences a\n" +
      "node that responds, and overrides every guard except a lock and the quorum.\n" +
      "The exit code is 1 when no level proves anything.",
    examples: [
      { line: "aether fence start db7 --reason 'it hangs'", about: "and follow the steps" },
      { line: "aether fence start --held batch --reason 'rack 7'", about: "many are silent at once" },
    ],
    args: [{ ...nodeArgument, optional: true }],
    flags: [
      requiredReason,
      {
        name: "held",
        kind: "text",
        placeholder: "POOL",
        about: "instead of NODE: all whose fences this pool's guard holds back",
      },
      yes,
      detach,
      timeout("how long to follow without progress (5m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./fence.ts"),
  },
  {
    path: ["fence", "list"],
    summary: "Show the open fences and what they wait for",
    examples: [{ line: "aether fence list --watch", about: "until Ctrl-C" }],
    args: [],
    flags: [
      { name: "closed", kind: "switch", about: "include closed ones, and proven ones of nodes that have left" },
      { name: "watch", short: "w", kind: "switch", about: "keep showing changes" },
      stale,
    ],
    outputs: allOutputs,
    findingsOf: ["fence"],
    load: () => import("./list.ts"),
  },
  {
    ...ofNode,
    path: ["fence", "show"],
    summary: "Show a node's newest fence, its evidence and the next step",
    examples: [{ line: "aether fence show db7", about: "" }],
    load: () => import("./show.ts"),
  },
  {
    ...ofNode,
    path: ["fence", "history"],
    summary: "Show every step of a node's fences, locks and power",
    examples: [{ line: "aether fence history db7", about: "" }],
    flags: [{ name: "limit", kind: "integer", placeholder: "N", about: "the newest N entries (100)" }],
    load: () => import("./history.ts"),
  },
  {
    ...ofNode,
    path: ["fence", "confirm"],
    summary: "State that a node is off, so that its singletons move",
    about:
      "Make sure first: if the host still runs, a singleton may run twice. The command\nwaits until the node has been silent for 30 s.",
    examples: [
      { line: "aether fence confirm db7 --reason unplugged", about: "" },
      { line: "aether fence confirm shop-12 --wiped --reason scrapped", about: "also frees singletons with stay = true" },
    ],
    flags: [
      { ...requiredReason, about: "how you know, for the record" },
      {
        name: "wiped",
        kind: "switch",
        about: "also state that its disk is wiped or destroyed, so that it starts nothing at a boot",
      },
      timeout("how long to wait until the node is lost (2m)"),
    ],
    load: () => import("./confirm.ts"),
  },
  {
    ...change("cancel"),
    summary: "Stop a fence; the node's singletons keep waiting",
    about: "An order that has gone out is not taken back.",
    examples: [{ line: "aether fence cancel db7 --reason 'it is rebooting'", about: "" }],
    flags: [requiredReason],
  },
  {
    ...change("lock"),
    summary: "Forbid the cluster to fence a node or change its power",
    examples: [{ line: "aether fence lock db7 --reason 'firmware update'", about: "" }],
    flags: [requiredReason],
  },
  {
    ...change("unlock"),
    summary: "Remove a node's lock; a fence that it held goes on",
    examples: [{ line: "aether fence unlock db7", about: "" }],
  },
  {
    path: ["fence", "levels"],
    summary: "Show or declare how a node is fenced, and test each level",
    about:
      "The test only reads. FILE has one [[levels]] table for each level, in order;\n" +
      "docs/guides/fencing/fencing.md has the keys. With NODE alone, a failed test is exit code 1.",
    examples: [
      { line: "aether fence levels db7", about: "does its BMC answer?" },
      { line: "aether fence levels db7 db7.toml", about: "declare them" },
      { line: "aether fence levels db7 --default", about: "forget the declared ones" },
    ],
    args: [nodeArgument, { name: "file", about: "a TOML file; - for standard input", optional: true, completion: "file" }],
    flags: [{ name: "default", kind: "switch", about: "go back to the default levels" }],
    outputs: tableAndJson,
    load: () => import("./levels.ts"),
  },
  {
    path: ["node", "power"],
    summary: "Switch a node on or off, reset it, or read its power",
    about:
      "It uses the fence devices of `aether fence levels`, and not the operating\n" +
      "system. After on or reset, its fence waits up to 10 minutes for the boot.",
    examples: [
      { line: "aether node power db7 on", about: "after a fence" },
      { line: "aether node power db7 status", about: "ask its fence devices now" },
      { line: "aether node power db7 boot --boot-source pxe", about: "once, by its BMC" },
    ],
    args: [{ ...nodeOrMachine, about: "a node, or a machine, also before it has a node" }, powerAction],
    flags: [bootFrom, yes, detach, timeout("how long to follow (5m)")],
    outputs: tableAndJson,
    load: () => import("./power.ts"),
  },
];
