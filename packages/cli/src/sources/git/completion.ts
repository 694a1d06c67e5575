import { clientOf } from "../../base/context/api.ts";
import { quickly, readNames } from "../../base/context/complete.ts";
import type { Complete } from "../../base/terminal/command.ts";

export const complete: Complete = (_kind, _typed, call, shell) =>
  readNames(call, shell, async (api) => {
    const { sources } = await clientOf(api).git.list({ query: { consistency: "stale" }, timeoutMs: quickly.timeoutMs });
    return sources.map(({ name }) => name);
  });
