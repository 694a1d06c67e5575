import { quickly } from "../base/context/complete.ts";
import type { Complete } from "../base/terminal/command.ts";
import { completedNames } from "./alerts/completion.ts";

export const complete: Complete = (kind, _typed, call, shell) => completedNames(kind, call, shell, quickly.timeoutMs);
