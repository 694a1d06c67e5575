/** Runs a command of `aether node` by the name of a machine. */
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import type { CommandSpec, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { withMachine } from "./api.ts";

const withNode: readonly MachineShown["phase"][] = ["active", "draining", "reprovisioning", "rescue", "failed"];

export function requireNode({ name, node, phase }: MachineShown): string {
  if (node !== null && withNode.includes(phase)) return node;
  throw new Failure(exit.rejected, `machine ${name} is ${phase}, and has no running node`, `see: aether machine history ${name}`);
}

export const byNode =
  (command: CommandSpec): Run =>
  async (call, shell) => {
    let node = "";
    await withMachine(call, shell, async (_api, machine) => {
      node = requireNode(machine);
    });
    return (await command.load()).run({ ...call, command, args: { node }, arg: () => node }, shell);
  };
