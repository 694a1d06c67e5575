/** The page writes commands with ids. The command line refuses an id that is ambiguous as a name, so such a one gets its full name. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { chooseTypable, findHintedNames, replaceHintedNames } from "@aether/core/internal/workloads/names/words";
import type { HintedName, NameMatch } from "@aether/core/internal/workloads/names/words";
import { useEffect, useState } from "preact/hooks";
import { withQuery } from "../text/place.ts";
import { call } from "./api.ts";

const keyOf = ({ kind, word }: HintedName): string => `${kind} ${word}`;

export function useTypable(command: string): string {
  const hinted = findHintedNames(command);
  const [typable, setTypable] = useState<ReadonlyMap<string, string>>(new Map());
  useEffect(() => {
    if (hinted.length > 0) void Promise.all(hinted.map(readTypable)).then((entries) => setTypable(new Map(entries)));
  }, [hinted.map(keyOf).join()]);
  return replaceHintedNames(command, (name) => typable.get(keyOf(name)) ?? name.word);
}

/** Without an answer the id stays. */
async function readTypable(name: HintedName): Promise<readonly [string, string]> {
  const path = withQuery(apiPaths.names.resolve, { names: name.word, kind: name.kind, consistency: "stale" });
  const answer = await call<{ readonly names: readonly { readonly matches: readonly NameMatch[] }[] }>(path).catch(() => null);
  const matches = answer?.names[0]?.matches ?? [];
  const volume = name.kind === "volume" ? matches.find(({ id }) => id === name.word) : undefined;
  return [keyOf(name), volume?.fullName ?? chooseTypable(name.word, matches)];
}
