/**
 * Gives a service a volume for each `VOLUME` of its image at which the file mounts nothing, as Docker does. Each instance has its own.
 * No change of the image may take data away:
 * - a volume stays mounted when a later image does not declare it, or cannot be read;
 * - a `VOLUME` inside another volume shows that volume's folder, whose files a new volume would hide.
 */
import { posix } from "node:path";
import { toName } from "@aether/core/internal/workloads/names/to-name";
import { imageVolumeName } from "@aether/core/internal/workloads/names/image-volume";
import { child, entriesOf, isTrue, itemsOf, textAt, type Node } from "../read/tree.ts";
import { overridesOf, type Conversion, type Table } from "./conversion.ts";
import type { Shown } from "./files.ts";
import { imageOf } from "./image-settings.ts";
import { recogniseImage } from "./known-images.ts";
import { defaultSize, findPresentSize, type Destination } from "./stored-volumes.ts";

const normalise = (path: unknown): string => posix.resolve("/", String(path));

/** `shown` has all that the file mounts, and gets the further entries. */
export function addImageVolumes(c: Conversion, service: Node, serviceName: string, shown: Shown, destination: Destination): void {
  const { isTenant } = destination;
  const { settings, mounted = [] } = imageOf(c, service) ?? {};
  if (overridesOf(service)["require_volumes"] === false) return;
  const declared = movesKnownData(service, shown) ? [] : (settings?.volumes ?? []).map(normalise).filter((path) => path !== "/");
  const kept = mounted.filter(({ name, path }) => name === imageVolumeName(path)).map(({ path }) => path);
  const entries = itemsOf(child(service, "volumes"));
  const taken = new Set(
    [
      ...Object.values(shown).flatMap((tables: readonly Table[]) => tables.map((table) => table["path"])),
      ...entries.map((entry) => textAt(entry, "target")),
    ].map(normalise),
  );
  const readOnly = entries
    .filter((entry) => isTrue(child(entry, "read_only")))
    .map((entry) => normalise(textAt(entry, "target")));
  // A folder comes before those in it.
  for (const path of [...new Set([...declared, ...kept])].filter((each) => !taken.has(each)).toSorted()) {
    const present = mounted.find((volume) => volume.path === path && isAnonymous(c, shown, volume));
    // Tenants cannot mount a part of a volume.
    const part = present === undefined && isTenant !== true ? findPart(shown, path, readOnly) : undefined;
    if (part !== undefined) {
      shown.volume_mounts.push(part);
      continue;
    }
    const name = present?.name ?? imageVolumeName(path);
    const size = findPresentSize(destination, serviceName, name) ?? (isTenant === true ? defaultSize : undefined);
    shown.volumes.push({ name, path, size, fill: "image" });
    const why = declared.includes(path) ? `the image of ${serviceName} has` : `an earlier image of ${serviceName} had`;
    c.note(
      "assumed",
      service.place,
      `${why} VOLUME ${path}, so the volume ${name} keeps it${size === undefined ? "" : `, and has ${size}`}`,
      "if an update may empty it, set x-aether: {require_volumes: false}",
    );
  }
}

/** With PGDATA, the data of PostgreSQL is in the service's own volume. */
const movesKnownData = (service: Node, shown: Shown): boolean =>
  recogniseImage(service) !== undefined &&
  child(child(service, "environment"), "PGDATA") !== undefined &&
  shown.volumes.length > 0;

/** An entry of the file without a name, or a well-known image, has given such a volume the name of its path. */
function isAnonymous({ project }: Conversion, shown: Shown, { name, path }: { name: string; path: string }): boolean {
  if (name === imageVolumeName(path)) return true;
  const named = [...entriesOf(child(project.root, "volumes")).keys()].map((key) => toName(key, "volume"));
  return name === toName(path, "volume") && !named.includes(name) && shown.volumes.every((table) => table["name"] !== name);
}

/** The entry that shows `path` from the nearest mount above it, if that is of a volume to which the service writes. */
function findPart(shown: Shown, path: string, readOnly: readonly string[]): Table | undefined {
  const [above] = [...shown.volumes, ...shown.volume_mounts, ...shown.mounts, ...shown.tmpfs, ...shown.assets]
    .filter((table) => Boolean(table["path"]) && path.startsWith(`${normalise(table["path"])}/`))
    .toSorted((a, b) => normalise(b["path"]).length - normalise(a["path"]).length);
  if (above === undefined || readOnly.includes(normalise(above["path"]))) return undefined;
  const inside = posix.relative(normalise(above["path"]), path);
  if (shown.volumes.includes(above)) return { volume: above["name"], subpath: inside, path };
  if (!shown.volume_mounts.includes(above)) return undefined;
  const { volume, subpath } = above;
  return { volume, subpath: typeof subpath === "string" ? `${subpath}/${inside}` : inside, path };
}
