import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { allOutputs, confirmVolume, detach, reason, tableAndJson, timeout, yes } from "../../base/terminal/flags.ts";
import { startEmpty } from "../../delivery/compose/commands.ts";
import { confirmCopy, files, planFlags } from "../plan-flags.ts";

export const proposalGroup: Group = { path: ["proposal"], summary: "Changes that wait for a person's approval" };

const id = { name: "id", about: "the proposal's id", completion: "proposal" };
const review = (verb: "show" | "approve") => async () => ({ run: (await import("./review.ts"))[verb] });

export const proposalCommands: readonly CommandSpec[] = [
  {
    path: ["proposal", "create"],
    summary: "Ask another person to approve files",
    about:
      "It takes blueprints, Compose files and workload files, as `aether apply` does.\n" +
      "It changes no object, uploads nothing, and stores no secret.\n" +
      "See docs/guides/sources/proposals.md.",
    examples: [{ line: "aether proposal create blueprint.toml --reason 'web needs more memory'", about: "" }],
    args: [files],
    flags: [{ ...reason, about: "why, for the person who approves", required: true }, ...planFlags, startEmpty],
    outputs: tableAndJson,
    load: () => import("./create.ts"),
  },
  {
    path: ["proposal", "list"],
    summary: "Show the open proposals",
    examples: [{ line: "aether proposal list", about: "" }],
    args: [],
    flags: [{ name: "all", kind: "switch", about: "also those that ended in the last week" }],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["proposal", "show"],
    summary: "Show a proposal's plan, and the data at stake",
    examples: [{ line: "aether proposal show 5f3a9c1e", about: "" }],
    args: [id],
    flags: [],
    outputs: tableAndJson,
    load: review("show"),
  },
  {
    path: ["proposal", "approve"],
    summary: "Show a proposal's plan, ask, and apply exactly that plan",
    about: "The cluster refuses the author, a program, and a plan that has become stale.",
    examples: [{ line: "aether proposal approve 5f3a9c1e", about: "" }],
    args: [id],
    flags: [yes, confirmCopy, confirmVolume, detach, timeout("how long to follow a workload or a deployment without progress")],
    outputs: tableAndJson,
    load: review("approve"),
  },
  {
    path: ["proposal", "reject"],
    summary: "End a proposal without applying it, or withdraw your own",
    examples: [{ line: "aether proposal reject 5f3a9c1e --reason 'not before the sale'", about: "" }],
    args: [id],
    flags: [reason],
    outputs: tableAndJson,
    load: () => import("./reject.ts"),
  },
];
