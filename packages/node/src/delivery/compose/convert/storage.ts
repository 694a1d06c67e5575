/**
 * Decides what a Compose service's `volumes` and `tmpfs` become in the blueprint. Data that a program writes is either kept, or the write
 * fails: it is never lost silently. So a path that is bound for writing becomes a volume (bound-paths.ts), and any other a read-only copy.
 *
 * `convert` handles one service, in this order:
 * 1. its secrets and configs;
 * 2. each entry of `volumes`, by its type: tmpfs, bind or volume;
 * 3. the keys `tmpfs` and `shm_size`;
 * 4. a volume for the data of a well-known image. This comes last, because it is added only if no earlier step has mounted that path.
 * `finish` then decides whose each volume is, which is possible only when all services are known.
 *
 * A finding is a note, and the conversion goes on after it. Reading a key through `take` or `conversion.open` marks it as
 * carried over. The conversion later reports each key that nobody has read, so some keys are read here only for that mark.
 */
import { toName } from "@aether/core/internal/workloads/names/to-name";
import { child, entriesOf, isTrue, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { mountBoundVolume } from "./bound-mounts.ts";
import {
  isForLiveEditing,
  isOwnPath,
  keepsImageLibraries,
  looksLikeFile,
  planBoundVolumes,
  type BoundVolume,
} from "./bound-paths.ts";
import { overridesOf, sizeOf, type Conversion, type Table, type Take } from "./conversion.ts";
import { convertGrants, showFile, showFolder, showNothing, type Shown } from "./files.ts";
import { recogniseImage } from "./known-images.ts";
import { defaultSize, findOrigin, findPresentSize, type Destination, type Origin } from "./stored-volumes.ts";
import { imageVolumeName } from "@aether/core/internal/workloads/names/image-volume";
import { bindNodePath } from "./node-paths.ts";
import { isPooled } from "@aether/core/internal/workloads/spec/drivers";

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
  /** False with `nocopy`. */
  readonly copiesImage: boolean;
}

/** A mount that has become a volume. */
interface VolumeUse extends Mount {
  /** False also if the service holds the volume for writing, and sees it only through read-only parts. */
  isReadOnly: boolean;
  readonly isAnonymous: boolean;
  /** Whichever service starts first puts the seed or the bound parts there, which a reader of another's volume could not. */
  readonly fillsVolume: boolean;
  /** The entry in the blueprint's `volumes`, which `finish` rewrites if this service only reads. */
  readonly table: Table;
}

/** Options of a tmpfs that are dropped without a note. */
const defaultTmpfsOptionPattern = /^(?:|rw|nosuid|nodev|mode=0?1777)$/;

export class Storage {
  readonly #conversion: Conversion;
  readonly #application: string;
  /** By `Volume.key`, in the order of conversion. */
  readonly #usesByVolume = new Map<string, VolumeUse[]>();

  readonly #destination: Destination;
  readonly #boundVolumes: ReadonlyMap<Node, BoundVolume>;

  constructor(conversion: Conversion, application: string, destination: Destination) {
    this.#destination = destination;
    this.#boundVolumes = planBoundVolumes(conversion, destination);
    this.#conversion = conversion;
    this.#application = application;
  }

