import { quickly } from "../base/context/complete.ts";
import type { Complete } from "../base/terminal/command.ts";
import { listedKind } from "./fleet-file/commands.ts";
import { completedNames as objectNames } from "./fleet-file/objects.ts";
import { completedNames as machineNames } from "./machine/api.ts";

export const complete: Complete = (kind, _typed, call, shell) => {
  const declared = listedKind(kind);
  return declared === undefined
    ? machineNames(call, shell, quickly.timeoutMs)
    : objectNames(declared, call, shell, quickly.timeoutMs);
};
