/** What a member, an agent and a client say to each other in a search of logs (docs/internals/workloads.md). Agents load this file. */
import type { LogLabels } from "./labels.ts";

/** The question whether a node has a log of a `LogSelector`. The answer is true or false. */
export const logSourcesTopic = "log-sources";
export const patternCharsMax = 1_000;
export const searchedLinesMax = 100_000;
/** Such a pattern needs no regular expression. */
export const isPlainText = (pattern: string): boolean => !/[$()*+.?[\\\]^{|}]/.test(pattern);

/** A line as it is stored and, if that differs, as a terminal shows it. A pattern may match either. */
export function searchedForms(line: string): readonly string[] {
  // oxlint-disable-next-line no-control-regex -- the escape that begins a colour
  const shown = line.replaceAll(/\u001B\[[\d:;?]*[A-Za-z]|\r/g, "");
  return shown === line ? [line] : [line, shown];
}

/** Which logs a caller means and may read. Only a member makes one. */
export interface LogSelector {
  /** Of a caller who is confined to a tenant. */
  readonly tenant?: string;
  /** When that tenant was last set. Earlier logs may be those of a removed tenant with the same name. */
  readonly tenantSetAtMs?: number;
  readonly application?: string;
  /** Ids of services and jobs, and names of workloads. */
  readonly names: readonly string[];
  /** The names that their application has and had, or "" for none. A log with another is of an id's earlier holder. */
  readonly owners?: readonly string[];
  /** Of a caller with a scope: a log of a tenant, or without an application, is not selected by its name. */
  readonly needsOwner?: true;
  /** The ids of services and jobs that were in `application` until theirs was renamed. */
  readonly renamed?: readonly string[];
  /** Those that the member knows to be meant. Their logs may have no labels. */
  readonly placements: readonly string[];
}

/** `isLabelled`: see `KeptLog`. */
export function selectsLog(selector: LogSelector, log: { placement: string; labels: LogLabels; isLabelled: boolean }): boolean {
  const { tenant, application, scope, workload } = log.labels;
  if (selector.placements.includes(log.placement)) return true;
  if (selector.renamed?.includes(scope) === true) return false;
  if (selector.needsOwner === true && (application === null || tenant !== null)) return false;
  // A stored log's labels may lack its application.
  if (application !== null && selector.owners?.includes(application) === false) return false;
  if (selector.tenant !== undefined && selector.tenant !== tenant) return false;
  const names = log.isLabelled ? [scope, workload] : [workload, workload.replace(/-r\d+$/, "")];
  return application === selector.application || names.some((name) => selector.names.includes(name));
}

/** `instance` is a slot or a placement. */
export const isOfInstance = (placement: string, instance: string | undefined): boolean =>
  instance === undefined || placement === instance || placement.split(".")[1] === instance;

export interface LogCursor {
  readonly file: string;
  readonly offset: number;
}

export interface FoundLine {
  readonly placement: string;
  /** Unix milliseconds. Without a stream the line has no time of its own, and came no later than this. */
  readonly atMs: number;
  readonly stream: "stdout" | "stderr" | "aether" | null;
  readonly text: string;
  readonly cursor: LogCursor;
}

/**
 * One line of JSON in an agent's answer. `log` comes before the first line of its placement. `gap`: lines were rotated away unread.
 * `caught-up` ends what was stored when the search began; its cursors let a search that follows be resumed.
 */
export type SearchRecord =
  | ({ readonly kind: "line" } & FoundLine)
  | { readonly kind: "log"; readonly placement: string; readonly labels: LogLabels }
  | { readonly kind: "gap"; readonly placement: string }
  | { readonly kind: "caught-up"; readonly sinceMs: number; readonly cursors: Readonly<Record<string, LogCursor>> };
