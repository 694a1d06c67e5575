/** What the container of a proxy has: its flags, its files and its published ports. A file that cannot be known is an obstacle. */
import { join, posix, relative, sep } from "node:path";
import type { Computer } from "../../read/computer.ts";
import type { Project } from "../../read/project.ts";
import { child, entriesOf, itemsOf, scalarText, textAt, textsOf, type Node } from "../../read/tree.ts";
import { isInternal } from "../networks.ts";
import { Obstacle } from "./claim.ts";

export type Pair = readonly [name: string, value: string];

export interface ProxyFile {
  /** In the container. */
  readonly path: string;
  readonly text: string;
}

/** `file`: on this computer. With neither that nor `content`, the project does not hold what is mounted. */
interface Mount {
  readonly target: string;
  readonly file?: string | undefined;
  readonly content?: string | undefined;
}

export class ProxyContainer {
  readonly name: string;
  readonly service: Node;
  readonly #project: Project;
  readonly #computer: Computer;

  constructor(name: string, service: Node, project: Project, computer: Computer) {
    this.name = name;
    this.service = service;
    this.#project = project;
    this.#computer = computer;
  }

  get variables(): readonly Pair[] {
    return [...entriesOf(child(this.service, "environment"))].flatMap(([name, node]) => {
      const value = scalarText(node);
      return value === undefined ? [] : [[name, value] as const];
    });
  }

  /** Another image or program may bring settings of its own. */
  requireStock(image: RegExp): void {
    if (!this.#project.services.has(this.name))
      throw new Obstacle(
        `the profile of the proxy ${this.name} is not chosen, so its settings are not read`,
        `add --profile ${textsOf(child(this.service, "profiles"))[0]}`,
      );
    if (child(this.service, "build") !== undefined || !image.test(textAt(this.service, "image") ?? ""))
      throw new Obstacle(
        `the image of ${this.name} may hold settings that guard it`,
        "name the proxy's official image, and bind its settings",
      );
    const key = ["entrypoint", "volumes_from"].find((each) => child(this.service, each) !== undefined);
    if (key !== undefined) throw new Obstacle(`services.${this.name}.${key} may give the proxy settings that guard it`);
  }

  /** `--name=value`, `--name value` or `--name`. `program`: words that may stand in front. */
  readFlags(program: RegExp): readonly Pair[] {
    const words = [...textsOf(child(this.service, "command"))];
    while (program.test(words[0] ?? "")) words.shift();
    const flags: Pair[] = [];
    for (let word = words.shift(); word !== undefined; word = words.shift()) {
      const [, name, value] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
      if (name === undefined)
        throw new Obstacle(`the command of ${this.name} has a word that is no flag`, "write each setting as --NAME=VALUE");
      // A switch takes no value from the next word: the proxy would stop reading there.
      const takesNext = value === undefined && !/^(?:-|$|(?:true|false|[01tf])$)/i.test(words[0] ?? "");
      flags.push([name, (takesNext ? words.shift() : value) ?? "true"]);
    }
    return flags;
  }

  /** The host's ports at which everybody reaches this TCP port of the container. 0 is one that Docker chooses. */
  listPublicPorts(port: number): readonly number[] {
    if (textAt(this.service, "network_mode") === "host") return [port];
    if (isInternal(this.#project, this.name)) return [];
    return itemsOf(child(this.service, "ports"))
      .filter((entry) => Number(textAt(entry, "target")) === port && textAt(entry, "protocol") === "tcp")
      .filter((entry) => isAnyAddress(textAt(entry, "host_ip") ?? ""))
      .map((entry) => Number(textAt(entry, "published")) || 0);
  }

  /** Undefined if the container has no such file. */
  readFile(written: string): ProxyFile | undefined {
    const path = this.#resolve(written);
    const mount = this.#findMount(path);
    if (mount === undefined) return undefined;
    if (mount.content !== undefined) return { path, text: mount.content };
    const file = this.#locate(mount, path);
    if (this.#computer.inspect(file) === undefined && this.#computer.commit?.explainUnreachable(file) === undefined)
      return undefined;
    const text = this.#computer.readText(file);
    if (typeof text !== "string") throw new Obstacle(`${path} of ${this.name} cannot be read: ${text.cause}`);
    return { path, text };
  }

  /** A file that the proxy's settings name. */
  requireFile(path: string): ProxyFile {
    const file = this.readFile(path);
    if (file === undefined) throw new Obstacle(`${this.name} reads ${path}, which the project does not have`, "bind that file");
    return file;
  }

  /** The paths of all files below a folder of the container. */
  listFiles(written: string): readonly string[] {
    const folder = this.#resolve(written);
    const inner = this.#listMounts().filter(({ target }) => target.startsWith(posix.join(folder, "/")));
    const paths = [folder, ...inner.map(({ target }) => target)].flatMap((path) => {
      const mount = this.#findMount(path);
      if (mount === undefined) return [];
      if (mount.content !== undefined) return [path];
      const source = this.#locate(mount, path);
      if (this.#computer.inspect(source)?.isFolder !== true) return [path];
      return this.#computer.listFiles(source).map((file) => posix.join(path, relative(source, file).replaceAll(sep, "/")));
    });
    return [...new Set(paths)];
  }

  #resolve(path: string): string {
    return posix.resolve("/", textAt(this.service, "working_dir") ?? "/", path);
  }

  #locate({ target, file }: Mount, path: string): string {
    const found = file === undefined ? undefined : this.#computer.inspect(file);
    // A folder that has entries and lists none may not be read by this user.
    const isClosed = found?.isFolder === true && !found.isEmpty && this.#computer.listFiles(file ?? "").length === 0;
    if (file === undefined || found === undefined || isClosed)
      throw new Obstacle(
        `${target} of ${this.name} may hold settings that guard it, and is not among the project's files`,
        "put the proxy's settings into the project, and bind them from there",
      );
    return join(file, posix.relative(target, path));
  }

  #findMount(path: string): Mount | undefined {
    const around = this.#listMounts().filter(({ target }) => `${path}/`.startsWith(posix.join(target, "/")));
    return around.toSorted((a, b) => b.target.length - a.target.length)[0];
  }

  #listMounts(): readonly Mount[] {
    const { root, variables } = this.#project;
    const volumes = itemsOf(child(this.service, "volumes")).map((entry) => ({
      target: textAt(entry, "target") ?? "",
      file: textAt(entry, "type") === "bind" ? textAt(entry, "source") : undefined,
    }));
    const granted = ["configs", "secrets"].flatMap((list) =>
      itemsOf(child(this.service, list)).map((entry) => {
        const source = child(child(root, list), textAt(entry, "source") ?? "");
        const content = textAt(source, "content") ?? variables[textAt(source, "environment") ?? ""];
        return { target: textAt(entry, "target") ?? "", file: textAt(source, "file"), content };
      }),
    );
    return [...volumes, ...granted];
  }
}

export const isAnyAddress = (address: string): boolean => /^(?:|0\.0\.0\.0|::|\[::\])$/.test(address);
