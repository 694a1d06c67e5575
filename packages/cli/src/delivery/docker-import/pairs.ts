/** Finds the data of each volume on the Docker host: it is what the same service has mounted at the same path there. */
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { toName } from "@aether/core/internal/workloads/names/to-name";
import { serviceLabel, type DockerContainer, type DockerMount } from "./docker-host.ts";

export interface Service {
  /** Within its application. */
  readonly name: string;
  readonly workload: string;
  readonly template: Template;
}

export interface Pair {
  readonly id: string;
  /** A workload that writes to the volume, and its name for it. */
  readonly workload: string;
  readonly name: string;
  /** Undefined if the Docker host has nothing at that path. */
  readonly source: Source | undefined;
}

export interface Source {
  readonly image: string;
  readonly mount: DockerMount;
  /** If the volume holds a single bound file: its name there. */
  readonly file: string | undefined;
}

type Entry = Template["volumes"][number];

export function pairVolumes(services: readonly Service[], containers: readonly DockerContainer[]): readonly Pair[] {
  const uses = services.flatMap((service) => service.template.volumes.map((entry) => ({ service, entry })));
  return [...Map.groupBy(uses, ({ service, entry }) => volumeIdOf(service.workload, "0", entry))].flatMap(([id, users]) => {
    const writer = users.find(({ entry }) => !isReader(entry) && entry.readOnly !== true);
    if (writer === undefined) return [];
    const sources = users.flatMap(({ service, entry }) => findSources(service, entry, containers));
    // A file of a bound folder may be bound by itself too, and only the folder has everything.
    const source = sources.find(({ file }) => file === undefined) ?? sources[0];
    return { id, workload: writer.service.workload, name: writer.entry.name, source };
  });
}

function findSources({ name, template }: Service, entry: Entry, containers: readonly DockerContainer[]): readonly Source[] {
  const parts = (template.container?.volumeMounts ?? []).filter(({ volume }) => volume === entry.name);
  const wholes = parts.filter(
    ({ subpath, fileMode }) => subpath === undefined || (fileMode !== undefined && !subpath.includes("/")),
  );
  const places = [{ path: entry.path, subpath: undefined }, ...wholes];
  const own = containers.filter(({ Config }) => toName(Config.Labels?.[serviceLabel] ?? "", "service") === name);
  return own.flatMap(({ Image: image, Mounts }) =>
    places.flatMap(({ path, subpath: file }) => {
      const mount = Mounts.find(({ Type, Destination }) => Type !== "tmpfs" && Destination.replace(/\/$/, "") === path);
      return mount === undefined ? [] : { image, mount, file };
    }),
  );
}
