/**
 * Decides whether the paths of a template are safe, and free of collisions. The faults come in this order: the paths inside the instance,
 * the sources of mounts, the names of volumes. Their paths start at the template.
 *
 * A process has relative paths in its working folder. A container or a machine has absolute ones.
 */
import type { Fault } from "../../config/toml/file.ts";
import { firmwarePath } from "./firmware.ts";
import type { Template } from "./spec.ts";

/** A path that an entry of one of the template's lists takes inside the instance. */
interface Claim {
  readonly list: "files" | "volumes" | "mounts" | "assets" | "tmpfs" | "volumeMounts";
  readonly index: number;
  readonly path: string;
}

/** One step of a path: not empty, not `.` or `..`, and without a slash or a control character. */
export const isFileName = (name: string): boolean => /^(?!\.\.?$)[^/\p{Cc}]+$/u.test(name);
const isRelative = (path: string): boolean => path.split("/").every(isFileName);
/** "/" itself does not pass. */
const isAbsolute = (path: string): boolean => path.startsWith("/") && isRelative(path.slice(1));

export function* pathFaults(template: Template): Iterable<Fault> {
  yield* claimFaults(template);
  yield* volumeMountFaults(template);
  const { mounts, volumes } = template;
  for (const [index, { source }] of mounts.entries()) {
    if (source === "/" || isAbsolute(source)) continue;
    const hint = 'name a folder of the node, without ".."';
    yield { path: ["mounts", index, "source"], message: "the source is no absolute path", hint };
  }
  for (const [index, { name }] of volumes.entries()) {
    if (volumes.findIndex((volume) => volume.name === name) < index)
      yield { path: ["volumes", index, "name"], message: `two volumes have the name ${name}`, hint: "give each its own name" };
  }
}

function* volumeMountFaults({ volumes, container }: Template): Iterable<Fault> {
  for (const [index, { volume, subpath, fileMode }] of (container?.volumeMounts ?? []).entries()) {
    const at = (field: string): Fault["path"] => ["container", "volumeMounts", index, field];
    if (volumes.every(({ name }) => name !== volume))
      yield { path: at("volume"), message: `it has no volume ${volume}`, hint: "name one of its [[volumes]]" };
    if (subpath !== undefined && !isRelative(subpath))
      yield { path: at("subpath"), message: "the subpath leaves its volume", hint: 'write a relative path without ".."' };
    if (subpath === undefined && fileMode !== undefined)
      yield { path: at("fileMode"), message: "a whole volume is no file", hint: "name the file as subpath" };
  }
}

/** Of two paths that collide, the later claim gets the fault. A path that has a fault takes nothing, so no other collides with it. */
function* claimFaults(template: Template): Iterable<Fault> {
  const { kind, artifact } = template;
  // The artifact lies in the working folder under its own name.
  const taken = artifact === undefined ? [] : [artifact.name];
  for (const claim of listClaims(template)) {
    if (!isMounted(claim, template)) continue;
    const isOfContainer = ["assets", "tmpfs", "volumeMounts"].includes(claim.list);
    const field = [...(isOfContainer ? ["container"] : []), claim.list, claim.index, "path"];
    if (!isSafe(claim, kind)) {
      yield { path: field, message: `a ${kind} cannot have the path ${JSON.stringify(claim.path)}`, hint: safePathHint(kind) };
      continue;
    }
    const other = taken.find((path) => collides(claim, path, kind));
    if (other === undefined) taken.push(claim.path);
    else yield { path: field, message: `the path collides with ${JSON.stringify(other)}`, hint: "give each its own path" };
  }
}

/** In the order in which they take their paths. Another kind's assets and tmpfs are left out: the rules of containers refuse them. */
function listClaims({ kind, files, volumes, mounts, container }: Template): readonly Claim[] {
  const claimsOf = (list: Claim["list"], entries: readonly { readonly path: string }[] = []): readonly Claim[] =>
    entries.map(({ path }, index) => ({ list, index, path }));
  const ofContainer = kind === "container" ? container : undefined;
  return [
    ...claimsOf("files", files),
    ...claimsOf("volumes", volumes),
    ...claimsOf("mounts", mounts),
    ...claimsOf("assets", ofContainer?.assets),
    ...claimsOf("tmpfs", ofContainer?.tmpfs),
    ...claimsOf("volumeMounts", ofContainer?.volumeMounts),
  ];
}

/** A machine's plain disks, whose path is "", and the volume with the state of its UEFI or TPM are not mounted anywhere. */
function isMounted({ list, index, path }: Claim, { kind, vm, volumes, container }: Template): boolean {
  // A container may see only parts of a volume.
  if (list === "volumes" && path === "" && container?.volumeMounts?.some(({ volume }) => volume === volumes[index]?.name))
    return false;
  if (kind !== "vm" || list !== "volumes") return true;
  const isFirmwareState = path === firmwarePath && (vm?.firmware ?? vm?.tpm) !== undefined;
  return path !== "" && !isFirmwareState;
}

function isSafe({ list, path }: Claim, kind: Template["kind"]): boolean {
  if (kind === "process") return isRelative(path);
  const isRootDisk = kind === "vm" && list === "volumes" && path === "/";
  return isRootDisk || isAbsolute(path);
}

const safePathHint = (kind: Template["kind"]): string =>
  kind === "process"
    ? 'write a path inside the working folder, without "..", such as "data/app"'
    : 'write an absolute path without "..", such as "/srv/app"';

/**
 * Equal paths always collide. Mount points may lie inside each other, and may hold files or lie below them, since files claim first. Two
 * files cannot nest, and in a process, whose volumes are links, nothing can.
 */
function collides({ list, path }: Claim, takenPath: string, kind: Template["kind"]): boolean {
  if (path === takenPath) return true;
  const mayNest = kind !== "process" && list !== "files";
  return !mayNest && (path.startsWith(`${takenPath}/`) || takenPath.startsWith(`${path}/`));
}
