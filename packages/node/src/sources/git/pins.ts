/** Pins what the files of a commit name: paths by their content, and tags and names by what they stand for when the commit is first read. */
import { rm, stat } from "node:fs/promises";
import { basename, join, posix } from "node:path";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { World } from "@aether/core/internal/kernel/world";
import { isFlakeLocked, lockedFlakeHint } from "@aether/core/internal/metal/objects/flake";
import type { FileObject } from "@aether/core/internal/sources/file/read";
import { pinsMax, type Pin } from "@aether/core/internal/sources/git-source/events";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { findArtifacts } from "@aether/core/internal/workloads/artifact/find";
import type { ParsedWorkload, Source } from "@aether/core/internal/workloads/file/parse";
import { toSpec, type Pinned } from "@aether/core/internal/workloads/file/to-spec";
import { findCommandFault } from "@aether/core/internal/workloads/spec/archives";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { digestOfFile } from "../../agent/workloads/artifacts/folder.ts";
import { InputFault } from "../../base/process/input-fault.ts";
import { packFolder } from "../../workloads/artifacts/pack-folder.ts";
import { orKnownImage, pinObject, readClusterFacts } from "../pin-object.ts";
import type { ProjectPorts } from "./commit-projects.ts";
import { buildFault } from "./commit-rules.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";

type Artifact = { readonly digest: string; readonly name: string };

export interface PinnerParts {
  readonly world: World;
  readonly actor: Identity;
  /** From an earlier reading of this commit. */
  readonly known: readonly Pin[];
  /** Gives "host/repository@sha256:…". Throws an InputFault. */
  readonly resolveImage: (name: string) => Promise<string>;
  /** For such a reference. Throws an InputFault. */
  readonly readImageSettings: (reference: string) => Promise<ImageSettings>;
  /** Those of earlier commits, by the reference or the archive's digest. Docker Hub counts each reading as a pull. It is kept up to date. */
  readonly imageSettings: Map<string, ImageSettings>;
  /** What files and folders of earlier commits gave, by git's id and their name. It is kept up to date. */
  readonly digests: Map<string, Artifact>;
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** The most that one commit may have the leader write and hash. */
const artifactBytesMax = 2 * 2 ** 30;

export class Pinner {
  readonly pins: Pin[];
  /** The commit's own files and folders that objects name, by their digests. */
  readonly files = new Map<string, TreeEntry>();
  readonly #tree: CommitTree;
  readonly #parts: PinnerParts;
  #bytes = 0;

  constructor(tree: CommitTree, parts: PinnerParts) {
    this.pins = [...parts.known];
    this.#parts = parts;
    this.#tree = tree;
  }

