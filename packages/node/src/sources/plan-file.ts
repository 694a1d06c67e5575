/** From the text of one file to its plan, by the steps of `aether apply`. What lies beside the file is with the client. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { World } from "@aether/core/internal/kernel/world";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import type { Change } from "@aether/core/internal/sources/apply/shapes";
import { kindOf, placeAt, readFiles, type FileObject } from "@aether/core/internal/sources/file/read";
import type { Beside, FilePlan, FileRequest } from "@aether/core/internal/sources/file/routes";
import { changedKeys } from "@aether/core/internal/sources/file/write";
import { findSourceOf } from "@aether/core/internal/sources/git-source/state";
import { idOf, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import { findOwnership } from "@aether/core/internal/sources/ownership/decide";
import { findArtifacts } from "@aether/core/internal/workloads/artifact/find";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import type { ParsedWorkload, Source } from "@aether/core/internal/workloads/file/parse";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { toSpec, type Pinned } from "@aether/core/internal/workloads/file/to-spec";
import { hasScratchRoot } from "@aether/core/internal/workloads/scheduler/migratable";
import { loginPath } from "@aether/core/internal/workloads/secret/registry-login";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { findCommandFault } from "@aether/core/internal/workloads/spec/archives";
import { inTenant, secretPathsOf } from "@aether/core/internal/workloads/spec/secrets";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { readTurns } from "@aether/store/internal/turns";
import { InputFault } from "../base/process/input-fault.ts";
import { readPoint } from "../cluster/gateway/operations.ts";
import { tenantRefusal } from "../workloads/registry/handlers.ts";
import { isLocalHost } from "../workloads/registry/local-host.ts";
import { parseImageName } from "../workloads/registry/reference.ts";
import { readLogin, resolveImage } from "../workloads/registry/resolve.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { countFileValues, countIncludedValues, valuesMax } from "./file-values.ts";
import { readDocument } from "./git/commit-files.ts";
import { pinObject } from "./pin-object.ts";
import { makePlan, type PlanParts } from "./plan-handlers.ts";

export type FilePlanParts = PlanParts & { readonly secrets: Pick<MemberSecrets, "forAgent"> };

type Need = FilePlan["needs"][number];

const resolveMs = 20_000;
/** Of all text that reading may make. A short file can name a long variable or an included file thousands of times. */
const expandedCharsMax = 16 * 2 ** 20;
/** So many services and jobs may each get the variables of a blueprint. */
const partsMax = 64;
const tooLarge = { cause: "the included files are too large in all" };
const standIn = { digest: `sha256:${"0".repeat(64)}`, name: "file" };

export async function planFile(d: FilePlanParts, request: FileRequest, caller: Identity): Promise<FilePlan | Rejection> {
  const at = await readPoint(d, request.check === true ? "stale" : "linearizable");
  if (typeof at !== "number") return at;
  // One file in each turn of the event loop, so that heartbeats pass between the files of many requests.
  await readTurns.next();
  const read = await new TextReader(d, request, caller).read();
  const { needs, notes, objects, places, specs } = read;
  if (needs.length > 0 || read.faults.length > 0 || request.check === true)
    return { needs, faults: needs.length > 0 ? [] : read.faults.map(withoutFile), notes, plan: null };
  const uploads = Object.values(request.beside ?? {}).flatMap(({ artifact }) => artifact?.digest ?? []);
  const plan = await makePlan(d, { objects, uploads, replace: request.replace === true }, caller);
  if ("rejected" in plan) return plan;
  const { world } = d.store;
  const faults = plan.faults.map(({ object, path, message, hint }) => {
    const place = places.find((each) => idOf(each) === object);
    return place === undefined ? { line: 1, column: 1, message, hint } : withoutFile(placeAt(place, { path, message, hint }));
  });
  const sources = plan.changes.flatMap(
    (change) => findSourceOf(world, findOwnership(world, change, change.after)?.owner ?? "")?.id ?? [],
  );
  const changes = plan.changes.map((change) => {
    const { kind, name, action, deployments = [] } = change;
    return { kind, name, action, deployments, keys: changedKeys(change) };
  });
  const warnings = [...plan.warnings, ...plan.changes.flatMap(warnOfRootDisk)];
  return {
    needs,
    faults,
    // A refused plan may name another tenant, whose secrets are not the caller's to know of.
    notes: [...notes, ...plan.notes, ...(faults.length > 0 ? [] : noteMissingSecrets(world, specs, caller))],
    plan: {
      objects,
      revision: plan.revision,
      changes,
      warnings,
      fit: plan.fit,
      sources: [...new Set(sources)],
      ...(plan.stakes && { stakes: plan.stakes }),
    },
  };
}

