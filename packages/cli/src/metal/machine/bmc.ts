/** `aether machine bmc`. It reuses `aether fence levels`, with the name under which the machine's fence devices are declared. */
import { clientOf } from "../../base/context/api.ts";
import { levelsOperation } from "../../fencing/fence/levels.ts";
import type { Run } from "../../base/terminal/command.ts";
import { withMachine } from "./api.ts";

export const run: Run = async (call, shell) => {
  const operation = await levelsOperation(call, shell);
  return withMachine(call, shell, async (api, { name }) => {
    // Called only as a check: the cluster refuses it if another host has the machine's name.
    await clientOf(api).machinePower.switch(name);
    await operation(api, name);
  });
};