  /** Throws an InputFault. */
  async pin(object: FileObject): Promise<DeclaredObject> {
    const { file } = object.document;
    const { kind, name, spec } = await pinObject(
      object,
      (workload) => this.#pinWorkload(workload, file),
      async ({ policy, model }) => (model === undefined ? policy : { ...policy, model: await this.#pinArtifact(model, file) }),
      (workload) => readClusterFacts(this.#parts.world, this.#parts.actor, workload),
    );
    const flake = kind === "host-deployment" ? (spec as { system: { flake?: string } }).system.flake : undefined;
    if (flake !== undefined && !isFlakeLocked(flake)) throw new InputFault(`the flake of ${name} is not locked`, lockedFlakeHint);
    return { kind, name, spec };
  }

  /** A Compose project follows the settings of the very images that are pinned here. */
  get projectPorts(): ProjectPorts {
    const { world, signal } = this.#parts;
    return { world, signal, describeImage: (source, file) => this.#describeImage(source, file) };
  }

  async #describeImage(source: Source, file: string): Promise<ImageSettings | undefined> {
    const { imageSettings, readImageSettings, scratch } = this.#parts;
    const pin = await this.#pinSource(source, file);
    if (pin === undefined || source.from === "artifact") return undefined;
    const key = "reference" in pin ? pin.reference : pin.digest;
    const archive = this.files.get(key);
    const read = () =>
      archive === undefined ? readImageSettings(key) : withArtifactFile(this.#tree, archive, scratch, readArchive);
    const settings = imageSettings.get(key) ?? (await read());
    if (imageSettings.size > pinsMax) imageSettings.clear();
    imageSettings.set(key, settings);
    return settings;
  }

  async #pinWorkload(workload: ParsedWorkload, file: string): Promise<WorkloadSpec> {
    const tenant = tenantOf(this.#parts.actor);
    const pinned = {} as Pinned;
    for (const source of workload.sources) {
      const known = source.from === "artifact" ? workload.knownImages?.[source.key] : undefined;
      Object.assign(pinned, { [source.key]: await orKnownImage(this.#pinSource(source, file), known) });
    }
    const spec = { ...(tenant !== undefined && { tenant }), ...toSpec(workload.file, pinned) };
    const fault = findCommandFault(spec.template, workload.file.unpack);
    if (fault !== undefined) throw new InputFault(fault.message, fault.hint);
    return spec;
  }

  async #pinSource(source: Source, file: string): Promise<Pinned["image"]> {
    const { from, text: image } = source;
    // A build runs the commit's own programs, which a member must not.
    if (from === "build") throw new InputFault(buildFault.message, buildFault.hint);
    if (from !== "registry") return this.#pinArtifact(source, file);
    const known = this.pins.find((pin) => "image" in pin && pin.image === image);
    if (known !== undefined && "reference" in known) return { reference: known.reference };
    const reference = await this.#parts.resolveImage(image);
    if (!image.includes("@")) this.#remember({ image, reference });
    return { reference };
  }

  async #pinArtifact({ from, text }: Omit<Source, "key">, file: string): Promise<Artifact> {
    if (from === "file") return this.#pinFile(text, file);
    const known = this.pins.find((pin) => "artifact" in pin && pin.artifact === text);
    if (known !== undefined && "digest" in known) return { digest: known.digest, name: known.name };
    const found = findArtifacts(this.#parts.world, text, this.#parts.actor);
    if ("rejected" in found)
      throw new InputFault(found.message, "the commit has no file of that name either; see: aether artifact list");
    const artifact = { digest: found[0].digest, name: found[0].tag.file };
    this.#remember({ artifact: text, ...artifact });
    return artifact;
  }

  #remember(pin: Pin): void {
    if (this.pins.push(pin) > pinsMax)
      throw new InputFault(`a commit names at most ${pinsMax} tags and artifacts`, "name images by their digests");
  }

  async #pinFile(written: string, file: string): Promise<Artifact> {
    const { digests, scratch, signal } = this.#parts;
    const entry = this.#tree.find(written, file);
    if ("cause" in entry)
      throw new InputFault(`cannot read ${written}: ${entry.cause}`, "commit it, or upload it and name the artifact");
    if (entry.type === "file" && entry.bytes === 0) throw new InputFault(`${written} is empty`, "check the step that made it");
    const key = `${entry.id} ${posix.basename(entry.path)}`;
    const measure = async (path: string): Promise<Artifact> => {
      if ((this.#bytes += (await stat(path)).size) > artifactBytesMax)
        throw new InputFault("the commit's artifacts take more than 2 GiB", "upload some, and name them as artifacts");
      return { digest: await digestOfFile(path, signal), name: basename(path) };
    };
    const artifact = digests.get(key) ?? (await withArtifactFile(this.#tree, entry, scratch, measure));
    if (digests.size > 10_000) digests.clear();
    digests.set(key, artifact);
    this.files.set(artifact.digest, entry);
    return artifact;
  }
}

async function readArchive(path: string): Promise<ImageSettings> {
  const { readArchivedSettings } = await import("../../agent/workloads/archive/image.ts");
  return readArchivedSettings(path).catch((error: unknown) => {
    throw new InputFault(
      `cannot read the image ${basename(path)}: ${errorText(error)}`,
      "make it with docker save or podman save",
    );
  });
}

/** `use` gets the file, or the folder packed to the same bytes as by `aether apply`. The top of the repository is called "repository". */
export async function withArtifactFile<T>(
  tree: CommitTree,
  entry: TreeEntry,
  scratch: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const name = posix.basename(entry.path);
  const path = join(scratch, "files", /^\.{0,2}$/.test(name) ? "repository" : name);
  await rm(scratch, { recursive: true, force: true });
  try {
    await tree.export(entry, path);
    const options = { explain: errorText, shown: entry.path || ".", within: scratch };
    return await (entry.type === "folder" ? packFolder(path, use, options) : use(path));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