const withoutFile = ({ line, column, message, hint }: PlacedFault) => ({ line, column, message, hint });

function warnOfRootDisk({ kind, name, before, after }: Change): readonly string[] {
  if (kind !== "workload" || before === null || after === null) return [];
  const was = (before as WorkloadSpec).template;
  const will = (after as WorkloadSpec).template;
  const isLost = was.kind === "vm" && hasScratchRoot(was);
  return isLost && !isSameJson(was, will)
    ? [`${name} starts again from its ${was.image === undefined ? "CD" : "image"}: its root disk is no volume, and is lost`]
    : [];
}

function noteMissingSecrets(world: World, specs: readonly WorkloadSpec[], caller: Identity): readonly string[] {
  const paths = new Set(specs.flatMap(({ template, tenant }) => [...secretPathsOf(template, tenant)]));
  return [...paths]
    .filter((path) => world.get(secrets, path)?.row.changes[0]?.action !== "set")
    .map((path) => path.slice(inTenant("", tenantOf(caller)).length))
    .map((name) => `the cluster has no secret ${name}; unless a secret store or a node's file has it, set it first`);
}

/** Reads the text into pinned objects, and records what it would have had to know of the client's files. */
class TextReader {
  readonly #parts: FilePlanParts;
  readonly #request: FileRequest;
  readonly #caller: Identity;
  readonly #needs = new Map<string, Need>();
  readonly #faults: PlacedFault[] = [];
  readonly #specs: WorkloadSpec[] = [];
  /** So that a tag stands for one image in the whole file. */
  readonly #images = new Map<string, string>();
  #expandedChars = 0;
  #values = 0;
  readonly #signal = AbortSignal.timeout(resolveMs);

  constructor(parts: FilePlanParts, request: FileRequest, caller: Identity) {
    this.#parts = parts;
    this.#request = request;
    this.#caller = caller;
  }

