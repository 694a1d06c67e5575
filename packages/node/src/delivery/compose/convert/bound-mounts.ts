/** How a service mounts the volume of a bound file or folder, and what its user is told of that. */
import { basename, relative, sep } from "node:path";
import type { Bind, BoundVolume } from "./bound-paths.ts";
import { literal, type Conversion, type Table } from "./conversion.ts";
import { serviceName } from "./names.ts";
import { defaultSize, findPresentSize, type Destination } from "./stored-volumes.ts";

/** `own` are one service's binds of the volume. Returns its entry in `volumes`, and those in `volume_mounts`. */
export function mountBoundVolume(conversion: Conversion, destination: Destination, volume: BoundVolume, own: readonly Bind[]) {
  const { root, name, isFile, isSeeded } = volume;
  const onlyReads = own.every(({ isReadOnly }) => isReadOnly);
  const whole = isFile ? undefined : own.find(({ source, isReadOnly }) => source === root && isReadOnly === onlyReads);
  const parts = own
    .filter((bind) => bind !== whole)
    .map(({ source, path, isReadOnly }): Table => {
      const found = conversion.computer.inspect(source);
      const subpath = isFile ? basename(root) : relative(root, source).replaceAll(sep, "/");
      const fileMode = found?.isFolder === false ? found.mode.toString(8).padStart(3, "0") : undefined;
      return {
        volume: name,
        subpath: literal(subpath) || undefined,
        path,
        file_mode: fileMode,
        read_only: isReadOnly || undefined,
      };
    });
  const presentSize = findPresentSize(destination, own[0]?.service ?? "", name, true);
  const size = presentSize ?? (destination.isTenant === true ? chooseTenantSize(volume) : undefined);
  const isNew = !isInCluster(conversion, destination, volume);
  explain(conversion, volume, size, isNew);
  if (volume.withheld !== undefined && isNew)
    conversion.emptied.set(root, { folder: conversion.pathOf(root), why: volume.withheld });
  const table: Table = { name, path: whole?.path, size, seed: isSeeded ? conversion.pathOf(root) : undefined };
  return { table, parts };
}

/** Another service's volume of that name does not count, unless the project no longer has that service: its data is then taken over. */
function isInCluster({ project }: Conversion, { volumes }: Destination, { name, binds }: BoundVolume): boolean {
  const services = [...project.services.keys()].map((key) => serviceName(project, key));
  const strangers = services.filter((service) => binds.every((bind) => bind.service !== service));
  // The volume of one node, or of a later instance, is never taken over.
  const usable = volumes.filter(({ own }) => own === undefined || (own.from !== undefined && !strangers.includes(own.service)));
  return usable.some((stored) => stored.name === name);
}

/** What has come from this computer is small, and a project may have dozens of such binds. */
function chooseTenantSize({ isFile, isSeeded }: BoundVolume): string {
  if (isFile && isSeeded) return "64MiB";
  return isFile || isSeeded ? "1GiB" : defaultSize;
}

function explain(conversion: Conversion, volume: BoundVolume, size: string | undefined, isNew: boolean): void {
  const { root, name, binds, isSeeded, withheld } = volume;
  const { place } = binds.find(({ isReadOnly }) => !isReadOnly)?.entry ?? conversion.project.root;
  const becomes = `${conversion.pathOf(root)} becomes the volume ${name}${size === undefined ? "" : ` of ${size}`}`;
  if (isSeeded)
    conversion.note(
      "assumed",
      place,
      `${becomes}, filled from an upload that the cluster's viewers can read`,
      "if the service only reads it, add :ro: a service without volumes can run on any node",
    );
  else if (withheld !== undefined)
    conversion.note(
      "changed",
      place,
      `${becomes}, which gets NONE of its files and edits: it is not uploaded, because ${withheld}`,
      "to bring its files privately: aether import data --help, or aether workload cp FOLDER SERVICE:PATH",
    );
  else if (isNew)
    conversion.note(
      "assumed",
      place,
      `${becomes}, which starts empty`,
      "to bring a Docker host's data: aether import data --help",
    );
}
