/**
 * Decides which of the project's own bound files and folders become volumes. Only `:ro` decides whether a container may write, and never a
 * path's name. What is on this computer decides only whether the volume gets a seed.
 *
 * A path that any service binds for writing is in a volume. The outermost bound folder around it is that volume's *root*, and every bind
 * at or below the root mounts a part of it, so that all see the same files. Any other bind is a read-only copy.
 */
import { extname, relative, sep } from "node:path";
import { volumesSection } from "@aether/core/internal/workloads/spec/keys/data";
import { toName } from "../../../workloads/import/workload-file.ts";
import { ownPathMark } from "../read/long-form.ts";
import { child, entriesOf, isTrue, itemsOf, textAt, type Node } from "../read/tree.ts";
import type { Conversion } from "./conversion.ts";
import { isSecretFile, whyNotUploaded } from "./files.ts";
import { serviceName } from "./names.ts";
import type { Destination } from "./stored-volumes.ts";

export interface Bind {
  /** The service's name in the blueprint. */
  readonly service: string;
  readonly definition: Node;
  readonly entry: Node;
  readonly source: string;
  readonly path: string;
  readonly isReadOnly: boolean;
}

export interface BoundVolume {
  readonly root: string;
  readonly name: string;
  readonly binds: readonly Bind[];
  readonly isFile: boolean;
  /** Whether the root is uploaded, to fill the volume. */
  readonly isSeeded: boolean;
  /** Why it is not, although it has content. */
  readonly withheld: string | undefined;
}

/** Folders into which an image's build installs libraries. */
const dependencyPathPattern = /\/(?:node_modules|vendor|\.?venv)$/;

/** By the bind's entry in the Compose file. */
export function planBoundVolumes(conversion: Conversion, destination: Destination): ReadonlyMap<Node, BoundVolume> {
  const binds = listBinds(conversion).filter((bind) => mayBeInVolume(conversion, destination, bind));
  const byRoot = Map.groupBy(binds, (bind) => findRoot(conversion, destination, bind, binds));
  const described = [...byRoot].flatMap(([root, own]) =>
    own.every(({ isReadOnly }) => isReadOnly) ? [] : describeVolume(conversion, destination, root, own),
  );
  const named = described.map((volume) => withFreeName(conversion, destination, volume, described));
  const volumes = withinVolumeLimit(destination, named);
  return new Map(volumes.flatMap((volume) => volume.binds.map(({ entry }) => [entry, volume] as const)));
}

/** A source is on the user's computer if it was written as a relative path or with `~`, or lies in the project's folder. */
export const isOwnPath = ({ project }: Conversion, entry: Node): boolean =>
  isTrue(child(entry, ownPathMark)) || isAtOrBelow(textAt(entry, "source") ?? "", project.folder);

/** Developers bind their sources over an image that they build, and keep its libraries with an anonymous volume below the bind. */
export const isForLiveEditing = (definition: Node, entry: Node): boolean =>
  child(definition, "build") !== undefined &&
  itemsOf(child(definition, "volumes")).some(
    (other) => keepsImageLibraries(other) && (textAt(other, "target") ?? "").startsWith(`${textAt(entry, "target")}/`),
  );

/** Under Docker, an anonymous volume at a folder such as `node_modules` keeps the image's libraries visible below a bind. */
export const keepsImageLibraries = (entry: Node): boolean =>
  textAt(entry, "type") === "volume" &&
  child(entry, "source") === undefined &&
  dependencyPathPattern.test(textAt(entry, "target") ?? "");

/** Whether a path in the container has a file's extension. A name such as `conf.d` is a folder's. */
export const looksLikeFile = (path: string): boolean => /^\.\w{1,5}$/.test(extname(path)) && extname(path) !== ".d";

const isAtOrBelow = (path: string, folder: string): boolean => (path + sep).startsWith(folder + sep);

function listBinds(conversion: Conversion): readonly Bind[] {
  const { project } = conversion;
  return [...project.services].flatMap(([key, definition]) =>
    itemsOf(child(definition, "volumes"))
      .filter((entry) => textAt(entry, "type") === "bind" && isOwnPath(conversion, entry) && !isForLiveEditing(definition, entry))
      .map((entry) => ({
        service: serviceName(project, key),
        definition,
        entry,
        source: textAt(entry, "source") ?? "",
        path: textAt(entry, "target") ?? "",
        isReadOnly: isTrue(child(entry, "read_only")),
      })),
  );
}

const mayMountParts = ({ isBelowLevel7, isTenant }: Destination): boolean => isBelowLevel7 !== true && isTenant !== true;

