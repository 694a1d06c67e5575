/**
 * A service's `volumes` and `tmpfs`. What a program writes is kept or fails, and is never lost without a word: a bound folder becomes a
 * volume if it looks like data, and otherwise a copy that is read-only.
 */
import { extname, sep } from "node:path";
import { toName } from "../../../workloads/import/workload-file.ts";
import { ownPathMark } from "../read/long-form.ts";
import { child, entriesOf, isTrue, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { overridesOf, sizeOf, type Conversion, type Table, type Take } from "./conversion.ts";
import { convertGrants, showFile, showFolder, type Shown } from "./files.ts";
import { recogniseImage } from "./known-images.ts";

const assumedSize = "5GiB";
const dataPath = /^\/var\/lib\/|\/(?:data|db|database|pgdata|storage|uploads)(?:\/|$)/;
/** An anonymous volume here is meant to keep what the image has, which a volume of Aether would hide. */
const dependencyPath = /\/(?:node_modules|vendor|\.?venv)$/;

const isInside = (path: string, folder: string, separator = "/"): boolean => path.startsWith(folder + separator);

/** One entry of a service's `volumes` that becomes a volume. */
interface VolumeUse {
  readonly service: string;
  readonly entry: Node;
  readonly isReadOnly: boolean;
  /** The blueprint's entry, which `finish` completes. */
  readonly table: Table;
}

export class Storage {
  readonly #conversion: Conversion;
  readonly #application: string;
  /** By the volume's name, or the path of the bound folder. */
  readonly #uses = new Map<string, VolumeUse[]>();

  constructor(conversion: Conversion, application: string) {
    this.#conversion = conversion;
    this.#application = application;
  }

  /** `service`: its name in the blueprint. */
  convert(take: Take, origin: Node, service: string): Shown {
    const conversion = this.#conversion;
    const shown: Shown = { files: [], assets: [], volumes: [], mounts: [], tmpfs: [] };
    convertGrants(conversion, take, shown, this.#application);
    const entries = itemsOf(take("volumes"));
    for (const entry of entries) {
      const field = conversion.open(entry, "mount");
      const [type, source, path = ""] = ["type", "source", "target"].map((key) => scalarText(field(key)));
      const isReadOnly = isTrue(field("read_only"));
      conversion.open(field("bind"), "mount-bind")("create_host_path");
      conversion.open(field("volume"), "mount-volume")("nocopy");
      const mount = { service, entry, isReadOnly, path, shown };
      if (type === "tmpfs") shown.tmpfs.push({ path, size: sizeOf(conversion.open(field("tmpfs"), "mount-tmpfs")("size")) });
      else if (type === "bind") {
        const hidesImage = entries.some((other) => isForImage(other) && isInside(textAt(other, "target") ?? "", path));
        if (hidesImage && take("build") !== undefined)
          conversion.note(
            "changed",
            entry.place,
            `the bind at ${path} is left out: it is for live editing`,
            "the image must hold the sources",
          );
        else this.#bind(mount, source ?? "");
      } else if (type !== "volume")
        conversion.note("refused", entry.place, `a mount of the type ${type} cannot be carried over`, "use a bind");
      else if (isForImage(entry))
        conversion.note(
          "changed",
          entry.place,
          `the volume at ${path} is left out`,
          "the image's own folder shows, and is new at each start",
        );
      else if (source === undefined) this.#addVolume(mount, `${service} ${path}`, path);
      else this.#addNamed(mount, source);
    }
    this.#addTmpfs(take, shown);
    const path =
      child(child(origin, "environment"), "PGDATA") && shown.volumes.length > 0 ? undefined : recogniseImage(origin)?.dataPath;
    const kept = [...shown.volumes, ...shown.mounts, ...shown.tmpfs].map((one) => `${String(one["path"])}/`);
    if (path !== undefined && !kept.some((one) => isInside(one, path)))
      this.#addVolume({ service, entry: origin, isReadOnly: false, path, shown }, `${service} ${path}`, path);
    return shown;
  }

  /** Call it after the last service. `instancesOf` takes a name of the blueprint. */
  finish(instancesOf: (service: string) => number): void {
    const conversion = this.#conversion;
    for (const [first, ...others] of this.#uses.values()) {
      if (first === undefined) continue;
      const [writer = first, rival] = [first, ...others].filter(({ isReadOnly }) => !isReadOnly);
      const refuse = ({ entry }: VolumeUse, message: string, remedy: string) =>
        conversion.note("refused", entry.place, message, remedy);
      const what = `the volume ${String(writer.table["name"])}`;
      if (rival !== undefined)
        refuse(rival, `${writer.service} writes to ${what} too`, "a volume has one writer: add :ro to the others");
      if (instancesOf(writer.service) > 1)
        refuse(writer, `each instance of ${writer.service} would have its own copy of ${what}`, "run one instance");
      if (writer.isReadOnly)
        refuse(writer, `no service writes to ${what}, so it would stay empty`, "remove it, or let one service write");
      const { name, size, driver, location, options } = writer.table;
      for (const { table } of [first, ...others].filter((use) => use !== writer)) {
        const reader = {
          name,
          path: table["path"],
          size,
          driver,
          location,
          options,
          from: `${writer.service}.0`,
          access: "read-only",
        };
        for (const key of Object.keys(table)) table[key] = undefined;
        Object.assign(table, reader);
      }
    }
  }

  #bind(mount: Mount, source: string): undefined {
    const conversion = this.#conversion;
    const { entry, path, shown } = mount;
    const isOwn = isTrue(child(entry, ownPathMark)) || isInside(source + sep, conversion.project.folder, sep);
    if (!isOwn) return this.#bindOfNode(mount, source);
    const found = conversion.computer.inspect(source);
    const written = conversion.pathOf(source);
    if (found?.isFolder === false)
      return showFile(conversion, shown, { file: source, path, application: this.#application }, entry);
    if (found === undefined && /^\.\w{1,5}$/.test(extname(path)) && extname(path) !== ".d")
      return conversion.note("refused", entry.place, `there is no file ${written}`, "make it, or correct the path");
    // Only the Compose file decides this. If the folder's content did, the next computer to deploy could take a volume from its service.
    if (this.#isData(source)) {
      conversion.note(
        "changed",
        entry.place,
        `${written} becomes a volume`,
        "to bring its files: aether workload cp FOLDER SERVICE:PATH",
      );
      this.#addVolume(mount, source, path);
      return;
    }
    if (found === undefined || found.isEmpty)
      return conversion.note(
        "refused",
        entry.place,
        `${written} has no files`,
        "fill it; or, if the program writes there, use a named volume",
      );
    return showFolder(conversion, shown, source, path, entry);
  }

  /** Whether some service may write to this folder at a path that is usual for data. */
  #isData(source: string): boolean {
    return [...this.#conversion.project.services.values()]
      .flatMap((service) => itemsOf(child(service, "volumes")))
      .some(
        (one) =>
          textAt(one, "source") === source && !isTrue(child(one, "read_only")) && dataPath.test(textAt(one, "target") ?? ""),
      );
  }

  #bindOfNode({ entry: { place }, isReadOnly, path, shown }: Mount, source: string): undefined {
    const conversion = this.#conversion;
    if (/\/(?:docker|podman)\.sock$/.test(source))
      return conversion.note(
        "refused",
        place,
        "nodes have no Docker socket",
        "for a proxy, write x-aether: {routes: [{host: NAME}]} at each service",
      );
    if (/^\/etc\/(?:localtime|timezone)$/.test(source))
      return conversion.note("changed", place, `${source} is left out`, "set TZ in environment");
    if (conversion.computer.inspect(source)?.isFolder === false)
      return conversion.note(
        "refused",
        place,
        `${source} is a file, and only folders of a node can be mounted`,
        "copy it into the project",
      );
    shown.mounts.push({ source, path, read_only: isReadOnly || undefined });
    const remedy = "make it there; if it holds data, keep the service on that node with x-aether: {constraints: {nodes: [NAME]}}";
    conversion.note("changed", place, `${source} is a folder of whichever node has one`, remedy);
  }

  #addNamed(mount: Mount, name: string): undefined {
    const conversion = this.#conversion;
    const declared = entriesOf(child(conversion.project.root, "volumes")).get(name);
    if (declared === undefined)
      return conversion.note(
        "refused",
        mount.entry.place,
        `${name} is not among the volumes at the top of the file`,
        "add it there",
      );
    const field = conversion.open(declared, "volume");
    const overrides = overridesOf(declared);
    field("name");
    const isLocal = textAt(declared, "driver") === "local";
    const answered = "driver" in overrides || "volume" in overrides || "location" in overrides;
    for (const key of answered ? ["driver", "driver_opts", "external"] : isLocal ? ["driver"] : []) field(key);
    this.#addVolume(mount, name, name, overrides, declared);
  }

  #addVolume(
    { service, entry, isReadOnly, path, shown }: Mount,
    key: string,
    title: string,
    overrides: Table = {},
    origin = entry,
  ): void {
    const name = toName(title, "volume");
    const table = { name, path, size: assumedSize, ...overrides };
    shown.volumes.push(table);
    this.#uses.set(key, [...(this.#uses.get(key) ?? []), { service, entry, isReadOnly, table }]);
    if (!("size" in overrides))
      this.#conversion.note(
        "assumed",
        origin.place,
        `the volume ${name} reserves ${assumedSize}`,
        "a named one takes x-aether: {size: 20GiB}",
      );
    if (!isReadOnly && !("volume" in overrides))
      this.#conversion.note(
        "changed",
        entry.place,
        `the volume at ${path} starts empty`,
        "what the image has there must be copied by its entrypoint",
      );
  }

  #addTmpfs(take: Take, shown: Shown): void {
    const list = take("tmpfs");
    const shared = sizeOf(take("shm_size"));
    for (const text of textsOf(list)) {
      const [path, written = ""] = text.split(":");
      const options = written.split(",").filter((option) => !/^(?:|rw|nosuid|nodev|mode=0?1777)$/.test(option));
      const size = options.find((option) => option.startsWith("size="));
      const others = options.filter((option) => option !== size).join(",");
      if (list && others !== "")
        this.#conversion.note("changed", list.place, `the tmpfs ${path} is without ${others}`, "every user may write there");
      shown.tmpfs.push({
        path,
        size: sizeOf(list && size !== undefined ? { ...list, value: size.slice("size=".length) } : undefined),
      });
    }
    if (shared !== undefined) shown.tmpfs.push({ path: "/dev/shm", size: shared });
  }
}

interface Mount extends Omit<VolumeUse, "table"> {
  readonly path: string;
  readonly shown: Shown;
}

const isForImage = (entry: Node): boolean =>
  textAt(entry, "type") === "volume" &&
  child(entry, "source") === undefined &&
  dependencyPath.test(textAt(entry, "target") ?? "");
