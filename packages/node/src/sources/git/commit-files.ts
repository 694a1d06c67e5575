/** From the files of a commit to objects, as `aether apply` reads a folder. */
import { posix } from "node:path";
import { decodeClearText } from "@aether/core/internal/kernel/text/sops-text";
import { matchesList } from "@aether/core/internal/identity/signature/trust";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { parseDocument, type PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import { kindsOfTree } from "@aether/core/internal/sources/file/file-kinds";
import { isForeign, isForeignBySize, noteForeign, type ForeignFile } from "@aether/core/internal/sources/file/foreign";
import {
  declareComposeProject,
  kindOf,
  noteLeftOutOfCopy,
  readFiles,
  type FileObject,
  type ReadFiles,
  type TextDocument,
} from "@aether/core/internal/sources/file/read";
import type { ComposeProject } from "@aether/core/internal/sources/git-source/commands";
import { cutLines } from "@aether/core/internal/sources/git-source/lines";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { specBytesMax } from "@aether/core/internal/workloads/spec/spec";
import { InputFault } from "../../base/process/input-fault.ts";
import type { ClearSecret } from "./compose/questions.ts";
import type { ProjectPorts } from "./commit-projects.ts";
import { composeNames } from "../../delivery/compose/read/file-names.ts";
import { isComposeFile, isSopsFile, looksEncrypted, noEnvironment, noteUndecrypted } from "./commit-rules.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";

export interface CommitFiles {
  readonly objects: readonly FileObject[];
  readonly sopsFiles: readonly TreeEntry[];
  /** What Compose projects have in clear, by the paths of the secrets that it becomes. */
  readonly clearSecrets: ReadonlyMap<string, ClearSecret>;
  readonly projects: readonly ComposeProject[];
  readonly foreign: readonly ForeignFile[];
  readonly faults: readonly PlacedFault[];
  readonly notes: readonly string[];
}

const filesMax = 2_500;
const bytesMax = 2 * 2 ** 20;
/** With the files that turn out to be other tools'. */
const examinedBytesMax = 8 * 2 ** 20;
const includedBytesMax = 8 * 2 ** 20;
const isSops = ({ path }: TreeEntry): boolean => isSopsFile(path);
const isRead = (entry: TreeEntry): boolean => /\.(?:toml|json)$/i.test(entry.path) || isSops(entry);
const isHidden = ({ path }: TreeEntry): boolean => posix.basename(path).startsWith(".");

export class FileReader {
  readonly #tree: CommitTree;
  readonly #spec: SourceSpec;
  readonly #ports: ProjectPorts;
  /** The files that others include, by their paths. */
  readonly #included = new Map<string, ReturnType<FileEnvironment["readText"]>>();
  #includedBytes = 0;

  constructor(tree: CommitTree, spec: SourceSpec, ports: ProjectPorts) {
    this.#ports = ports;
    this.#tree = tree;
    this.#spec = spec;
  }

  /** Throws an InputFault for what concerns the whole. It reads one file at a time, so the leader goes on answering. */
  async readAll(): Promise<CommitFiles> {
    const { entries, foreign, skipped } = await this.#listFiles();
    const documents: TextDocument[] = [];
    const parts: Omit<ReadFiles, "clusters">[] = [];
    const fleet: TextDocument[] = [];
    const faults: PlacedFault[] = [];
    const notes: string[] = [];
    for (const entry of entries.filter((each) => !isSops(each) && !isComposeFile(each.path))) {
      const document = readDocument(entry.path, await this.#tree.read(entry));
      if ("message" in document) {
        faults.push(document);
        continue;
      }
      documents.push(document);
      // Applying it hands out secrets and restarts members. An export has one, so it is no fault.
      if (kindOf(document) === "cluster file") notes.push(`${entry.path} is left out; for it: aether cluster apply FILE`);
      else if (kindOf(document) === "fleet file") fleet.push(document);
      else parts.push(await this.read([document]));
    }
    parts.push(await this.read(fleet));
    // The secrets of a branch would replace those of production.
    const isCopy = this.#spec.appName !== undefined;
    if (isCopy) notes.push(...entries.filter(isSops).map(({ path }) => noteLeftOutOfCopy(path)));
    const sopsFiles = isCopy ? [] : entries.filter(isSops);
    const converted = await this.#readProjects(
      entries.filter(({ path }) => isComposeFile(path)),
      sopsFiles,
    );
    const clearSecrets = new Map<string, ClearSecret>();
    for (const { file, blueprint, secrets, notes: warnings } of converted.projects) {
      parts.push({ ...declareComposeProject(file, blueprint), warnings });
      for (const [name, value] of secrets) clearSecrets.set(inTenant(name, this.#spec.tenant ?? blueprint.tenant), value);
    }
    faults.push(...converted.faults);
    return {
      objects: parts.flatMap((part) => part.objects),
      sopsFiles,
      clearSecrets,
      projects: converted.projects.map(({ blueprint, mergedFiles, emptyStarts, sensitiveChanges }) => ({
        application: blueprint.name,
        mergedFiles,
        emptyStarts: cutLines(emptyStarts),
        sensitiveChanges,
      })),
      foreign,
      faults: [...faults, ...parts.flatMap((part) => part.faults).map((fault) => withPathHint(fault, documents))],
      notes: [
        ...notes,
        ...skipped.filter(looksEncrypted).map(noteUndecrypted),
        ...noteForeign(foreign),
        ...parts.flatMap((part) => part.warnings),
      ],
    };
  }

  /** `readFiles` cannot wait, so it runs again once the files that it has asked for are read. */
  async read(documents: readonly TextDocument[]): Promise<ReadFiles> {
    for (;;) {
      const missing = new Set<TreeEntry>();
      const read = readFiles(documents, {
        around: (file) => this.#around(file, missing),
        stage: this.#spec.stage,
        name: this.#spec.appName,
        allowsEmpty: !this.#spec.prune,
      });
      if (missing.size === 0) return read;
      for (const entry of missing) {
        if ((this.#includedBytes += entry.bytes) > includedBytesMax)
          throw new InputFault(`the included files take more than ${includedBytesMax / 2 ** 20} MiB`, "make them artifacts");
        this.#included.set(entry.path, decodeIncluded(await this.#tree.read(entry)));
      }
    }
  }

  async #readProjects(composeFiles: readonly TreeEntry[], sopsFiles: readonly TreeEntry[]) {
    if (composeFiles.length === 0) return { projects: [], faults: [] };
    const { readProjects } = await import("./commit-projects.ts");
    return readProjects(this.#tree, this.#spec, { composeFiles, sopsFiles }, this.#ports);
  }

  #around(file: string, missing: Set<TreeEntry>): FileEnvironment {
    const typeOf = (written: string): string => {
      const found = this.#tree.find(written, file);
      if ("type" in found) return found.type;
      // A link counts as a file, which is then refused. It must not be taken for the name of an artifact.
      return found.cause.includes("symbolic link") ? "file" : "";
    };
    return {
      ...noEnvironment,
      isFile: (written) => typeOf(written) === "file",
      isFolder: (written) => typeOf(written) === "folder",
      readText: (written) => {
        const found = this.#tree.find(written, file);
        if ("cause" in found) return found;
        if (found.type === "folder") return { cause: "it is a folder" };
        if (found.bytes > specBytesMax) return { cause: "it is too large for a spec" };
        if (!this.#included.has(found.path)) missing.add(found);
        return this.#included.get(found.path) ?? "";
      },
    };
  }

  /** Whatever cannot be read is a fault: skipping it would prune its objects. `skipped`: the paths of all files that are not read. */
  async #listFiles() {
    const listed = this.#spec.paths.map((path) => ({ path, found: this.#listAt(path) }));
    const all = new Map(listed.flatMap(({ found }) => found.map((entry) => [entry.path, entry] as const)));
    const foreign = await this.#findForeign([...all.values()].filter(isRead));
    // Only a path that ends with the file's whole name counts.
    const composeFiles = new Set(
      listed.flatMap(({ path, found }) =>
        found.filter((entry) => isComposeFile(path) && posix.basename(path) === posix.basename(entry.path)),
      ),
    );
    const isOwn = (entry: TreeEntry): boolean => composeFiles.has(entry) || (isRead(entry) && !foreign.has(entry.path));
    const empty = listed.find(({ found }) => !found.some(isOwn));
    if (empty !== undefined) throw emptyPathFault(empty.path, empty.found);
    const entries = [...all.values()].filter(isOwn).map(({ path }) => this.#require(path));
    requireFew(entries, bytesMax);
    const skipped = [...all.values()].filter((entry) => !isOwn(entry)).map(({ path }) => path);
    return { entries, foreign: [...foreign.values()], skipped };
  }

  #listAt(path: string): readonly TreeEntry[] {
    return this.#expand(path).flatMap((entry) =>
      entry.type === "folder" ? this.#tree.childrenOf(entry).filter((each) => each.type !== "folder" && !isHidden(each)) : entry,
    );
  }

  /** By their paths. A file that a path of the source names without `*` is never among them. */
  async #findForeign(entries: readonly TreeEntry[]): Promise<ReadonlyMap<string, ForeignFile>> {
    const foreign = new Map<string, ForeignFile>();
    const candidates = entries.filter((entry) => !isSops(entry) && !this.#spec.paths.includes(entry.path));
    const isUnread = ({ path, bytes }: TreeEntry): boolean => isForeignBySize(path, bytes);
    for (const { path } of candidates.filter(isUnread)) foreign.set(path, { file: path, text: "" });
    const examined = candidates.filter((entry) => entry.type === "file" && !isUnread(entry));
    requireFew(examined, examinedBytesMax);
    for (const entry of examined) {
      const decoded = decodeClearText(await this.#tree.read(entry));
      const candidate = "text" in decoded && { file: entry.path, text: decoded.text };
      if (candidate && isForeign(candidate)) foreign.set(entry.path, candidate);
    }
    return foreign;
  }

  #expand(path: string): readonly TreeEntry[] {
    const parts = path.split("/").filter((part) => part !== ".");
    return parts.reduce(
      (folders, part, at) =>
        folders
          .flatMap(this.#tree.childrenOf)
          .filter((entry) => {
            const name = posix.basename(entry.path);
            return name === part || (part.includes("*") && !isHidden(entry) && matchesList(name, part));
          })
          .filter(({ type }) => type !== "file" || at === parts.length - 1)
          .map((entry) => this.#require(entry.path)),
      [this.#require(".")],
    );
  }

  #require(path: string): TreeEntry {
    const found = this.#tree.find(`./${path}`);
    if ("cause" in found)
      throw new InputFault(`cannot read ${path}: ${found.cause}`, "commit the files themselves, or narrow --path");
    return found;
  }
}

function emptyPathFault(path: string, found: readonly TreeEntry[]): InputFault {
  if (isComposeFile(path) && found.length === 0)
    return new InputFault(`the commit has no file ${path}`, "commit it, or correct --path");
  const compose = composeNames.find((name) => found.some((entry) => posix.basename(entry.path) === name));
  const folder = isComposeFile(path) ? posix.dirname(path) : path;
  return new InputFault(
    `the commit has no .toml, .json or .sops.yaml file ${found.some(isRead) ? "of Aether's " : ""}at ${path}`,
    compose === undefined
      ? "folders inside it are not searched; name them with --path, such as --path 'apps/*'"
      : `a Compose file is read only if it is named: aether git set NAME --path ${shellWord(posix.join(folder, compose))}`,
  );
}

function requireFew(entries: readonly TreeEntry[], bytesAllowed: number): void {
  if (entries.length <= filesMax && entries.reduce((sum, { bytes }) => sum + bytes, 0) <= bytesAllowed) return;
  throw new InputFault(
    `a source reads at most ${filesMax} files, of ${bytesMax / 2 ** 20} MiB in all`,
    "split them among several sources, or name fewer with --path",
  );
}

/** A file without any key that tells its kind may be another tool's after all. */
const withPathHint = (fault: PlacedFault, documents: readonly TextDocument[]): PlacedFault =>
  documents.some(({ file, tree }) => file === fault.file && kindsOfTree(tree).length === 0)
    ? { ...fault, hint: `${fault.hint}; if this is another tool's file, name Aether's files with --path` }
    : fault;

export function readDocument(file: string, bytes: Uint8Array): TextDocument | PlacedFault {
  const decoded = decodeClearText(bytes);
  if ("fault" in decoded) return { file, line: 1, column: 1, message: decoded.fault.message, hint: decoded.fault.remedy };
  const document = parseDocument(file, decoded.text);
  return "message" in document ? document : { ...document, text: decoded.text };
}
