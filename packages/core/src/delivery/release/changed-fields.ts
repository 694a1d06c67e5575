import { isSameJson } from "../../kernel/canonical-json.ts";
import type { ServiceRelease } from "./release.ts";

/** The fields in which two releases differ, and then the variables that do, each as `environment.NAME`. */
export function changedFields(from: ServiceRelease, to: ServiceRelease): readonly string[] {
  const variables = changedKeys(from.spec.template.environment, to.spec.template.environment);
  return [...changedKeys(flattenRelease(from), flattenRelease(to)), ...variables.map((name) => `environment.${name}`)];
}

function changedKeys(before: Readonly<Record<string, unknown>>, after: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.keys({ ...before, ...after }).filter((key) => !isSameJson(before[key] ?? null, after[key] ?? null));
}

/**
 * The fields of the release, of its spec, its template and its container in one record, without the release's number and the
 * marks of its wording.
 */
function flattenRelease(release: ServiceRelease): Readonly<Record<string, unknown>> {
  const { number: _number, spec, ...releaseFields } = release;
  const { template, ...specFields } = spec;
  const {
    hasOwnLiterals: _hasOwnLiterals,
    commandSecrets: _commandSecrets,
    valuesOfRelease: _valuesOfRelease,
    container,
    ...templateFields
  } = template;
  return { ...container, ...templateFields, ...specFields, ...releaseFields };
}
