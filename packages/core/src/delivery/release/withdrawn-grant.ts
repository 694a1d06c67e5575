/** Going back to an earlier version of a program must not share it again with a tenant that has been taken out of `shared_with` since. */
import type { ServiceRelease } from "./release.ts";

/** The release, shared only with those of its tenants that are in `granted`. It is the same object if it loses none. */
export function narrowGrant(release: ServiceRelease, granted: readonly string[] = []): ServiceRelease {
  const { sharedWith = [], ...spec } = release.spec;
  const kept = sharedWith.filter((tenant) => granted.includes(tenant));
  if (kept.length === sharedWith.length) return release;
  return { ...release, spec: kept.length === 0 ? spec : { ...spec, sharedWith: kept } };
}
