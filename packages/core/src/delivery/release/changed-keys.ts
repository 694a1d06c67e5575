/** The keys in which two definitions differ, as their file has them. Values that may hold a password are left out. */
import type { Content } from "./release.ts";
import { routeText } from "../routing/plan.ts";
import type { Identity } from "../../kernel/event.ts";
import { mapPrivateFields, mayReadValues } from "../../kernel/private-fields.ts";
import { changedTableKeys, withNamedEntries, type ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { shortDigest } from "../../workloads/artifact/names.ts";
import { writeWorkload } from "../../workloads/file/write.ts";
import { hideValue } from "../../workloads/spec/hidden-values.ts";
import { WorkloadSpec } from "../../workloads/spec/spec.ts";

export type Reader = Pick<Identity, "role">;

export const hiddenValue = "(not shown)";

/** People write passwords into variables, files and headers, although they should not. */
const privateNames = "(?:environment|headers|cloud_init|content|user_data|sealed)";
const privateKeys = new RegExp(`(?:^|\\.)${privateNames}(?:\\.|$)`);
/** A list of tables is one value, with its tables' keys inside. */
const privateLists = new RegExp(`^\\[.*[{,] ${privateNames} = `, "s");
const valueCharsMax = 80;

const tableOf = (spec: WorkloadSpec): unknown =>
  withNamedEntries(writeWorkload(spec, { nameOf: ({ name, digest }) => `${name} (${shortDigest(digest)})`, withDefaults: true }));

export function changedSpecKeys(before: WorkloadSpec, after: WorkloadSpec, reader: Reader): readonly ChangedKey[] {
  const keys = changedTableKeys(tableOf(before), tableOf(after));
  if (mayReadValues(reader)) return keys.map(forReaders);
  const hidden = new Set([before, after].flatMap(listHiddenKeys));
  return keys.map((each) => (hidden.has(each.key) ? withoutValues(each) : forReaders(each)));
}

function listHiddenKeys(spec: WorkloadSpec): readonly string[] {
  const shown = mapPrivateFields(WorkloadSpec, spec, (value, privacy) => hideValue(value, privacy));
  return changedTableKeys(tableOf(spec), tableOf(shown)).map(({ key }) => key);
}

export const withoutValues = ({ key, before, after }: ChangedKey): ChangedKey => ({
  key,
  before: before && hiddenValue,
  after: after && hiddenValue,
});

export function changedReleaseKeys(before: Content, after: Content, reader: Reader): readonly ChangedKey[] {
  const routesOf = ({ routes, concurrency }: Content) => ({
    concurrency,
    routes: Object.fromEntries(routes.map((route) => [routeText(route), route])),
  });
  // A release's own `replicas` means nothing.
  const ofSpec = changedSpecKeys(before.spec, { ...after.spec, replicas: before.spec.replicas }, reader);
  return [...ofSpec, ...changedTableKeys(routesOf(before), routesOf(after)).map(forReaders)];
}

/** A command that is written as one text is stored with its shell. */
const asWritten = (value: string): string => value.replace(/^\["\/bin\/sh", "-c", ("(?:[^"\\]|\\.)*")\]$/, "$1");

/** Hides private values, and shows of long ones the place where they begin to differ. */
export function forReaders({ key, ...values }: ChangedKey): ChangedKey {
  const before = values.before && asWritten(values.before);
  const after = values.after && asWritten(values.after);
  const isPrivate = privateKeys.test(key) || [before, after].some((value) => privateLists.test(value ?? ""));
  if (isPrivate) return withoutValues({ key, before, after });
  let same = 0;
  while (before !== null && same < before.length && before[same] === after?.[same]) same++;
  const from = Math.max(before?.length ?? 0, after?.length ?? 0) > valueCharsMax ? Math.max(0, same - 20) : 0;
  const cut = (value: string): string =>
    `${from > 0 ? "…" : ""}${value.slice(from, from + valueCharsMax).toWellFormed()}${value.length > from + valueCharsMax ? "…" : ""}`;
  return { key, before: before && cut(before), after: after && cut(after) };
}

/** `memory from "1GiB" to "64MiB", environment.MODE and 3 more`. */
export function formatKeys(keys: readonly ChangedKey[], max = 3): string {
  const shown = keys.slice(0, max).map(({ key, before, after }) => {
    if (after === null) return `${key} (removed)`;
    if (after === hiddenValue) return before === null ? `${key} (added)` : key;
    return before === null ? `${key} to ${after}` : `${key} from ${before} to ${after}`;
  });
  return shown.join(", ") + (keys.length > max ? ` and ${keys.length - max} more` : "");
}