  /** `definition` is the service in the Compose file, and `take` reads its keys. `service` is its name in the blueprint. */
  convert(take: Take, definition: Node, service: string): Shown {
    const shown = showNothing();
    convertGrants(this.#conversion, take, shown, this.#application);
    for (const entry of itemsOf(take("volumes"))) this.#convertEntry({ service, entry, shown }, definition);
    this.#addTmpfs(take, shown);
    const path = unmountedDataPath(definition, shown);
    if (path !== undefined) this.#addAnonymousVolume({ service, entry: definition, path, isReadOnly: false, shown });
    return shown;
  }

  /**
   * Returns the volumes that become the application's: those that several instances write to, and those that the cluster keeps under another
   * id than their writer would give them. Any other stays its writer's own, and the other services become
   * its readers. Call it after the last service. `services` are the blueprint's tables.
   */
  finish(services: readonly Table[]): readonly Table[] {
    const stored = this.#destination.volumes;
    const serviceOf = ({ service }: VolumeUse): Table => services.find((table) => table["name"] === service) ?? {};
    const declarations: Table[] = [];
    for (const uses of this.#usesByVolume.values()) {
      if (uses[0] !== undefined && uses.every(({ isReadOnly }) => isReadOnly)) this.#adoptUnwritten(uses[0]);
      const writers = uses.filter(({ isReadOnly }) => !isReadOnly);
      const [owner] = writers;
      if (owner === undefined) continue;
      const name = String(owner.table["name"]);
      const instances = Number(serviceOf(owner)["instances"] ?? 1);
      const perNode = uses.find((use) => serviceOf(use)["per_node"] === true);
      if (perNode !== undefined && uses.length > 1)
        this.#refuse(perNode, `the shared volume ${name} cannot be carried over to each node`, "bind a folder of the nodes");
      const canBeShared = !owner.isAnonymous && !("volume" in owner.table) && !("from" in owner.table);
      const origin = canBeShared ? findOrigin(name, owner.service, this.#namesakesOf(name, uses), stored) : undefined;
      const isFilledByAny = uses.length > 1 && uses.some(({ fillsVolume }) => fillsVolume);
      if (canBeShared && (writers.length > 1 || isFilledByAny || instances > 1 || origin !== undefined)) {
        declarations.push(this.#share(owner, uses, writers.map(serviceOf), origin));
        continue;
      }
      this.#checkOwner(owner, writers[1], instances);
      for (const reader of uses.filter((use) => use !== owner)) pointAtOwner(reader, owner);
    }
    for (const use of [...this.#usesByVolume.values()].flat()) this.#checkName(use);
    return declarations;
  }

  #checkName(use: VolumeUse): void {
    const { name } = use.table;
    if (use.shown.volumes.find((table) => table["name"] === name) === use.table) return;
    const message = `${use.service} has another volume that is named ${String(name)} too, since one without a name is named after its path`;
    this.#refuse(use, message, `mount a volume with another name at ${use.path}`);
  }

  /** A volume needs an owner, so its first reader becomes that. */
  #adoptUnwritten(reader: VolumeUse): void {
    const message = `no service writes to the volume ${String(reader.table["name"])}, so it gets no files, not even the image's`;
    if (!this.#mayMountTwice()) return this.#refuse(reader, message, "remove it, or let one service write");
    this.#noteChange(reader, message, `to bring its data: aether import data ${this.#application}`);
    addPart(reader, reader);
    reader.table["path"] = undefined;
    reader.isReadOnly = false;
  }

  #mayMountTwice(): boolean {
    return this.#destination.isTenant !== true;
  }

  /** An anonymous volume is named after its path. It yields that name to a volume that needs it, unless it has data under it. */
  #freeName(name: string): void {
    for (const { isAnonymous, table, service, path, shown } of [...this.#usesByVolume.values()].flat()) {
      if (!isAnonymous || table["name"] !== name || this.#isStored(service, name)) continue;
      table["name"] = imageVolumeName(path);
      for (const part of shown.volume_mounts)
        if (part["volume"] === name && String(part["path"]).startsWith(`${path}/`)) part["volume"] = table["name"];
    }
  }

  #isStored(service: string, name: string): boolean {
    return this.#destination.volumes.some((stored) => stored.name === name && stored.own?.service === service);
  }

  /** The services that have another volume of this name. */
  #namesakesOf(name: string, uses: readonly VolumeUse[]): readonly string[] {
    const others = [...this.#usesByVolume.values()].filter((each) => each !== uses).flat();
    return others.filter(({ table }) => table["name"] === name).map(({ service }) => service);
  }

  /** Rewrites the entries as mounts, and returns the declaration for the top of the blueprint. */
  #share(owner: VolumeUse, uses: readonly VolumeUse[], writers: readonly Table[], origin: Origin | undefined): Table {
    const { path: _path, access: _access, fill: _fill, ...declared } = owner.table;
    const name = String(declared["name"]);
    // The blueprint would take a service's own volume of that name for a mount.
    this.#freeName(name);
    const [namesake] = this.#namesakesOf(name, uses);
    if (namesake !== undefined)
      this.#refuse(owner, `${namesake} has another volume that is named ${name} too`, "rename one of the two");
    if (origin?.from !== undefined)
      this.#noteChoice(
        owner,
        `the volume ${name} keeps the data that ${origin.from} has`,
        "to start empty, give it another name",
      );
    // Without `user`, each image has its own.
    const hasSeveralAccounts = new Set(writers.map((table) => table["user"] ?? table["image"])).size > 1 && !("mode" in declared);
    for (const { table, isReadOnly } of uses) {
      // The service's list already holds this table, so it is changed in place.
      for (const key of Object.keys(table)) if (!["name", "path", "fill"].includes(key)) table[key] = undefined;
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

  #convertEntry(where: Pick<Mount, "service" | "entry" | "shown">, definition: Node): void {
    const conversion = this.#conversion;
    const field = conversion.open(where.entry, "mount");
    const type = scalarText(field("type"));
    const source = scalarText(field("source"));
    const path = scalarText(field("target")) ?? "";
    const mount: Mount = { ...where, path, isReadOnly: isTrue(field("read_only")) };
    const bindOption = conversion.open(field("bind"), "mount-bind");
    // A missing folder is always made. Volumes and copies get their SELinux label from the node.
    bindOption("create_host_path");
    if (type !== "bind" || isOwnPath(conversion, where.entry)) bindOption("selinux");
    const copiesImage = !isTrue(conversion.open(field("volume"), "mount-volume")("nocopy"));

    switch (type) {
      case "tmpfs": {
        const option = conversion.open(field("tmpfs"), "mount-tmpfs");
        mount.shown.tmpfs.push({ path, size: sizeOf(option("size")) });
        return;
      }
      case "bind":
        return this.#convertBind(mount, source ?? "", definition);
      case "volume":
        return this.#convertVolume(mount, source, copiesImage);
      default:
        return this.#refuse(mount, `a mount of the type ${type} cannot be carried over`, "use a bind");
    }
  }

  #convertBind(mount: Mount, source: string, definition: Node): void {
    if (isForLiveEditing(definition, mount.entry)) {
      const message = `the bind at ${mount.path} is left out: it is for live editing`;
      return this.#noteChange(mount, message, "the image must hold the sources");
    }
    const isOwn = isOwnPath(this.#conversion, mount.entry);
    const cause = isOwn ? this.#conversion.computer.commit?.explainUnreachable(source) : undefined;
    if (cause !== undefined)
      return this.#refuse(mount, `cannot read the bind at ${mount.path}: ${cause}`, "commit its files, or use a named volume");
    const volume = this.#boundVolumes.get(mount.entry);
    if (volume !== undefined) this.#bindVolume(mount, volume);
    else if (isOwn) this.#bindCopy(mount, source);
    else bindNodePath(this.#conversion, mount.shown, { ...mount, source }, definition);
  }

  /** The service's first bind of the volume adds all of them. */
  #bindVolume(mount: Mount, volume: BoundVolume): void {
    const own = volume.binds.filter(({ service }) => service === mount.service);
    if (own[0]?.entry !== mount.entry) return;
    const { table, parts } = mountBoundVolume(this.#conversion, this.#destination, volume, own);
    mount.shown.volume_mounts.push(...parts);
    const isReadOnly = own.every((bind) => bind.isReadOnly);
    this.#addUse(volume.root, {
      ...mount,
      isReadOnly,
      table,
      isAnonymous: false,
      fillsVolume: volume.isSeeded || parts.length > 0,
    });
  }

  /** No container writes to it. A folder that holds credentials is refused, and a file that does becomes a secret. */
  #bindCopy(mount: Mount, source: string): void {
    const conversion = this.#conversion;
    const { entry, path, shown } = mount;
    const found = conversion.computer.inspect(source);
    const sourceText = conversion.pathOf(source);
    if (found?.isFolder === false) showFile(conversion, shown, { file: source, path, application: this.#application }, entry);
    else if (found === undefined && looksLikeFile(path))
      this.#refuse(mount, `there is no file ${sourceText}`, "make it, or correct the path");
    else if (found === undefined || found.isEmpty) {
      shown.tmpfs.push({ path, size: "1MiB", read_only: true });
      this.#noteChoice(
        mount,
        `${sourceText} has no files, so ${path} is an empty folder`,
        "if it should have some, make them first",
      );
    } else showFolder(conversion, shown, { file: source, path, application: this.#application }, entry);
  }

  /** An anonymous volume has no `name`. */
  #convertVolume(mount: Mount, name: string | undefined, copiesImage: boolean): void {
    // A volume would keep the libraries of the first image through all later builds.
    if (keepsImageLibraries(mount.entry)) {
      const message = `the volume at ${mount.path} is left out, so that each build brings its own libraries`;
      return this.#noteChoice(mount, message, "to keep the folder, name the volume");
    }
    if (name === undefined) this.#addAnonymousVolume(mount, copiesImage);
    else this.#addNamedVolume(mount, name, copiesImage);
  }

  #addAnonymousVolume(mount: Mount, copiesImage = true): void {
    // A volume that has yielded its name once keeps the other, with its data.
    const title =
      this.#isStored(mount.service, imageVolumeName(mount.path)) && !this.#isStored(mount.service, toName(mount.path, "volume"))
        ? imageVolumeName(mount.path)
        : mount.path;
    this.#addVolume(mount, { key: `${mount.service} ${mount.path}`, title, isAnonymous: true, copiesImage });
  }

  #addNamedVolume(mount: Mount, name: string, copiesImage: boolean): void {
    const declaration = entriesOf(child(this.#conversion.project.root, "volumes")).get(name);
    if (declaration === undefined)
      return this.#refuse(mount, `${name} is not among the volumes at the top of the file`, "add it there");
    const markAsRead = this.#conversion.open(declaration, "volume");
    const overrides = overridesOf(declaration);
    for (const key of ignoredVolumeKeys(declaration, overrides)) markAsRead(key);
    const isStored = this.#destination.volumes.some((stored) => stored.name === (overrides["name"] ?? toName(name, "volume")));
    // Compose refuses to make an external volume, because its data exists already.
    if (isTrue(markAsRead("external")) && !locatesData(overrides) && !("from" in overrides) && !isStored) {
      this.#conversion.emptied.set(name, {
        folder: `the volume ${name}`,
        why: "it is external, and its data is on the Docker host",
      });
      const message = `the external volume ${name} becomes a new volume of this project`;
      this.#conversion.note("changed", declaration.place, message, `to bring its data: aether import data ${this.#application}`);
    }
    this.#addVolume(mount, { key: name, title: name, declaration, overrides, copiesImage });
  }

