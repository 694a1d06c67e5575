/** From the files of a commit to objects, as `aether apply` reads a folder. */
import { posix } from "node:path";
import { decodeToml } from "@aether/core/internal/config/toml/text";
import { matchesList } from "@aether/core/internal/identity/signature/trust";
import { parseDocument, type PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import { kindOf, readFiles, type FileObject, type ReadFiles, type TextDocument } from "@aether/core/internal/sources/file/read";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { specBytesMax } from "@aether/core/internal/workloads/spec/spec";
import { InputFault } from "../../base/process/input-fault.ts";
import { isSopsFile, noEnvironment } from "./commit-rules.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";

export interface CommitFiles {
  readonly objects: readonly FileObject[];
  readonly sopsFiles: readonly TreeEntry[];
  readonly faults: readonly PlacedFault[];
  readonly notes: readonly string[];
}

const filesMax = 2_500;
const bytesMax = 2 * 2 ** 20;
const includedBytesMax = 8 * 2 ** 20;
const isSops = ({ path }: TreeEntry): boolean => isSopsFile(path);
const isRead = (entry: TreeEntry): boolean => /\.(?:toml|json)$/i.test(entry.path) || isSops(entry);
/** Other usual names of SOPS files, such as secrets.enc.yaml and app.sops.env. */
const looksEncrypted = ({ path }: TreeEntry): boolean => /\.(?:enc|sops)\.\w+$/i.test(path);
const isHidden = ({ path }: TreeEntry): boolean => posix.basename(path).startsWith(".");

export class FileReader {
  readonly #tree: CommitTree;
  readonly #spec: SourceSpec;
  /** The files that others include, by their paths. */
  readonly #included = new Map<string, ReturnType<FileEnvironment["readText"]>>();
  #includedBytes = 0;

  constructor(tree: CommitTree, spec: SourceSpec) {
    this.#tree = tree;
    this.#spec = spec;
  }

  /** Throws an InputFault for what concerns the whole. It reads one file at a time, so the leader goes on answering. */
  async readAll(): Promise<CommitFiles> {
    const { entries, skipped } = this.#listFiles();
    const parts: ReadFiles[] = [];
    const fleet: TextDocument[] = [];
    const faults: PlacedFault[] = [];
    const notes: string[] = [];
    for (const entry of entries.filter((each) => !isSops(each))) {
      const document = readDocument(entry.path, await this.#tree.read(entry));
      if ("message" in document) faults.push(document);
      // Applying it hands out secrets and restarts members. An export has one, so it is no fault.
      else if (kindOf(document) === "cluster file") notes.push(`${entry.path} is left out; for it: aether cluster apply FILE`);
      else if (kindOf(document) === "fleet file") fleet.push(document);
      else parts.push(await this.read([document]));
    }
    parts.push(await this.read(fleet));
    return {
      objects: parts.flatMap((part) => part.objects),
      sopsFiles: entries.filter(isSops),
      faults: [...faults, ...parts.flatMap((part) => part.faults)],
      notes: [...notes, ...skipped.filter(looksEncrypted).map(noteUndecrypted), ...parts.flatMap((part) => part.warnings)],
    };
  }

  /** `readFiles` cannot wait, so it runs again once the files that it has asked for are read. */
  async read(documents: readonly TextDocument[]): Promise<ReadFiles> {
    for (;;) {
      const missing = new Set<TreeEntry>();
      const read = readFiles(documents, { around: (file) => this.#around(file, missing), stage: this.#spec.stage });
      if (missing.size === 0) return read;
      for (const entry of missing) {
        if ((this.#includedBytes += entry.bytes) > includedBytesMax)
          throw new InputFault(`the included files take more than ${includedBytesMax / 2 ** 20} MiB`, "make them artifacts");
        this.#included.set(entry.path, decodeIncluded(await this.#tree.read(entry)));
      }
    }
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

  /** Whatever cannot be read is a fault: skipping it would prune its objects. */
  #listFiles(): { readonly entries: readonly TreeEntry[]; readonly skipped: readonly TreeEntry[] } {
    const files = new Map<string, TreeEntry>();
    const skipped = new Set<TreeEntry>();
    for (const path of this.#spec.paths) {
      const found = this.#expand(path).flatMap((entry) =>
        entry.type === "folder"
          ? this.#tree.childrenOf(entry).filter((each) => each.type !== "folder" && !isHidden(each))
          : entry,
      );
      if (!found.some(isRead))
        throw new InputFault(
          `the commit has no .toml, .json or .sops.yaml file at ${path}`,
          "folders inside it are not searched; name them with --path, such as --path 'apps/*'",
        );
      for (const { path: file } of found.filter(isRead)) files.set(file, this.#require(file));
      for (const entry of found.filter((each) => !isRead(each))) skipped.add(entry);
    }
    if (files.size > filesMax || [...files.values()].reduce((sum, { bytes }) => sum + bytes, 0) > bytesMax)
      throw new InputFault(
        `a source reads at most ${filesMax} files, of ${bytesMax / 2 ** 20} MiB in all`,
        "split them among several sources",
      );
    return { entries: [...files.values()], skipped: [...skipped] };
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

const noteUndecrypted = ({ path }: TreeEntry): string =>
  `${path} sets no secrets: only *.sops.yaml and *.sops.json are decrypted`;

export function readDocument(file: string, bytes: Uint8Array): TextDocument | PlacedFault {
  const decoded = decodeToml(bytes);
  if ("fault" in decoded) return { file, line: 1, column: 1, message: decoded.fault.message, hint: decoded.fault.remedy };
  const document = parseDocument(file, decoded.text);
  return "message" in document ? document : { ...document, text: decoded.text };
}
