/**
 * Decides what a Compose service's `volumes` and `tmpfs` become in the blueprint. Data that a program writes is either kept, or the write
 * fails: it is never lost silently. So a bound folder becomes a volume if it looks like data, and otherwise a copy that is read-only.
 *
 * `convert` handles one service, in this order:
 * 1. its secrets and configs;
 * 2. each entry of `volumes`, by its type: tmpfs, bind or volume;
 * 3. the keys `tmpfs` and `shm_size`;
 * 4. a volume for the data of a well-known image. This comes last, because it is added only if no earlier step has mounted that path.
 * `finish` then decides whose each volume is, which is possible only when all services are known.
 *
 * A finding is a note, and the conversion goes on after it. A note is "assumed" (a default was chosen), "changed" (the service will run
 * otherwise than under Compose) or "refused" (there will be no blueprint). Reading a key through `take` or `conversion.open` marks it as
 * carried over. The conversion later reports each key that nobody has read, so some keys are read here only for that mark.
 */
import { extname, sep } from "node:path";
import { toName } from "../../../workloads/import/workload-file.ts";
import { ownPathMark } from "../read/long-form.ts";
import { child, entriesOf, isTrue, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { overridesOf, sizeOf, type Conversion, type Table, type Take } from "./conversion.ts";
import { convertGrants, showFile, showFolder, type Shown } from "./files.ts";
import { recogniseImage } from "./known-images.ts";
import { findOrigin, type Origin, type StoredVolume } from "./stored-volumes.ts";
import { isEngineSocket } from "./host-access.ts";

/** One entry of a service's `volumes`. */
interface Mount {
  /** The service's name in the blueprint. */
  readonly service: string;
  /** The entry in the Compose file, at which notes point. */
  readonly entry: Node;
  /** The path in the container. */
  readonly path: string;
  readonly isReadOnly: boolean;
  /** The service's lists in the blueprint, to which the mount is added. */
  readonly shown: Shown;
}

interface Volume {
  /**
   * Mounts with the same key share the volume. The key is a named volume's name, or a bound folder's path. An anonymous volume has its
   * service in the key, so it is never shared.
   */
  readonly key: string;
  /** The volume's name is made from this text. */
  readonly title: string;
  readonly isAnonymous?: true;
  /** A named volume's entry at the top of the Compose file. */
  readonly declaration?: Node;
  /** The keys below the declaration's `x-aether`. They win over the name, path and size that are chosen here. */
  readonly overrides?: Table;
}

/** A mount that has become a volume. */
interface VolumeUse extends Mount {
  readonly isAnonymous: boolean;
  /** The entry in the blueprint's `volumes`, which `finish` rewrites if this service only reads. */
  readonly table: Table;
}

/** Compose gives volumes no size, and a blueprint needs one. */
const assumedSize = "5GiB";
/** Paths in a container at which programs usually keep data. */
const dataPathPattern = /^\/var\/lib\/|\/(?:data|db|database|pgdata|storage|uploads)(?:\/|$)/;
/** Folders into which an image's build installs libraries. */
const dependencyPathPattern = /\/(?:node_modules|vendor|\.?venv)$/;
/** Options of a tmpfs that are dropped without a note. */
const defaultTmpfsOptionPattern = /^(?:|rw|nosuid|nodev|mode=0?1777)$/;

export class Storage {
  readonly #conversion: Conversion;
  readonly #application: string;
  /** By `Volume.key`, in the order of conversion. */
  readonly #usesByVolume = new Map<string, VolumeUse[]>();

  constructor(conversion: Conversion, application: string) {
    this.#conversion = conversion;
    this.#application = application;
  }

  /** `definition` is the service in the Compose file, and `take` reads its keys. `service` is its name in the blueprint. */
  convert(take: Take, definition: Node, service: string): Shown {
    const shown: Shown = { files: [], assets: [], volumes: [], mounts: [], tmpfs: [] };
    convertGrants(this.#conversion, take, shown, this.#application);
    const entries = itemsOf(take("volumes"));
    for (const entry of entries) this.#convertEntry({ service, entry, shown }, entries, take);
    this.#addTmpfs(take, shown);
    const path = unmountedDataPath(definition, shown);
    if (path !== undefined) this.#addAnonymousVolume({ service, entry: definition, path, isReadOnly: false, shown });
    return shown;
  }

  /**
   * Returns the volumes that become the application's: those that several instances write to, and those that the cluster keeps under another
   * id than their writer would give them. Any other stays its writer's own, with the id that 0.6.0 gave it, and the other services become
   * its readers. Call it after the last service. `services` are the blueprint's tables.
   */
  finish(services: readonly Table[], stored: readonly StoredVolume[]): readonly Table[] {
    const serviceOf = ({ service }: VolumeUse): Table => services.find((table) => table["name"] === service) ?? {};
    const declarations: Table[] = [];
    for (const uses of this.#usesByVolume.values()) {
      const writers = uses.filter(({ isReadOnly }) => !isReadOnly);
      // If no service writes, the first reader stands in, so that the refusal has a place.
      const owner = writers[0] ?? uses[0];
      if (owner === undefined) continue;
      const name = String(owner.table["name"]);
      const instances = Number(serviceOf(owner)["instances"] ?? 1);
      if (owner.isReadOnly)
        this.#refuse(
          owner,
          `no service writes to the volume ${name}, so it would stay empty`,
          "remove it, or let one service write",
        );
      const canBeShared = !owner.isAnonymous && !("volume" in owner.table) && !("from" in owner.table);
      const origin = canBeShared ? findOrigin(name, owner.service, this.#namesakesOf(name, uses), stored) : undefined;
      if (canBeShared && (writers.length > 1 || instances > 1 || origin !== undefined)) {
        declarations.push(this.#share(owner, uses, writers.map(serviceOf), origin));
        continue;
      }
      this.#checkOwner(owner, writers[1], instances);
      for (const reader of uses.filter((use) => use !== owner)) pointAtOwner(reader, owner);
    }
    return declarations;
  }

  /** The services that have another volume of this name. */
  #namesakesOf(name: string, uses: readonly VolumeUse[]): readonly string[] {
    const others = [...this.#usesByVolume.values()].filter((each) => each !== uses).flat();
    return others.filter(({ table }) => table["name"] === name).map(({ service }) => service);
  }

  /** Rewrites the entries as mounts, and returns the declaration for the top of the blueprint. */
  #share(owner: VolumeUse, uses: readonly VolumeUse[], writers: readonly Table[], origin: Origin | undefined): Table {
    const { path: _path, access: _access, ...declared } = owner.table;
    const name = String(declared["name"]);
    // The blueprint would take a service's own volume of that name for a mount.
    const [namesake] = this.#namesakesOf(name, uses);
    if (namesake !== undefined)
      this.#refuse(owner, `${namesake} has another volume that is named ${name} too`, "rename one of the two");
    if (origin?.from !== undefined)
      this.#noteChange(
        owner,
        `the volume ${name} keeps the data that ${origin.from} has`,
        "to start empty, give it another name",
      );
    // Without `user`, each image has its own.
    const hasSeveralAccounts = new Set(writers.map((table) => table["user"] ?? table["image"])).size > 1 && !("mode" in declared);
    if (hasSeveralAccounts)
      this.#noteChange(
        owner,
        `every user may write to the top folder of ${name}`,
        "its writers have different users or images; give them one user",
      );
    for (const { table, isReadOnly } of uses) {
      // The service's list already holds this table, so it is changed in place.
      for (const key of Object.keys(table)) if (key !== "name" && key !== "path") table[key] = undefined;
      if (isReadOnly) table["access"] = "read-only";
    }
    return { ...declared, ...(hasSeveralAccounts && { mode: "777" }), from: origin?.from };
  }

  /** A volume that cannot be the application's needs one writing service, and that service one instance. */
  #checkOwner(owner: VolumeUse, secondWriter: VolumeUse | undefined, instances: number): void {
    const volume = `the volume ${String(owner.table["name"])}`;
    if (secondWriter !== undefined)
      this.#refuse(
        secondWriter,
        `${owner.service} writes to ${volume} too`,
        "with volume or from it has one writer: add :ro to the others",
      );
    if (instances > 1)
      this.#refuse(
        owner,
        `each instance of ${owner.service} would have its own copy of ${volume}`,
        "run one instance, or use a named volume",
      );
  }

  #convertEntry(where: Pick<Mount, "service" | "entry" | "shown">, allEntries: readonly Node[], take: Take): void {
    const conversion = this.#conversion;
    const field = conversion.open(where.entry, "mount");
    const type = scalarText(field("type"));
    const source = scalarText(field("source"));
    const path = scalarText(field("target")) ?? "";
    const mount: Mount = { ...where, path, isReadOnly: isTrue(field("read_only")) };
    // These two options are accepted, and have no effect.
    conversion.open(field("bind"), "mount-bind")("create_host_path");
    conversion.open(field("volume"), "mount-volume")("nocopy");

    switch (type) {
      case "tmpfs": {
        const option = conversion.open(field("tmpfs"), "mount-tmpfs");
        mount.shown.tmpfs.push({ path, size: sizeOf(option("size")) });
        return;
      }
      case "bind":
        return this.#convertBind(mount, source ?? "", allEntries, take);
      case "volume":
        return this.#convertVolume(mount, source);
      default:
        return this.#refuse(mount, `a mount of the type ${type} cannot be carried over`, "use a bind");
    }
  }

  #convertBind(mount: Mount, source: string, allEntries: readonly Node[], take: Take): void {
    // Developers bind their sources over an image that they build, and keep its libraries with an anonymous volume below the bind.
    const keepsLibrariesBelow = allEntries.some(
      (other) => keepsImageLibraries(other) && isInside(textAt(other, "target") ?? "", mount.path),
    );
    if (keepsLibrariesBelow && take("build") !== undefined) {
      const message = `the bind at ${mount.path} is left out: it is for live editing`;
      return this.#noteChange(mount, message, "the image must hold the sources");
    }
    // A source is on the user's computer if it was written as a relative path or with `~`, or lies in the project's folder.
    const isOwn = isTrue(child(mount.entry, ownPathMark)) || isInside(source + sep, this.#conversion.project.folder, sep);
    if (isOwn) this.#bindOwnPath(mount, source);
    else this.#bindNodePath(mount, source);
  }

  /** The first case that applies decides: a file, a missing file, a folder for data, a missing or empty folder, any other folder. */
  #bindOwnPath(mount: Mount, source: string): void {
    const conversion = this.#conversion;
    const { entry, path, shown } = mount;
    const found = conversion.computer.inspect(source);
    const sourceText = conversion.pathOf(source);
    // A file is uploaded as a read-only asset. A private key, an env file or a hidden file of the home folder becomes a secret instead.
    if (found?.isFolder === false)
      return showFile(conversion, shown, { file: source, path, application: this.#application }, entry);
    if (found === undefined && looksLikeFile(path))
      return this.#refuse(mount, `there is no file ${sourceText}`, "make it, or correct the path");
    // Only the Compose file decides this. If the folder's content did, the next computer to deploy could take a volume from its service.
    if (this.#isWrittenAsData(source)) {
      this.#noteChange(mount, `${sourceText} becomes a volume`, "to bring its files: aether workload cp FOLDER SERVICE:PATH");
      return this.#addVolume(mount, { key: source, title: path });
    }
    if (found === undefined || found.isEmpty)
      return this.#refuse(mount, `${sourceText} has no files`, "fill it; or, if the program writes there, use a named volume");
    // The folder is uploaded as a read-only asset, even if the bind allows writing. A folder that holds credentials is refused.
    showFolder(conversion, shown, source, path, entry);
  }

  /** Whether any service binds this folder for writing, at a path that is usual for data. The folder is then a volume for all services. */
  #isWrittenAsData(source: string): boolean {
    const writesData = (entry: Node): boolean =>
      textAt(entry, "source") === source &&
      !isTrue(child(entry, "read_only")) &&
      dataPathPattern.test(textAt(entry, "target") ?? "");
    const services = [...this.#conversion.project.services.values()];
    return services.flatMap((service) => itemsOf(child(service, "volumes"))).some(writesData);
  }

  /** An absolute path outside the project means a folder of the node. Nothing is uploaded, and the path need not exist on this computer. */
  #bindNodePath(mount: Mount, source: string): void {
    // It becomes `engine_socket`.
    if (isEngineSocket(source)) return;
    if (/^\/etc\/(?:localtime|timezone)$/.test(source))
      return this.#noteChange(mount, `${source} is left out`, "set TZ in environment");
    const isFileOnThisComputer = this.#conversion.computer.inspect(source)?.isFolder === false;
    if (isFileOnThisComputer)
      return this.#refuse(mount, `${source} is a file, and only folders of a node can be mounted`, "copy it into the project");
    mount.shown.mounts.push({ source, path: mount.path, read_only: mount.isReadOnly || undefined });
    const remedy = "make it there; if it holds data, keep the service on that node with x-aether: {constraints: {nodes: [NAME]}}";
    this.#noteChange(mount, `${source} is a folder of whichever node has one`, remedy);
  }

  /** An anonymous volume has no `name`. */
  #convertVolume(mount: Mount, name: string | undefined): void {
    // A volume of Aether starts empty, so it would hide the libraries that this entry is meant to keep.
    if (keepsImageLibraries(mount.entry)) {
      const remedy = "the image's own folder shows, and is new at each start";
      return this.#noteChange(mount, `the volume at ${mount.path} is left out`, remedy);
    }
    if (name === undefined) this.#addAnonymousVolume(mount);
    else this.#addNamedVolume(mount, name);
  }

  #addAnonymousVolume(mount: Mount): void {
    this.#addVolume(mount, { key: `${mount.service} ${mount.path}`, title: mount.path, isAnonymous: true });
  }

  #addNamedVolume(mount: Mount, name: string): void {
    const declaration = entriesOf(child(this.#conversion.project.root, "volumes")).get(name);
    if (declaration === undefined)
      return this.#refuse(mount, `${name} is not among the volumes at the top of the file`, "add it there");
    const markAsRead = this.#conversion.open(declaration, "volume");
    const overrides = overridesOf(declaration);
    for (const key of ignoredVolumeKeys(declaration, overrides)) markAsRead(key);
    this.#addVolume(mount, { key: name, title: name, declaration, overrides });
  }

  #addVolume(mount: Mount, { key, title, isAnonymous, declaration, overrides = {} }: Volume): void {
    const name = toName(title, "volume");
    const table = { name, path: mount.path, size: assumedSize, ...overrides };
    mount.shown.volumes.push(table);
    const earlierUses = this.#usesByVolume.get(key) ?? [];
    this.#usesByVolume.set(key, [...earlierUses, { ...mount, table, isAnonymous: isAnonymous === true }]);

    if (!("size" in overrides)) {
      const { place } = declaration ?? mount.entry;
      const remedy = "a named one takes x-aether: {size: 20GiB}";
      this.#conversion.note("assumed", place, `the volume ${name} reserves ${assumedSize}`, remedy);
    }
    // Docker fills a new volume with what the image has at its path, and Aether does not. `x-aether: {volume: NAME}` names an existing one.
    if (!mount.isReadOnly && !("volume" in overrides)) {
      const remedy = "what the image has there must be copied by its entrypoint";
      this.#noteChange(mount, `the volume at ${mount.path} starts empty`, remedy);
    }
  }

  /** `shm_size` becomes a tmpfs at /dev/shm. `sizeOf` reads Docker's sizes such as "512m", and takes 0 for no size at all. */
  #addTmpfs(take: Take, shown: Shown): void {
    const list = take("tmpfs");
    const sharedMemorySize = sizeOf(take("shm_size"));
    if (list !== undefined) for (const text of textsOf(list)) shown.tmpfs.push(this.#convertTmpfs(text, list));
    if (sharedMemorySize !== undefined) shown.tmpfs.push({ path: "/dev/shm", size: sharedMemorySize });
  }

  /** `text` is "PATH" or "PATH:OPTION,OPTION". Only the size is carried over; a note names the other options that are dropped. */
  #convertTmpfs(text: string, list: Node): Table {
    const [path, optionsText = ""] = text.split(":");
    const options = optionsText.split(",").filter((option) => !defaultTmpfsOptionPattern.test(option));
    const sizeOption = options.find((option) => option.startsWith("size="));
    const dropped = options.filter((option) => option !== sizeOption).join(",");
    if (dropped !== "")
      this.#conversion.note("changed", list.place, `the tmpfs ${path} is without ${dropped}`, "every user may write there");
    const size = sizeOption === undefined ? undefined : sizeOf({ ...list, value: sizeOption.slice("size=".length) });
    return { path, size };
  }

  #refuse({ entry }: Mount, message: string, remedy: string): void {
    this.#conversion.note("refused", entry.place, message, remedy);
  }

  #noteChange({ entry }: Mount, message: string, remedy: string): void {
    this.#conversion.note("changed", entry.place, message, remedy);
  }
}

