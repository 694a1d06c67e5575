/** Reads a project as `docker compose config` does: variables, override files, `include`, `extends` and profiles. */
import { basename, dirname, join } from "node:path";
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import type { Computer } from "./computer.ts";
import { withoutEmptyValues } from "./empty-values.ts";
import { absolutePath, longService, longSource, type Origin } from "./long-form.ts";
import { merge } from "./merge.ts";
import { refuseTooManyChosen, refuseTooManyWritten } from "./service-count.ts";
import {
  child,
  ComposeFault,
  entriesOf,
  isTable,
  isTrue,
  itemsOf,
  parseDocuments,
  scalarText,
  tableAt,
  textAt,
  textsOf,
  withFields,
} from "./tree.ts";
import type { Entries, Expand, Node, Place } from "./tree.ts";
import { findUses } from "./variable-uses.ts";

/** All paths are absolute. */
export interface Request {
  /** Each is laid over those before it. The first one's folder is the project's. */
  readonly files: readonly string[];
  /** In place of `.env`. */
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  /** Variables that stand for secrets, with the references as their values: see ../secret-variables.ts. */
  readonly secretVariables?: Computer["env"];
}

export interface Project {
  readonly name: string;
  /** The text at this path below the project's `x-aether`. */
  readonly readOverride: (...path: readonly string[]) => string | undefined;
  readonly folder: string;
  /** In the long form. Its services include those whose profiles are not chosen. */
  readonly root: Node;
  /** Those that run, each with all of its variables in `environment`. */
  readonly services: Entries;
  /** Those of the shell, over those of `.env`. */
  readonly variables: Computer["env"];
  readonly secretVariables: Computer["env"];
  /** Those of `.env` that the project names, with the values that it gets. */
  readonly fileVariables: Computer["env"];
  /** All that were read. */
  readonly envFiles: ReadonlySet<string>;
  readonly warnings: readonly ComposeFault[];
  /** Those of the warnings that tell of a variable which is not set. With any, the project must not be deployed. */
  readonly unset: readonly ComposeFault[];
}

/** Of `include` and `extends`, which may form a circle. */
const filesMax = 200;
const unsetMax = 1_000;

/** Where a secret may stand. An anchor below an extension is expanded again where it is used. */
const secretKeys =
  /^x-|^services\..+?\.(?:(?:environment|command|entrypoint|healthcheck\.test)(?:\.|$)|x-)|^configs\..+\.content$/;

const ofKubernetes = ["this is a manifest of Kubernetes", "docs/start/coming-from-kubernetes.md has the keys"] as const;

/** Throws a ComposeFault. */
export function readProject(request: Request, computer: Computer): Project {
  const reader = new Reader(computer, request.secretVariables);
  try {
    return readWith(reader, request);
  } catch (error) {
    throw error instanceof ComposeFault ? reader.withUnsetCause(error) : error;
  }
}

function readWith(reader: Reader, request: Request): Project {
  const { files, profiles, secretVariables = {} } = request;
  const folder = dirname(files[0] ?? "");
  const { name, readOverride, variables: given } = reader.readHeading(request);
  const variables = { ...given, COMPOSE_PROJECT_NAME: name.toLowerCase().replaceAll(/[^a-z\d_-]/g, "") };
  const root = reader.readFiles(files, folder, variables);
  const chosen = profiles.length > 0 ? profiles : (given["COMPOSE_PROFILES"]?.split(",").map((each) => each.trim()) ?? []);
  const services = [...entriesOf(child(root, "services"))].flatMap(([key, service]): [string, Node][] => {
    const own = textsOf(child(service, "profiles"));
    const isChosen = own.length === 0 || chosen.includes("*") || own.some((profile) => chosen.includes(profile));
    return isChosen ? [[key, reader.withVariables(service, variables)]] : [];
  });
  refuseTooManyChosen((child(root, "services") ?? root).place, services.length);
  const unchosen = [...entriesOf(child(root, "services")).keys()].filter((key) => services.every(([running]) => running !== key));
  const unset = reader.listUnset(unchosen);
  return {
    name,
    readOverride,
    folder,
    root,
    services: new Map(services),
    variables,
    secretVariables,
    fileVariables: Object.fromEntries(Object.entries(given).filter(([variable]) => reader.isUsedFromFile(variable))),
    envFiles: reader.envFiles,
    warnings: [...unset, ...reader.warnings],
    unset,
  };
}

