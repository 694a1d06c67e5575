/** The files and folders of the node that a container gets, under either engine. */
import { readdirSync } from "node:fs";
import { isPackedFolder } from "@aether/core/internal/workloads/spec/archives";
import type { Inputs, Task } from "../runtime.ts";
import { assetPath } from "./assets.ts";
import { partPathOf } from "./filling/parts.ts";
import type { MountedPaths } from "@aether/core/internal/workloads/spec/required-volumes";
import { isExport } from "@aether/core/internal/workloads/spec/drivers";

export interface Bind {
  readonly source: string;
  /** In the container, absolute. */
  readonly path: string;
  readonly isReadOnly: boolean;
  /** No other container has it, so it may get this one's SELinux label. */
  readonly isPrivate: boolean;
  /** Several containers may have it, so it gets the label that all may use. */
  readonly isCommon?: boolean;
  /** It is given to the container's user, with all that is in it. */
  readonly isGiven: boolean;
}

const absolute = (path: string): string => (path.startsWith("/") ? path : `/${path}`);

export function listBinds(task: Task, { files }: Inputs): readonly Bind[] {
  const { volumes, mounts, container: { assets = [] } = {} } = task.template;
  const copy = { isReadOnly: true, isPrivate: true };
  return [
    ...files.map(({ source, path }) => ({ source, path, ...copy, isGiven: true })),
    ...volumes.flatMap((volume) => listVolumeBinds(task, volume)),
    ...mounts.map(({ source, path, readOnly }) => ({ source, path, isReadOnly: readOnly, isPrivate: false, isGiven: false })),
    // Everybody may read an unpacked folder. A single file has its own mode, so it belongs to the image's user, as `files` do.
    ...assets.map(({ file, path }, at) => ({ source: assetPath(task, at), path, ...copy, isGiven: !isPackedFolder(file.name) })),
  ].map((bind) => ({ ...bind, path: absolute(bind.path) }));
}

function listVolumeBinds(task: Task, volume: Task["template"]["volumes"][number]): readonly Bind[] {
  const { path: top = "", isOwned } = task.volumes[volume.name] ?? {};
  const parts = (task.template.container?.volumeMounts ?? []).filter((mount) => mount.volume === volume.name);
  const whole = volume.path === "" ? [] : [{ path: volume.path, source: top, readOnly: false }];
  const further = parts.map((part) => ({ ...part, source: part.subpath === undefined ? top : partPathOf(task, part) }));
  return [...whole, ...further].map(({ path, source, readOnly }) => ({
    source,
    path,
    isReadOnly: readOnly || volume.readOnly === true,
    // Any volume may get a reader while its writer runs, and a private label would lock that out. NFS has one label for all.
    isPrivate: false,
    isCommon: !isExport(volume.driver),
    // Once it holds data, the container has chosen the owners.
    isGiven: !readOnly && !(isOwned ?? !isEmpty(top)),
  }));
}

/**
 * Those of an image's VOLUMEs whose content an update would lose without a word. An engine makes a volume unless something is mounted at
 * that very path, so a mount above it does not help. One below it shows that the author knows where the data lies.
 */
export function findUnkeptVolumes({ lasting, others }: MountedPaths, declared: readonly string[]): readonly string[] {
  const asFolder = (path: string): string => `${absolute(path)}/`.replaceAll(/\/+/g, "/");
  return declared.filter(
    (volume) =>
      !lasting.some((path) => asFolder(path).startsWith(asFolder(volume))) &&
      !others.some((path) => asFolder(path) === asFolder(volume)),
  );
}

/** An agent without root cannot read a folder that the container's user owns already. */
function isEmpty(folder: string): boolean {
  try {
    return readdirSync(folder).length === 0;
  } catch {
    return false;
  }
}
