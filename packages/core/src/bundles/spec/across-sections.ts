/** The faults of a spec that no single section shows. A section that has faults of its own may lack any key here. */
import type { Fault, Path } from "../format/shape.ts";
import type { RoleSpec } from "./sections.ts";

/** Whether this computer has a file or folder that the spec names. */
export type HasPath = (written: string) => boolean;

export function listConflicts({ depot, aether, images, docker, rke2, helm_charts: charts }: Partial<RoleSpec>): readonly Fault[] {
  const faults: Fault[] = [];
  if (depot !== undefined && aether?.mode !== "management")
    faults.push({ path: ["depot"], message: "needs a cluster to hold it", hint: "add: aether: { mode: management }" });
  if (images !== undefined && (images.into ?? docker ?? rke2) === undefined)
    faults.push({ path: ["images"], message: "has neither Docker nor RKE2 to be loaded into", hint: "add docker: {} or rke2" });
  if (images?.auto_extract === true && charts?.length === 0)
    faults.push({ path: ["images", "auto_extract"], message: "has no helm_charts to read", hint: "write the images under list" });
  return faults;
}

export function listMissingPaths(spec: Partial<RoleSpec>, hasPath: HasPath): readonly Fault[] {
  const each = <A>(at: Path, list: readonly (A | undefined)[] | undefined, key: keyof A & string) =>
    (list ?? []).map((one, index) => [[...at, index, key], one?.[key]] as const);
  const named: readonly (readonly [Path, unknown])[] = [
    [["debian", "keyring"], spec.debian?.keyring],
    [["ubuntu", "keyring"], spec.ubuntu?.keyring],
    [["templates_dir"], spec.templates_dir],
    [["aether_ops", "source"], spec.aether_ops?.source],
    ...each(["apt_sources"], spec.apt_sources, "keyring"),
    ...each(["files"], spec.files, "source"),
    ...each(["helm_charts"], spec.helm_charts, "path"),
    ...each(["onramp", "patches"], spec.onramp?.patches, "source"),
    ...(spec.depot?.bundles ?? []).map((path, index) => [["depot", "bundles", index], path] as const),
  ];
  return named.flatMap(([path, written]) =>
    typeof written !== "string" || hasPath(written)
      ? []
      : { path, message: `names ${written}, which is not there`, hint: "a path starts at the spec's folder" },
  );
}