  async read() {
    const { objects: places, warnings: notes } = this.#parse();
    const objects: DeclaredObject[] = [];
    for (const place of this.#faults.length === 0 && this.#needs.size === 0 ? places : []) objects.push(await this.#pin(place));
    return { needs: [...this.#needs.values()], faults: this.#faults, notes, objects, places, specs: this.#specs };
  }

  #parse(): { readonly objects: readonly FileObject[]; readonly warnings: readonly string[] } {
    const { name: file, text, stage } = this.#request;
    const document = readDocument(file, Buffer.from(text));
    const refuse = (message: string, hint: string) => this.#faults.push({ file, line: 1, column: 1, message, hint });
    if ("message" in document) this.#faults.push(document);
    else if (!this.#mayExpand(text, partsMax)) refuse("the file uses long variables too often", "write their values");
    else if (!this.#mayRead(countFileValues(document.tree, stage)))
      refuse(
        `the file has more than ${valuesMax} values; shared variables count for each service and job`,
        "apply it in a terminal: aether apply FILE",
      );
    else if (kindOf(document) === "cluster file") refuse("this is a cluster's own file", "aether cluster apply FILE");
    else {
      const read = readFiles([document], { around: () => this.#around(), stage });
      this.#faults.push(...read.faults);
      return read;
    }
    return { objects: [], warnings: [] };
  }

  #around(): FileEnvironment {
    return {
      env: { ...this.#request.env },
      isFile: (path) => this.#ask(path, "type")?.type === "file",
      isFolder: (path) => this.#ask(path, "type")?.type === "folder",
      readText: (path) => {
        const { type, content } = this.#ask(path, "content") ?? {};
        if (type !== "file") return { cause: type === "folder" ? "it is a folder" : "there is no such file" };
        if (content == null) return { cause: "it is too large for a spec" };
        if (this.#expandedChars > expandedCharsMax || this.#values > valuesMax) return tooLarge;
        const text = decodeIncluded(Buffer.from(content, "base64"));
        if (typeof text !== "string") return text;
        return this.#mayExpand(text, 1) && this.#mayRead(countIncludedValues(text)) ? text : tooLarge;
      },
    };
  }

  #mayRead(values: number): boolean {
    this.#values += values;
    return this.#values <= valuesMax;
  }

  #mayExpand(text: string, times: number): boolean {
    const { env = {} } = this.#request;
    this.#expandedChars += text.length;
    for (const [, name = ""] of text.matchAll(/\$\{env:(\w+)/g))
      this.#expandedChars += Object.hasOwn(env, name) ? times * (env[name]?.length ?? 0) : 0;
    return this.#expandedChars <= expandedCharsMax;
  }

  /** A client that gives no `beside` has no files. */
  #ask(path: string, what: Need["what"]): Beside | undefined {
    const { beside } = this.#request;
    const found = beside !== undefined && Object.hasOwn(beside, path) ? beside[path] : undefined;
    const isAnswered = found !== undefined && (found[what] !== undefined || found.type === "none");
    if (beside !== undefined && !isAnswered) this.#needs.set(`${what} ${path}`, { path, what });
    return found;
  }

  #pin(place: FileObject): Promise<DeclaredObject> {
    const { kind, document } = place;
    const own = tenantOf(this.#caller);
    const tenant = own ?? document.tree["tenant"];
    const services = [document.tree["services"]].flat().length;
    const pinAt = (path: readonly (string | number)[], source: Omit<Source, "key">) =>
      this.#pinSource(source, typeof tenant === "string" ? tenant : undefined).catch((error: unknown) => {
        if (!(error instanceof InputFault)) throw error;
        this.#faults.push(placeAt(place, { message: error.message, hint: error.hint, path }));
        return standIn;
      });
    const pinWorkload = async (workload: ParsedWorkload, at: number): Promise<WorkloadSpec> => {
      const table = kind === "workload" ? [] : at < services ? ["services", at] : ["jobs", at - services];
      const pinned: Pinned = {};
      for (const source of workload.sources) {
        const path = [...table, ...source.key.split(".").map((part) => (/^\d/.test(part) ? Number(part) : part))];
        Object.assign(pinned, { [source.key]: await pinAt(path, source) });
      }
      const spec = { ...(own !== undefined && { tenant: own }), ...toSpec(workload.file, pinned) };
      const fault = findCommandFault(spec.template, workload.file.unpack);
      if (fault !== undefined) this.#faults.push(placeAt(place, { ...fault, path: [...table, "artifact"] }));
      this.#specs.push(spec);
      return spec;
    };
    return pinObject(place, pinWorkload, async ({ policy, model }) =>
      model === undefined ? policy : { ...policy, model: (await pinAt([], model)) as typeof standIn },
    );
  }

  /** Throws an InputFault. */
  async #pinSource({ from, text }: Omit<Source, "key">, tenant: string | undefined): Promise<Pinned["image"]> {
    const { world } = this.#parts.store;
    const isCheck = this.#request.check === true;
    // A build runs the file's own programs, which a member must not.
    if (from === "build")
      throw new InputFault("a member runs no [build]", "build and push the image, and name it with image = …");
    if (from === "file") {
      const { type = "none", artifact = standIn } = this.#ask(text, isCheck ? "type" : "artifact") ?? {};
      if (type === "none" && this.#needs.size === 0) throw new InputFault(`there is no file ${text}`, "name an artifact");
      return artifact;
    }
    if (from === "artifact") {
      const found = findArtifacts(world, text, this.#caller);
      if (!("rejected" in found)) return { digest: found[0].digest, name: found[0].tag.file };
      throw new InputFault(found.message, `upload it first; an image of Docker Hub is written docker.io/library/${text}`);
    }
    const { host, digest } = parseImageName(text);
    const refusal = digest === undefined ? tenantRefusal(world, this.#caller, host) : null;
    if (refusal !== null) throw new InputFault(refusal.message, "name the image by its digest");
    if (isCheck) return { reference: text };
    // Services there trust whatever runs on the member's machine. A stored login declares that this one is a registry.
    const login = loginPath(host, tenant);
    if (digest === undefined && isLocalHost(host) && (await readLogin(this.#parts.secrets, login)) === null)
      throw new InputFault(
        `a member asks its own machine or a link-local address, such as ${host}, only with a stored login`,
        `name the image by its digest, or: aether secret set ${login} -`,
      );
    const reference = this.#images.get(text) ?? (await resolveImage(this.#parts.secrets, text, tenant, this.#signal));
    this.#images.set(text, reference);
    return { reference };
  }
}
