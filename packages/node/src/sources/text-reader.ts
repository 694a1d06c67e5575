/**
 * Reads the text of one file, which a client has sent, into objects in their stored form. It has two steps:
 * 1. Parse. Reading blocks the event loop, so a file that would be too much work is refused before its keys are read.
 * 2. Pin: replace paths, artifact names and image tags by digests. This step runs only if the first has left no fault and no need.
 *    A source that cannot be pinned becomes a fault at its line, and the other sources are still pinned.
 *
 * Paths are looked up in the request's `beside`, and variables in its `env`: never on the member. Each question about a path that `beside`
 * leaves open is recorded as a need. With `check`, no registry is asked, and of an artifact's path only the type is needed.
 */
import type { Path } from "@aether/core/internal/config/toml/positions";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import { kindOf, placeAt, readFiles, type FileObject, type TextDocument } from "@aether/core/internal/sources/file/read";
import type { Beside, FilePlan, FileRequest } from "@aether/core/internal/sources/file/routes";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { findArtifacts } from "@aether/core/internal/workloads/artifact/find";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import type { ParsedWorkload, Source } from "@aether/core/internal/workloads/file/parse";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { toSpec, type Pinned } from "@aether/core/internal/workloads/file/to-spec";
import { loginPath } from "@aether/core/internal/workloads/secret/registry-login";
import { findCommandFault } from "@aether/core/internal/workloads/spec/archives";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { InputFault } from "../base/process/input-fault.ts";
import { tenantRefusal, scopeRefusal } from "../workloads/registry/handlers.ts";
import { isLocalHost } from "../workloads/registry/local-host.ts";
import { parseImageName } from "../workloads/registry/reference.ts";
import { readLogin, resolveImage } from "../workloads/registry/resolve.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { countFileValues, countIncludedValues, valuesMax } from "./file-values.ts";
import { readDocument } from "./git/commit-files.ts";
import { orKnownImage, pinObject, readClusterFacts } from "./pin-object.ts";
import type { PlanParts } from "./plan-handlers.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

export type TextReaderParts = Pick<PlanParts, "store"> & { readonly secrets: Pick<MemberSecrets, "forAgent"> };

type Need = FilePlan["needs"][number];

export interface TextReading {
  readonly needs: readonly Need[];
  readonly faults: readonly PlacedFault[];
  readonly notes: readonly string[];
  /** The objects as they stand in the text, with their positions. */
  readonly fileObjects: readonly FileObject[];
  /** The same objects, pinned. They are valid only without needs and faults. */
  readonly objects: readonly DeclaredObject[];
  /** The pinned workloads, services and jobs of these objects. */
  readonly specs: readonly WorkloadSpec[];
}

type Parsed = Pick<TextReading, "fileObjects" | "notes">;
type Pin = Pinned["image"];
type ArtifactPin = NonNullable<Beside["artifact"]>;

/** The time for all of a file's questions to registries together. */
const registriesDeadlineMs = 20_000;
/** The limit of all text that reading may make. A short file can name a long variable or an included file thousands of times. */
const expandedCharsMax = 16 * 2 ** 20;
/** So many services and jobs may each get the variables of a blueprint. */
const blueprintPartsMax = 64;
const includesTooLarge = { cause: "the included files are too large in all" };
/** Takes the place of a digest that is not known, so that reading can go on and find further faults and needs. */
const placeholderPin: ArtifactPin = { digest: `sha256:${"0".repeat(64)}`, name: "file" };

/** A reader serves one request. */
export class TextReader {
  readonly #parts: TextReaderParts;
  readonly #request: FileRequest;
  readonly #caller: Identity;
  readonly #needs = new Map<string, Need>();
  readonly #faults: PlacedFault[] = [];
  readonly #specs: WorkloadSpec[] = [];
  /** Each image name is resolved once, so that a tag stands for one image in the whole file. */
  readonly #resolvedImages = new Map<string, string>();
  /** These two counts are of the file and all that it includes. */
  #expandedChars = 0;
  #values = 0;
  readonly #registriesDeadline = AbortSignal.timeout(registriesDeadlineMs);

  constructor(parts: TextReaderParts, request: FileRequest, caller: Identity) {
    this.#parts = parts;
    this.#request = request;
    this.#caller = caller;
  }