  #addVolume(mount: Mount, { key, title, isAnonymous, declaration, overrides = {}, copiesImage }: Volume): void {
    const name = toName(title, "volume");
    const wantsFiles = copiesImage && !mount.isReadOnly && !("seed" in overrides) && !("volume" in overrides);
    const storedName = typeof overrides["name"] === "string" ? overrides["name"] : name;
    const presentSize = findPresentSize(this.#destination, mount.service, storedName, isAnonymous !== true);
    const needsSize = this.#destination.isTenant === true || isPooled(String(overrides["driver"]));
    const getsDefault = needsSize && presentSize === undefined && !("size" in overrides);
    const size = getsDefault ? defaultSize : presentSize;
    const table = { name, path: mount.path, size, ...(wantsFiles && { fill: "image" }), ...overrides };
    this.#addUse(key, { ...mount, table, isAnonymous: isAnonymous === true, fillsVolume: false });
    if (!getsDefault) return;
    const { place } = declaration ?? mount.entry;
    const remedy = "a named one takes x-aether: {size: 20GiB}";
    this.#conversion.note("assumed", place, `the volume ${name} is limited to ${defaultSize}`, remedy);
  }

  #addUse(key: string, use: VolumeUse): void {
    const first = this.#usesByVolume.get(key)?.find(({ service }) => service === use.service);
    if (first !== undefined) return this.#mountAgain(first, use);
    use.shown.volumes.push(use.table);
    this.#usesByVolume.set(key, [...(this.#usesByVolume.get(key) ?? []), use]);
  }

  /** A service lists a volume once, at a path where it writes if there is one. */
  #mountAgain(first: VolumeUse, again: VolumeUse): void {
    if (!this.#mayMountTwice()) return this.#refuse(again, "a tenant's service has a volume at one path", "use two volumes");
    if (again.isReadOnly || !first.isReadOnly) return addPart(first, again);
    addPart(first, first);
    Object.assign(first.table, again.table);
    first.isReadOnly = false;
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
      this.#conversion.note(
        "changed",
        list.place,
        `the tmpfs ${path} is without ${dropped}`,
        "of its options, only size is kept",
      );
    const size = sizeOption === undefined ? undefined : sizeOf({ ...list, value: sizeOption.slice("size=".length) });
    return { path, size };
  }

  #refuse({ entry }: Mount, message: string, remedy: string): void {
    this.#conversion.note("refused", entry.place, message, remedy);
  }

  #noteChoice({ entry }: Mount, message: string, remedy: string): void {
    this.#conversion.note("assumed", entry.place, message, remedy);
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
  const folders = [...shown.volumes, ...shown.volume_mounts.filter((part) => part["file_mode"] === undefined)];
  // PGDATA moves the data of PostgreSQL: into the folder that is bound around it, or else, it is assumed, into any named volume.
  const pgData = child(child(definition, "environment"), "PGDATA");
  const hasNamedVolume = itemsOf(child(definition, "volumes")).some((entry) => textAt(entry, "type") === "volume");
  const holdsPgData = ({ path }: Table): boolean => `${scalarText(pgData)}/`.startsWith(`${String(path)}/`);
  if (pgData !== undefined && (hasNamedVolume || folders.some(holdsPgData))) return undefined;
  const dataPath = recogniseImage(definition)?.dataPath;
  if (dataPath === undefined) return undefined;
  const mounted = [...folders, ...shown.mounts, ...shown.tmpfs];
  const isMounted = mounted.some((table) => `${String(table["path"])}/`.startsWith(`${dataPath}/`));
  return isMounted ? undefined : dataPath;
}

