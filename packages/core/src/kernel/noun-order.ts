/** The order of nouns is stored: backups list their things in it, restores apply them in it, and digests depend on it. */
import type { Noun } from "./noun.ts";

/** The nouns up to 0.6.0. Never reorder them. A later noun is inserted only if it must be restored before one of these. */
const released = `
  cluster node setting backup instance fleet operator upgrade rotation rotation-receipt access agent-token agent generation
  artifact pool network disk-policy profile class enrollment-rule fixed-node host-deployment service-policy image-token
  machine inventory tenant workload volume volume-job volume-backup placement auction power reboot node-reboot disruption
  chassis fencing fence endpoint feed service-address secret secret-store secret-version oidc login metrics-export entrance
  balancer routing acme certificate app-service deployment dashboard alert silence threshold receiver`
  .trim()
  .split(/\s+/);

/** Later nouns follow by the feature level that brought them, so that a release never reorders those of the release before. */
export function sortNouns(nouns: readonly Noun[]): readonly Noun[] {
  const rank = ({ name, events }: Noun): number =>
    released.includes(name) ? released.indexOf(name) : released.length + Math.min(...events.map(({ level }) => level));
  return nouns.toSorted((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
}