/** What is known before the variables are filled in. A secret may yet set a variable, so none is required. Throws a ComposeFault. */
export const readHeading = (request: Request, { commit: _commit, ...computer }: Computer) =>
  new Reader(computer).readHeading(request);

/** Those of the shell, over those of the folder's `.env` or of `envFiles`. Throws a ComposeFault. */
export const readVariables = (folder: string, envFiles: readonly string[], computer: Computer): Computer["env"] =>
  new Reader(computer).readVariables(envFiles, folder, computer.env);

const adviseOnUnset = (name: string | null): string =>
  `set ${name ?? "it"} in .env, write \${${name ?? "NAME"}:-} for an empty value, or write $$ for a plain $`;

const wholeOf = (file: string): Place => ({ file, line: 1, key: "" });

const mapEntries = (node: Node | undefined, change: (entry: Node, name: string) => Node): Node | undefined =>
  node &&
  tableAt(
    node,
    [...entriesOf(node)].map(([name, entry]) => [name, change(entry, name)]),
  );

interface EnvFile {
  readonly path: string;
  readonly isRaw: boolean;
}

function toEnvFile(entry: Node): EnvFile {
  const format = textAt(entry, "format") ?? "";
  if (format !== "" && format !== "raw")
    throw new ComposeFault(
      entry.place,
      `${entry.place.key} has a format that is not known`,
      "write format: raw, or leave it out",
    );
  return { path: textAt(entry, "path") ?? "", isRaw: format === "raw" };
}

class Reader {
  readonly warnings: ComposeFault[] = [];
  readonly envFiles = new Set<string>();
  /** The names in the project's own env files, and the words of all other files. */
  readonly #ownNames = new Set<string>();
  readonly #words = new Set<string>();
  readonly #computer: Computer;
  readonly #secrets: readonly string[];
  readonly #unset: { readonly owner: string; readonly name: string | null; readonly place: Place }[] = [];
  #room = filesMax;

  constructor(computer: Computer, secretVariables: Computer["env"] = {}) {
    this.#secrets = Object.values(secretVariables).flatMap((reference) => reference ?? []);
    this.#computer = computer;
  }

