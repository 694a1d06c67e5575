/** The few verbs of Kubernetes' API that this package needs. */
import type { IncomingMessage } from "node:http";
import { Agent } from "node:https";
import { urlToHttpOptions } from "node:url";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readBody, readLines, send, withQuery, type Query } from "../base/http.ts";
import type { KubeConfig } from "./config.ts";
import type { KubeObject, Ref, Resource } from "./objects.ts";

/** `status` is that of HTTP, or 0 when the server does not answer. */
export class KubeError extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export const hasStatus = (error: unknown, ...statuses: readonly number[]): error is KubeError =>
  error instanceof KubeError && statuses.includes(error.status);

export interface Selection {
  /** Default: all. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

export interface WatchEvent<T> {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK";
  readonly object: T;
}

/** An object to write. Its `apiVersion` and `kind` are filled in. */
export type Written = { readonly metadata: Ref & object } & Readonly<Record<string, unknown>>;

interface Sending {
  readonly body?: string;
  readonly type?: string;
  readonly accept?: string;
  readonly signal?: AbortSignal;
  readonly silenceMs: number;
}

const answerMs = 30_000;
const pageSize = 250;
const onlyMetadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

export class KubeClient {
  readonly config: KubeConfig;
  readonly #agent: Agent;
  readonly #manager: string;

  /** `manager` is the field manager of all writes. */
  constructor(config: KubeConfig, manager: string) {
    this.config = config;
    this.#manager = manager;
    this.#agent = new Agent({ ...config.tls, keepAlive: true, timeout: answerMs });
  }

  /** Undefined if there is none. */
  get<T = KubeObject>(resource: Resource, ref: Ref): Promise<T | undefined> {
    return this.request<T>("GET", pathOf(resource, ref)).catch(ignoreMissing);
  }

  /** `each` gets the objects page by page. Resolves with the version from which to watch. */
  async list<T = KubeObject>(
    resource: Resource,
    { namespace, ...selectors }: Selection,
    each: (object: T) => void,
  ): Promise<string> {
    type Page = {
      readonly items: readonly T[];
      readonly metadata: { readonly continue?: string; readonly resourceVersion: string };
    };
    for (let next: string | undefined; ;) {
      const path = withQuery(pathOf(resource, { namespace }), { ...selectors, limit: pageSize, continue: next });
      const { items, metadata } = await this.request<Page>("GET", path);
      // The items of a built-in list lack their kind.
      for (const item of items) each({ apiVersion: resource.apiVersion, kind: resource.kind, ...item });
      next = metadata.continue;
      if (next === undefined || next === "") return metadata.resourceVersion;
    }
  }