/**
 * The keys of a named volume's declaration that are accepted and have no effect. A `driver` or `driver_opts` that is not among
 * them is refused later, because the data would be elsewhere than the file says.
 */
function ignoredVolumeKeys(declaration: Node, overrides: Table): readonly string[] {
  const hasLocalDriver = textAt(declaration, "driver") === "local";
  if (locatesData(overrides)) return ["name", "driver", "driver_opts", "external"];
  // Options that are filled from variables are often all empty.
  const hasOptions = [...entriesOf(child(declaration, "driver_opts")).values()].some((option) => Boolean(scalarText(option)));
  return ["name", ...(hasLocalDriver ? ["driver"] : []), ...(hasOptions ? [] : ["driver_opts"])];
}

function addPart({ table, shown }: VolumeUse, { path, isReadOnly }: Mount): void {
  shown.volume_mounts.push({ volume: table["name"], path, read_only: isReadOnly || undefined });
}

/** Rewrites a reader's entry in the blueprint: it mounts the volume of the owner's instance 0, read-only, at the reader's own path. */
function pointAtOwner({ table }: VolumeUse, owner: VolumeUse): void {
  const { name, size, driver, location, options } = owner.table;
  const path = table["path"];
  // The service's list already holds this table, so it is changed in place. The blueprint leaves out keys that are undefined.
  for (const key of Object.keys(table)) table[key] = undefined;
  Object.assign(table, { name, path, size, driver, location, options, from: `${owner.service}.0`, access: "read-only" });
}

const locatesData = (overrides: Table): boolean => "driver" in overrides || "volume" in overrides || "location" in overrides;