/**
 * The official images of some databases declare a `VOLUME`, for which Compose makes a volume by itself; `recogniseImage` knows them.
 * Returns that path, unless a volume, a node's folder or a tmpfs is mounted at it or below it. A mount above the path does not count.
 */
function unmountedDataPath(definition: Node, shown: Shown): string | undefined {
  // PGDATA moves the data of PostgreSQL. If the service has any volume, the data is taken to be there.
  const setsPgData = child(child(definition, "environment"), "PGDATA") !== undefined;
  if (setsPgData && shown.volumes.length > 0) return undefined;
  const dataPath = recogniseImage(definition)?.dataPath;
  if (dataPath === undefined) return undefined;
  const mounted = [...shown.volumes, ...shown.mounts, ...shown.tmpfs];
  const isMounted = mounted.some((table) => isInside(`${String(table["path"])}/`, dataPath));
  return isMounted ? undefined : dataPath;
}

/**
 * The keys of a named volume's declaration that are accepted and have no effect. A `driver`, `driver_opts` or `external` that is not among
 * them is refused later, because the data would be elsewhere than the file says.
 */
function ignoredVolumeKeys(declaration: Node, overrides: Table): readonly string[] {
  const hasLocalDriver = textAt(declaration, "driver") === "local";
  const overridesLocateData = "driver" in overrides || "volume" in overrides || "location" in overrides;
  if (overridesLocateData) return ["name", "driver", "driver_opts", "external"];
  return hasLocalDriver ? ["name", "driver"] : ["name"];
}

