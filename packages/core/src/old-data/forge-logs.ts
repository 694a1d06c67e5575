/**
 * Until 0.8.0 a git source sent log lines to its forge unless it was told not to. Its row cannot tell that default from a choice, and the
 * repository may be public. So every such source stops, until it is asked again.
 */
import { isRecord } from "../kernel/json.ts";
import type { Migration } from "../kernel/migration.ts";
import { gitSources, type GitSourceRow } from "../sources/git-source/state.ts";

export const stopForgeLogs: Migration<GitSourceRow> = {
  level: 9,
  noun: gitSources.name,
  row: withoutLogs,
  wanted: withoutLogs,
};

function withoutLogs<Source>(source: Source): Source {
  const spec = isRecord(source) ? source["spec"] : undefined;
  if (!isRecord(spec) || !isRecord(spec["forge"])) return source;
  const { logs, ...forge } = spec["forge"];
  return logs === undefined ? source : { ...source, spec: { ...spec, forge } };
}
