/** Shell completion of the names of host deployments. */

import { quickly } from "../base/context/complete.ts";
import type { Complete } from "../base/terminal/command.ts";
import { completedNames } from "../metal/fleet-file/objects.ts";

export const complete: Complete = (_kind, _typed, call, shell) =>
  completedNames(call, shell, quickly.timeoutMs, ["hostDeployments"]);
