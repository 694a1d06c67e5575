import { quickly } from "../base/context/complete.ts";
import type { Complete } from "../base/terminal/command.ts";
import { completedNames as objectNames } from "./fleet-file/objects.ts";
import { completedNames as machineNames } from "./machine/api.ts";

export const complete: Complete = (kind, _typed, call, shell) =>
  (kind === "fleet-object" ? objectNames : machineNames)(call, shell, quickly.timeoutMs);