  readHeading({ files, envFiles, secretVariables }: Request) {
    const [main = ""] = files;
    const variables = this.readVariables(envFiles, dirname(main), { ...this.#computer.env, ...secretVariables });
    const documents = files.flatMap((file) => this.parse(file, undefined, (value) => ({ value })));
    const readLast = (find: (document: Node) => string | undefined): string =>
      this.expand(documents.map(find).findLast(Boolean) ?? "", wholeOf(main), variables).value;
    const name = variables["COMPOSE_PROJECT_NAME"] || readLast((document) => textAt(document, "name")) || basename(dirname(main));
    const readOverride = (...path: readonly string[]): string | undefined =>
      readLast((document) => scalarText(path.reduce(child, child(document, "x-aether")))) || undefined;
    return { name, readOverride, tenant: readOverride("tenant"), variables, hasEnvFile: this.envFiles.size > 0 };
  }

  /** `namedAt`: where another file names the first of them. */
  readFiles(files: readonly string[], folder: string, variables: Computer["env"], namedAt?: Place): Node {
    const origin = this.#originAt(folder);
    let root: Node = { place: wholeOf(files[0] ?? ""), value: new Map() };
    for (const own of files.flatMap((file) => this.#readDocuments(file, origin, variables, namedAt))) {
      const included = itemsOf(child(own, "include")).map((entry) => this.#readIncluded(entry, origin, variables));
      const services = mapEntries(child(own, "services"), (service) => this.#extend(service, own, variables));
      for (const layer of [...included, withFields(own, { services, include: undefined })]) root = merge(root, layer) ?? root;
    }
    return root;
  }

  /** `inherited` wins over the files. Without any, the folder's `.env` counts if there is one. */
  readVariables(files: readonly string[], folder: string, inherited: Computer["env"], namedAt?: Place): Computer["env"] {
    const usual = [join(folder, ".env")].filter((path) => this.#computer.inspect(path)?.isFolder === false);
    const named = (files.length > 0 ? files : usual).map((path) => ({ path, isRaw: false }));
    const own = this.#readEnvFiles(named, inherited, namedAt);
    if (namedAt === undefined) for (const name of Object.keys(own)) this.#ownNames.add(name);
    return { ...own, ...inherited };
  }

  isUsedFromFile(name: string): boolean {
    return this.#ownNames.has(name) && (this.#words.has(name) || name.startsWith("COMPOSE_"));
  }

  /** Adds the variables of its env files, and gives each name without a value that of the shell. */
  withVariables(service: Node, variables: Computer["env"]): Node {
    const files = child(service, "env_file");
    const build = child(service, "build");
    const present = itemsOf(files).filter(
      (file) => isTrue(child(file, "required"), true) || this.#computer.inspect(textAt(file, "path") ?? "") !== undefined,
    );
    const lost = present.map(toEnvFile).find(({ path }) => this.#computer.inspect(path) === undefined);
    if (files !== undefined && lost !== undefined && this.#computer.commit === undefined)
      throw new ComposeFault(
        files.place,
        `cannot read ${lost.path}: no such file or folder`,
        "put it there; if the project is deployed, the cluster prints its values: aether secret env PROJECT --service SERVICE",
      );
    // An env file may use the service's own variables too, after those of the project.
    const own = [...entriesOf(child(service, "environment"))].map(([name, node]) => [name, scalarText(node)] as const);
    const known = { ...Object.fromEntries(own), ...variables };
    const lines = files === undefined ? {} : this.#readEnvFiles(present.map(toEnvFile), known, files.place);
    const fromFiles = mapEntries(files && tableAt(files, Object.entries(lines)), (node, variable) => ({
      ...node,
      uses: [{ variable, text: scalarText(node) ?? "", at: 0, isOfEnvFile: true }],
    }));
    const inherit = (table: Node | undefined) =>
      mapEntries(table, (node, variable) => {
        const text = node.value === null && Object.hasOwn(variables, variable) ? variables[variable] : undefined;
        return text === undefined ? node : { ...node, value: text, uses: [{ variable, text, at: 0 }] };
      });
    return withFields(service, {
      env_file: files && { ...files, value: present },
      environment: merge(fromFiles, inherit(child(service, "environment")), "environment"),
      build: build && withFields(build, { args: inherit(child(build, "args")) }),
    });
  }

  parse(file: string, namedAt: Place | undefined, expand: Expand): readonly Node[] {
    if (--this.#room < 0)
      throw new ComposeFault(namedAt ?? wholeOf(file), "include or extends leads in a circle, or to too many files", "end it");
    const text = this.#readText(file, namedAt);
    refuseTooManyWritten(text, file);
    this.#noteWords(text);
    return parseDocuments(text, file, expand, (fault) => void this.warnings.push(fault));
  }

  expand(text: string, place: Place, variables: Computer["env"]): ReturnType<Expand> {
    if (!text.includes("$")) return { value: text };
    const expander = new EnvFiles(variables);
    const expanded = expander.expand(text, place.key);
    if (typeof expanded !== "string")
      // In YAML single quotes do not keep a $, as they do in an env file.
      throw new ComposeFault(place, expanded.message, expanded.hint.replace("put the value in single quotes, or ", ""));
    if (!text.includes("${secrets:") && !secretKeys.test(place.key) && this.#secrets.some((each) => expanded.includes(each)))
      throw new ComposeFault(
        place,
        `${place.key} uses a variable that is a secret, which only a variable, a command or a config's content can hold`,
        "if it is no secret, set it in .env",
      );
    this.#recordUnset(expander, place);
    return { value: expanded, uses: findUses(text, expanded, variables) };
  }

  /** A variable that can be named is listed once, at its first use. Services that do not run need none. */
  listUnset(unchosen: readonly string[]): readonly ComposeFault[] {
    const needed = this.#unset.filter(({ place }) => !unchosen.some((service) => place.key.startsWith(`services.${service}.`)));
    return needed
      .filter(({ name }, at) => name === null || needed.findIndex((other) => other.name === name) === at)
      .map(({ owner, name, place }) => new ComposeFault(place, `${owner} uses a variable that is not set`, adviseOnUnset(name)));
  }

  withUnsetCause(fault: ComposeFault): ComposeFault {
    const { file, line } = fault.place;
    const cause = this.#unset.find(({ place }) => place.file === file && place.line === line && place.key === fault.place.key);
    if (cause === undefined) return fault;
    const name = cause.name ?? "a variable";
    return new ComposeFault(fault.place, `${fault.message}, and ${name} is not set`, `set ${cause.name ?? "it"} in .env`);
  }

  /** Each document of a file is laid over those before it, as a further file would be. */
  #readDocuments(file: string, origin: Origin, variables: Computer["env"], namedAt: Place | undefined): readonly Node[] {
    return this.parse(file, namedAt, (text, place) => this.expand(text, place, variables)).map((root) => {
      if (child(root, "apiVersion") !== undefined) throw new ComposeFault(root.place, ...ofKubernetes);
      return withFields(root, {
        services: mapEntries(child(root, "services"), (service) => longService(withoutEmptyValues(service), origin)),
        secrets: mapEntries(child(root, "secrets"), (secret) => longSource(withoutEmptyValues(secret), origin)),
        configs: mapEntries(child(root, "configs"), (config) => longSource(withoutEmptyValues(config), origin)),
        volumes: mapEntries(child(root, "volumes"), withoutEmptyValues),
        networks: mapEntries(child(root, "networks"), withoutEmptyValues),
      });
    });
  }

  #readIncluded(entry: Node, origin: Origin, inherited: Computer["env"]): Node {
    const pathsIn = (node: Node | undefined) => textsOf(node).map((path) => absolutePath(path, origin));
    const long = isTable(entry) ? entry : tableAt(entry, [["path", entry]]);
    const files = pathsIn(child(long, "path"));
    const [folder = dirname(files[0] ?? "")] = pathsIn(child(long, "project_directory"));
    const variables = this.readVariables(pathsIn(child(long, "env_file")), folder, inherited, entry.place);
    return withFields(this.readFiles(files, folder, variables, entry.place), { name: undefined });
  }

  /** `root`: the file that has the service. `seen`: the services of that file that lead to it. */
  #extend(service: Node, root: Node, variables: Computer["env"], seen: readonly Node[] = []): Node {
    const order = child(service, "extends");
    if (order === undefined) return service;
    const file = textAt(order, "file");
    const name = scalarText(child(order, "service")) ?? "";
    const documents =
      file === undefined ? [root] : this.#readDocuments(file, this.#originAt(dirname(file)), variables, order.place);
    const home = documents.reduce((under, over) => merge(under, over) ?? under);
    const base = child(child(home, "services"), name);
    if (base === undefined || seen.includes(base))
      throw new ComposeFault(
        order.place,
        base ? "extends leads in a circle" : `there is no service ${name} to extend`,
        "correct it",
      );
    return merge(this.#extend(base, home, variables, [...seen, base]), withFields(service, { extends: undefined })) ?? service;
  }

  #readEnvFiles(files: readonly EnvFile[], inherited: Computer["env"], namedAt: Place | undefined): Record<string, string> {
    const reader = new EnvFiles(inherited, "compose");
    for (const { path: file, isRaw } of files) {
      this.envFiles.add(file);
      const text = this.#readText(file, namedAt);
      if (namedAt !== undefined) this.#noteWords(text);
      const fault = isRaw ? reader.readRaw(text) : reader.read(text);
      if (fault !== undefined) throw new ComposeFault({ file, line: fault.line, key: "" }, fault.message, fault.hint);
      this.#recordUnset(reader, wholeOf(file));
      for (const warning of reader.warnings) {
        const [message = "", remedy = ""] = warning.split("; ");
        this.warnings.push(new ComposeFault(wholeOf(file), message, remedy));
      }
      reader.warnings.clear();
    }
    return reader.plainVariables;
  }

  /** A commit is refused at once. On a computer, a command that only reads the project goes on. */
  #recordUnset({ unset }: EnvFiles, place: Place): void {
    for (const use of unset.splice(0)) {
      if (this.#computer.commit !== undefined)
        throw new ComposeFault(
          place,
          `${use.owner} uses a variable that is not set, and a git source has no environment`,
          "give it the secret PROJECT/NAME, by aether secret set or a SOPS file in --path; or commit it in .env, or write ${NAME:-}",
        );
      if (this.#unset.length < unsetMax) this.#unset.push({ ...use, place });
    }
  }

  #readText(file: string, namedAt: Place | undefined): string {
    const text = this.#computer.readText(file);
    if (typeof text === "string") return text;
    const hint = text.hint ?? `${this.#computer.commit === undefined ? "name" : "commit"} a text file in UTF-8`;
    throw new ComposeFault(namedAt ?? wholeOf(file), `cannot read ${file}: ${text.cause}`, hint);
  }

  #noteWords(text: string): void {
    for (const [word] of text.matchAll(/\w+/g)) this.#words.add(word);
  }

  #originAt(folder: string): Origin {
    return { folder, home: this.#computer.home, warn: (fault) => void this.warnings.push(fault) };
  }
}
