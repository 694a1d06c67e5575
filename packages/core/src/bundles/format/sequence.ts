/**
 * A bundle's sequence orders the versions of a role. The catalogue refuses a second bundle with the same one (../catalogue/plan-push.ts);
 * a host refuses that too, and a lower one unless it is allowed (node/src/agent/bundles/launcher/admit.ts).
 */

/**
 * The sequence of a version that states none: up to four numbers, of which the last three get three digits each. So 2026.05.27.1 is
 * 2026005027001, and 1.10 comes after 1.9. 0.0.0, also as 0.0.0-dev, is before all. Undefined for any other version.
 */
export function sequenceOf(version: string): number | undefined {
  if (/^0\.0\.0(?:-|$)/.test(version)) return 1;
  if (!/^v?\d{1,6}(?:\.\d{1,3}){0,3}$/.test(version)) return undefined;
  const parts = version.replace("v", "").split(".");
  const sequence = [0, 1, 2, 3].reduce((sum, at) => sum * 1_000 + Number(parts[at] ?? 0), 0);
  return sequence === 0 ? undefined : sequence;
}