/** Rewrites a reader's entry in the blueprint: it mounts the volume of the owner's instance 0, read-only, at the reader's own path. */
function pointAtOwner({ table }: VolumeUse, owner: VolumeUse): void {
  const { name, size, driver, location, options } = owner.table;
  const path = table["path"];
  // The service's list already holds this table, so it is changed in place. The blueprint leaves out keys that are undefined.
  for (const key of Object.keys(table)) table[key] = undefined;
  Object.assign(table, { name, path, size, driver, location, options, from: `${owner.service}.0`, access: "read-only" });
}

/** Under Docker, an anonymous volume at a folder such as `node_modules` keeps the image's libraries visible below a bind. */
const keepsImageLibraries = (entry: Node): boolean =>
  textAt(entry, "type") === "volume" &&
  child(entry, "source") === undefined &&
  dependencyPathPattern.test(textAt(entry, "target") ?? "");

/** Whether a path in the container has a file's extension. A name such as `conf.d` is a folder's. */
const looksLikeFile = (path: string): boolean => /^\.\w{1,5}$/.test(extname(path)) && extname(path) !== ".d";

/** A folder is not inside itself, unless `path` ends in the separator. */
const isInside = (path: string, folder: string, separator = "/"): boolean => path.startsWith(folder + separator);
