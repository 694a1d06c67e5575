/** The commands of `aether node` that a person needs beside a rack also take the name of a machine. */
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { clientOf, type Api } from "../context/api.ts";
import { orNull } from "../placement/read.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { nodeNamed } from "./node-name.ts";
import { peekNode } from "./row.ts";

const phasesWithNode: readonly MachineShown["phase"][] = ["active", "draining", "reprovisioning", "rescue", "failed"];

/** Null if a node has the name, because a node has no other. */
export async function findMachineNamed(api: Api, given: string): Promise<MachineShown | null> {
  if ((await peekNode(api, given)) !== null) return null;
  return orNull(clientOf(api).machines.get(given.toLowerCase(), { query: { consistency: "stale" }, timeoutMs: 3_000 }));
}

/** The node of this name, or that of the machine of this name. */
export async function nodeOrMachineNamed(api: Api, given: string): Promise<string> {
  const machine = await findMachineNamed(api, given);
  if (machine === null) return nodeNamed(api, given);
  const { name, node, phase } = machine;
  if (node !== null && phasesWithNode.includes(phase)) return node;
  throw new Failure(exit.rejected, `machine ${name} is ${phase}, and has no running node`, `see: aether machine history ${name}`);
}