/** A missing file is refused later. Docker would make a folder in its place, which no program expects. */
function mayBeInVolume(conversion: Conversion, destination: Destination, { source, path }: Bind): boolean {
  const found = conversion.computer.inspect(source);
  if (found === undefined) return !looksLikeFile(path);
  return found.isFolder || (mayMountParts(destination) && !isSecretFile(conversion, source, path));
}

/** 0.6.0 named a bound folder's volume after the path at which its writer has it. */
const hasStoredVolume = ({ volumes }: Destination, { service, path, isReadOnly }: Bind): boolean =>
  !isReadOnly && volumes.some(({ name, own }) => own?.service === service && name === toName(path, "volume"));

/**
 * A folder that has a volume of its own already stays a root, or its data would be left behind. The project's folder is the root of nothing
 * else, because every other bind would then depend on all that lies beside the Compose file.
 */
function findRoot(conversion: Conversion, destination: Destination, bind: Bind, all: readonly Bind[]): string {
  if (!mayMountParts(destination)) return bind.source;
  const around = all
    .filter(({ source }) => isAtOrBelow(bind.source, source) && !isAtOrBelow(conversion.project.folder, source))
    .toSorted((a, b) => a.source.length - b.source.length);
  return (around.findLast((each) => hasStoredVolume(destination, each)) ?? around[0] ?? bind).source;
}

/** Empty if the cluster is too old for a seed: the files then come as a read-only copy, as they did from 0.6.0. */
function describeVolume(conversion: Conversion, destination: Destination, root: string, binds: readonly Bind[]): BoundVolume[] {
  const found = conversion.computer.inspect(root);
  const hasContent = found !== undefined && !found.isEmpty;
  const withheld = hasContent ? whyNotUploaded(conversion, root) : undefined;
  const isUploadable =
    hasContent && withheld === undefined && (!found.isFolder || conversion.computer.listFiles(root).length > 0);
  const stored = binds.find((bind) => bind.source === root && hasStoredVolume(destination, bind));
  if (isUploadable && destination.isBelowLevel7 === true && stored === undefined) return [];
  const writer = stored ?? binds.find(({ source, isReadOnly }) => source === root && !isReadOnly);
  const name = writer === undefined ? nameBySource(conversion, root) : toName(writer.path, "volume");
  const isSeeded = isUploadable && destination.isBelowLevel7 !== true;
  return [{ root, name, binds, isFile: found?.isFolder === false, isSeeded, withheld }];
}

const nameBySource = ({ project }: Conversion, root: string): string =>
  toName(`bind ${relative(project.folder, root)}`, "volume");

/** Many images have a `/config`. A volume that several instances mount is the application's, so its name must be the only one. */
function withFreeName(conversion: Conversion, destination: Destination, volume: BoundVolume, all: readonly BoundVolume[]) {
  const { name, root, binds } = volume;
  const isScaled = ({ definition }: Bind): boolean =>
    Number(textAt(child(definition, "deploy"), "replicas") ?? textAt(definition, "scale") ?? 1) > 1;
  const isShared = new Set(binds.map(({ service }) => service)).size > 1 || binds.some(isScaled);
  const namedVolumes = [...entriesOf(child(conversion.project.root, "volumes")).keys()].map((key) => toName(key, "volume"));
  const isTaken = namedVolumes.includes(name) || all.some((other) => other !== volume && other.name === name);
  const bySource = nameBySource(conversion, root);
  if (destination.volumes.some((stored) => stored.name === bySource)) return { ...volume, name: bySource };
  if (!isShared || !isTaken) return volume;
  if (!binds.some((bind) => bind.source === root && hasStoredVolume(destination, bind))) return { ...volume, name: bySource };
  // One that has data keeps its name. Without a seed it can stay its writer's own.
  return volume.isSeeded ? { ...volume, isSeeded: false, withheld: "it is shared, and another volume has its name" } : volume;
}

/** Beyond a service's limit, seeded files and then seeded folders become read-only copies. A write to one fails, so nothing is lost unseen. */
function withinVolumeLimit(destination: Destination, volumes: readonly BoundVolume[]): readonly BoundVolume[] {
  const kept = new Set(volumes);
  const isOverLimit = ({ definition }: Bind): boolean => {
    const others = itemsOf(child(definition, "volumes")).filter((entry) => textAt(entry, "type") === "volume");
    const bound = [...kept].filter(({ binds }) => binds.some((bind) => bind.definition === definition));
    return others.length + bound.length > volumesSection.entriesMax;
  };
  const exists = ({ name }: BoundVolume): boolean => destination.volumes.some((stored) => stored.name === name);
  const spare = volumes.filter((volume) => volume.isSeeded && !exists(volume));
  for (const volume of spare.toSorted((a, b) => Number(b.isFile) - Number(a.isFile)))
    if (volume.binds.some(isOverLimit)) kept.delete(volume);
  return [...kept];
}