  async read(): Promise<TextReading> {
    const { fileObjects, notes } = this.#parse();
    const objects: DeclaredObject[] = [];
    if (this.#faults.length === 0 && this.#needs.size === 0) {
      for (const fileObject of fileObjects) objects.push(await this.#pinObject(fileObject));
    }
    return { needs: [...this.#needs.values()], faults: this.#faults, notes, fileObjects, objects, specs: this.#specs };
  }

  #parse(): Parsed {
    const { name: file, text, stage } = this.#request;
    const document = readDocument(file, Buffer.from(text));
    if ("message" in document) return this.#refuseFile(document);
    const refusal = this.#admitFile(document);
    if (refusal !== null) return this.#refuseFile({ file, line: 1, column: 1, ...refusal });

    const { objects, faults, warnings } = readFiles([document], { around: () => this.#clientEnvironment(), stage });
    this.#faults.push(...faults);
    return { fileObjects: objects, notes: warnings };
  }

  #refuseFile(fault: PlacedFault): Parsed {
    this.#faults.push(fault);
    return { fileObjects: [], notes: [] };
  }

  /** Counts the file against the limits. Gives the reason why its keys are not read, or null. */
  #admitFile(document: TextDocument): { readonly message: string; readonly hint: string } | null {
    const { text, stage } = this.#request;
    this.#countExpandedChars(text, blueprintPartsMax);
    if (this.#expandedChars > expandedCharsMax)
      return { message: "the file uses long variables too often", hint: "write their values" };
    this.#values += countFileValues(document.tree, stage);
    if (this.#values > valuesMax) {
      const message = `the file has more than ${valuesMax} values; shared variables count for each service and job`;
      return { message, hint: "apply it in a terminal: aether apply FILE" };
    }
    if (kindOf(document) === "cluster file")
      return { message: "this is a cluster's own file", hint: "aether cluster apply FILE" };
    return null;
  }

  /** Adds the text's length, and for each `${env:NAME}` in it the length of that variable, as often as the text may be copied. */
  #countExpandedChars(text: string, copies: number): void {
    const { env = {} } = this.#request;
    this.#expandedChars += text.length;
    for (const [, name = ""] of text.matchAll(/\$\{env:(\w+)/g)) {
      if (Object.hasOwn(env, name)) this.#expandedChars += copies * (env[name]?.length ?? 0);
    }
  }

  #clientEnvironment(): FileEnvironment {
    return {
      env: { ...this.#request.env },
      isFile: (path) => this.#askClient(path, "type")?.type === "file",
      isFolder: (path) => this.#askClient(path, "type")?.type === "folder",
      readText: (path) => this.#readIncluded(path),
    };
  }

  /** The text of an included file, or the cause of the fault that the parser then reports. A file counts each time that it is included. */
  #readIncluded(path: string): ReturnType<FileEnvironment["readText"]> {
    const { type, content = null } = this.#askClient(path, "content") ?? {};
    if (type === "folder") return { cause: "it is a folder" };
    if (type !== "file") return { cause: "there is no such file" };
    // A client sends null for the content of a large file.
    if (content === null) return { cause: "it is too large for a spec" };
    // Once a limit is passed, no further file is even decoded.
    if (this.#expandedChars > expandedCharsMax || this.#values > valuesMax) return includesTooLarge;

    const text = decodeIncluded(Buffer.from(content, "base64"));
    if (typeof text !== "string") return text;
    this.#countExpandedChars(text, 1);
    if (this.#expandedChars > expandedCharsMax) return includesTooLarge;
    this.#values += countIncludedValues(text);
    return this.#values > valuesMax ? includesTooLarge : text;
  }

  /** Gives what the client has said of the path so far, and records a need if that leaves `what` open. */
  #askClient(path: string, what: Need["what"]): Beside | undefined {
    const { beside } = this.#request;
    // A client that sends no `beside` has no files. Every path is missing then, and nothing is needed.
    if (beside === undefined) return undefined;
    const described = Object.hasOwn(beside, path) ? beside[path] : undefined;
    // The type "none" says that the path does not exist, which answers every question.
    const isAnswered = described !== undefined && (described[what] !== undefined || described.type === "none");
    if (!isAnswered) this.#needs.set(`${what} ${path}`, { path, what });
    return described;
  }

  #pinObject(fileObject: FileObject): Promise<DeclaredObject> {
    return pinObject(
      fileObject,
      (workload, index) => this.#pinWorkload(fileObject, workload, index),
      async ({ policy, model }) => {
        if (model === undefined) return policy;
        return { ...policy, model: (await this.#pinOrRecordFault(fileObject, [], model)) as ArtifactPin };
      },
      (workload) => readClusterFacts(worldFor(this.#parts.store.world, this.#caller), this.#caller, workload),
    );
  }

  async #pinWorkload(fileObject: FileObject, workload: ParsedWorkload, index: number): Promise<WorkloadSpec> {
    const table = findWorkloadTable(fileObject, index);
    const pinned: Pinned = {};
    for (const source of workload.sources) {
      const pin = await this.#pinOrRecordFault(
        fileObject,
        [...table, ...parseKeyPath(source.key)],
        source,
        workload.knownImages?.[source.key],
      );
      Object.assign(pinned, { [source.key]: pin });
    }
    // The caller's tenant is only the default. If the file names another, the plan refuses the object.
    const callerTenant = tenantOf(this.#caller);
    const spec = { ...(callerTenant !== undefined && { tenant: callerTenant }), ...toSpec(workload.file, pinned) };
    // Only the pinned artifact's name shows that it is an archive, which needs a command.
    const fault = findCommandFault(spec.template, workload.file.unpack);
    if (fault !== undefined) this.#faults.push(placeAt(fileObject, { ...fault, path: [...table, "artifact"] }));
    this.#specs.push(spec);
    return spec;
  }

  /** An InputFault becomes a fault at the key `path`. Any other error fails the request. */
  async #pinOrRecordFault(fileObject: FileObject, path: Path, source: Omit<Source, "key">, known?: Pin): Promise<Pin> {
    try {
      return await orKnownImage(this.#pinSource(fileObject, source), known);
    } catch (error) {
      if (!(error instanceof InputFault)) throw error;
      this.#faults.push(placeAt(fileObject, { message: error.message, hint: error.hint, path }));
      return placeholderPin;
    }
  }

  async #pinSource({ document }: FileObject, { from, text }: Omit<Source, "key">): Promise<Pin> {
    // A build runs the file's own programs, which a member must not.
    if (from === "build")
      throw new InputFault("a member runs no [build]", "build and push the image, and name it with image = …");
    if (from === "file") return this.#pinClientFile(text);
    if (from === "artifact") return this.#pinStoredArtifact(text);
    // A tenant's people use their own tenant's registry logins, whatever the file says. An operator uses those of the file's tenant.
    const tenant = tenantOf(this.#caller) ?? document.tree["tenant"];
    return this.#pinImage(text, typeof tenant === "string" ? tenant : undefined);
  }

  #pinClientFile(path: string): ArtifactPin {
    const what = this.#request.check === true ? "type" : "artifact";
    const { type = "none", artifact = placeholderPin } = this.#askClient(path, what) ?? {};
    // While anything is needed, the client may yet describe this path.
    if (type === "none" && this.#needs.size === 0) throw new InputFault(`there is no file ${path}`, "name an artifact");
    return artifact;
  }

  #pinStoredArtifact(name: string): ArtifactPin {
    const found = findArtifacts(worldFor(this.#parts.store.world, this.#caller), name, this.#caller);
    if ("rejected" in found)
      throw new InputFault(found.message, `upload it first; an image of Docker Hub is written docker.io/library/${name}`);
    const [{ digest, tag }] = found;
    return { digest, name: tag.file };
  }

  /** A tag makes the member connect to the host that the file names, so two checks guard it. An image with a digest is exempt from both. */
  async #pinImage(image: string, tenant: string | undefined): Promise<Pin> {
    const { host, digest } = parseImageName(image);
    const isTag = digest === undefined;
    // A tenant's people may name the well-known public registries, and those for which an operator has stored a login, but no loopback address.
    // This check needs no connection, so it also runs with `check`.
    const { world } = this.#parts.store;
    const refusal = isTag ? (tenantRefusal(world, this.#caller, host) ?? scopeRefusal(world, this.#caller, image, tenant)) : null;
    if (refusal !== null) throw new InputFault(refusal.message, "name the image by its digest");
    if (this.#request.check === true) return { reference: image };

    // Services on loopback and link-local addresses trust whatever runs on the member's machine. A stored login declares one to be a registry.
    const login = loginPath(host, tenant);
    if (isTag && isLocalHost(host) && (await readLogin(this.#parts.secrets, login)) === null)
      throw new InputFault(
        `a member asks its own machine or a link-local address, such as ${host}, only with a stored login`,
        `name the image by its digest, or: aether secret set ${login} -`,
      );
    const reference =
      this.#resolvedImages.get(image) ?? (await resolveImage(this.#parts.secrets, image, tenant, this.#registriesDeadline));
    this.#resolvedImages.set(image, reference);
    return { reference };
  }
}

/** The table that declares the object's workload number `index`. A blueprint's workloads are its services, and then its jobs. */
function findWorkloadTable({ kind, document }: FileObject, index: number): Path {
  if (kind === "workload") return [];
  // The original form of a blueprint calls its services `slices`.
  const key = "slices" in document.tree ? "slices" : "services";
  const services = document.tree[key];
  const serviceCount = Array.isArray(services) ? services.length : 1;
  return index < serviceCount ? [key, index] : ["jobs", index - serviceCount];
}

/** Turns "volumes.0.image" into ["volumes", 0, "image"]. */
function parseKeyPath(key: string): Path {
  return key.split(".").map((part) => (/^\d/.test(part) ? Number(part) : part));
}
