import { clientOf } from "../base/context/api.ts";
import { quickly, readNames } from "../base/context/complete.ts";
import type { Complete } from "../base/terminal/command.ts";

export const complete: Complete = (_kind, _typed, call, shell) =>
  readNames(call, shell, async (api) => {
    const { secrets } = await clientOf(api).secrets.list({ query: { consistency: "stale" }, timeoutMs: quickly.timeoutMs });
    return secrets.map(({ name }) => name);
  });