  /** Ends after some minutes. Throws status 410 when the version is too old. */
  async *watch<T = KubeObject>(resource: Resource, selection: Selection, resourceVersion: string, signal: AbortSignal) {
    const { namespace, ...selectors } = selection;
    // A connection can die without a word, so the server is asked to end the watch, and has some more seconds to do it.
    const timeoutSeconds = 120 + Math.floor(Math.random() * 60);
    const query: Query = { ...selectors, watch: "true", allowWatchBookmarks: "true", resourceVersion, timeoutSeconds };
    const path = withQuery(pathOf(resource, { namespace }), query);
    for await (const line of readLines(await this.#open("GET", path, { signal, silenceMs: (timeoutSeconds + 15) * 1_000 }))) {
      const event = JSON.parse(line) as WatchEvent<T> | { type: "ERROR"; object: { code: number; message: string } };
      if (event.type === "ERROR") throw new KubeError(event.object.code, event.object.message);
      yield event;
    }
  }

  /** Status 409 if it exists. */
  create<T = KubeObject>(resource: Resource, object: Written): Promise<T> {
    const path = withQuery(pathOf(resource, { namespace: object.metadata.namespace }), this.#strict);
    return this.request<T>("POST", path, { apiVersion: resource.apiVersion, kind: resource.kind, ...object });
  }

  /** Replaces the object, or its status. Status 409 unless it still has the `resourceVersion` and `uid` of its metadata. */
  update<T = KubeObject>(resource: Resource, object: Written, subresource?: "status"): Promise<T> {
    const path = withQuery(pathOf(resource, object.metadata, subresource), this.#strict);
    return this.request<T>("PUT", path, { apiVersion: resource.apiVersion, kind: resource.kind, ...object });
  }

  /** A JSON merge patch, which never creates. A `resourceVersion` in its metadata is a precondition. */
  patch<T = KubeObject>(resource: Resource, ref: Ref, patch: object, subresource?: "status"): Promise<T> {
    const path = withQuery(pathOf(resource, ref, subresource), this.#strict);
    return this.request<T>("PATCH", path, patch, "application/merge-patch+json");
  }

  /** Succeeds if it is gone. With a `uid`, status 409 if another object has the name now. */
  async remove(resource: Resource, ref: Ref & { readonly uid?: string }): Promise<void> {
    await this.request("DELETE", pathOf(resource, ref), { preconditions: { uid: ref.uid } }).catch(ignoreMissing);
  }

  /**
   * Whether its CRD is being deleted. A role for one namespace cannot read the CRD. Then discovery tells, by omitting `create`, but it
   * is each server's own cache, and may be a moment behind.
   */
  async isTerminating({ apiVersion, plural }: Resource): Promise<boolean> {
    try {
      const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${plural}.${apiVersion.split("/", 1).join()}`;
      const answer = await this.#open("GET", path, { accept: onlyMetadata, silenceMs: answerMs });
      return (JSON.parse(await readBody(answer).catch(unanswered)) as KubeObject).metadata.deletionTimestamp !== undefined;
    } catch (error) {
      if (!hasStatus(error, 403)) throw error;
    }
    type Discovery = { readonly resources: readonly { readonly name: string; readonly verbs: readonly string[] }[] };
    const { resources } = await this.request<Discovery>("GET", `/apis/${apiVersion}`);
    const found = resources.find(({ name }) => name === plural);
    if (found === undefined) throw new KubeError(404, `the server does not list ${plural}`);
    return !found.verbs.includes("create");
  }

  /** Any request with JSON. Throws a {@link KubeError}. */
  async request<T>(method: string, path: string, body?: object, type = "application/json"): Promise<T> {
    const answer = await this.#open(method, path, { ...(body && { body: JSON.stringify(body) }), type, silenceMs: answerMs });
    return JSON.parse(await readBody(answer).catch(unanswered)) as T;
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Without it the server drops unknown fields silently. */
  get #strict(): Query {
    return { fieldManager: this.#manager, fieldValidation: "Strict" };
  }

  async #open(
    method: string,
    path: string,
    { body, type, accept = "application/json", signal, silenceMs }: Sending,
  ): Promise<IncomingMessage> {
    const { server } = this.config;
    const token = this.config.token();
    const headers = {
      accept,
      "user-agent": this.#manager,
      ...(body !== undefined && { "content-type": type, "content-length": Buffer.byteLength(body) }),
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
    const options = { ...urlToHttpOptions(server), path: server.pathname.replace(/\/$/, "") + path, method, headers, signal };
    const answer = await send({ ...options, agent: this.#agent }, body, silenceMs).catch(unanswered);
    const { statusCode = 0 } = answer;
    if (statusCode < 300) return answer;
    const status = parseJson(await readBody(answer).catch(unanswered));
    throw new KubeError(statusCode, isRecord(status) ? String(status["message"]) : `${method} ${path}: status ${statusCode}`);
  }
}

function pathOf({ apiVersion, plural }: Resource, { namespace, name }: Partial<Ref>, subresource?: string): string {
  const parts = [...(namespace === undefined ? [] : ["namespaces", namespace]), plural, name, subresource];
  // No object has such a name, and the path would be that of something else.
  if (parts.some((part) => part === "" || part === "." || part === ".."))
    throw new KubeError(404, `there is no ${plural}/${name}`);
  const rest = parts.flatMap((part) => (part === undefined ? [] : encodeURIComponent(part))).join("/");
  return `/${apiVersion.includes("/") ? "apis" : "api"}/${apiVersion}/${rest}`;
}

function ignoreMissing(error: unknown): undefined {
  if (!hasStatus(error, 404)) throw error;
}

function unanswered(error: unknown): never {
  throw new KubeError(0, `Kubernetes does not answer: ${errorText(error)}`);
}
