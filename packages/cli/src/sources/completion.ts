import { clientOf } from "../base/context/api.ts";
import { quickly, readNames } from "../base/context/complete.ts";
import type { Complete } from "../base/terminal/command.ts";
import { complete as completeSource } from "./git/completion.ts";

export const complete: Complete = (kind, typed, call, shell) => {
  if (kind === "git-source") return completeSource(kind, typed, call, shell);
  return readNames(call, shell, async (api) => {
    const { proposals } = await clientOf(api).proposals.list({ query: { consistency: "stale" }, timeoutMs: quickly.timeoutMs });
    return proposals.filter(({ state }) => state === "open").map(({ id }) => id);
  });
};
