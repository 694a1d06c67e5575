/** Turns an image's tag into a digest, by the OCI distribution API, so that all nodes run the same bytes. */
import { createHash } from "node:crypto";
import { isLoopback } from "@aether/cloud/internal/http/endpoints";
import { parseJson } from "@aether/cloud/internal/http/json";
import type { HttpResponse, Method, Transport } from "@aether/cloud/internal/http/transport";
import { defaultTransportLimits, makeHttpTransport } from "@aether/cloud/internal/http/http-transport";
import { findImageSettings, type ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { InputFault } from "../../base/process/input-fault.ts";
import { dockerHub, type ImageReference } from "./reference.ts";

export interface Login {
  /** "user:password" in base64. */
  readonly basic: string;
  /** The file, helper or secret that has it. */
  readonly source: string;
}

export interface Logins {
  /** It is called only if the registry asks for a login. */
  readonly find: () => Promise<Login | null>;
  /** The command that stores one. */
  readonly remedy: string;
}

const limits = { ...defaultTransportLimits, exchangeMs: 30_000, responseBytesMax: 4 * 1024 * 1024 };
const redirectsMax = 3;
const manifestTypes = [
  "application/vnd.oci.image.index.v1+json",
  "application/vnd.oci.image.manifest.v1+json",
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.docker.distribution.manifest.v2+json",
];
const accept = [...manifestTypes, "application/json"].join(", ");
const byDigest = "or name the image by its digest, as REPOSITORY@sha256:…, which needs no answer from the registry";

/**
 * Gives "host/repository@sha256:…". An image for several platforms is pinned to its index, from which each node takes its own. A name with
 * a digest is only completed. Throws an InputFault.
 */
export async function pinReference(image: ImageReference, logins: Logins, signal?: AbortSignal): Promise<string> {
  const digest = image.digest ?? (await withRegistry(image, logins, (registry) => registry.digest(), signal));
  return `${image.host}/${image.repository}@${digest}`;
}

export async function withRegistry<T>(
  image: ImageReference,
  logins: Logins,
  use: (registry: Registry) => Promise<T>,
  signal = new AbortController().signal,
): Promise<T> {
  const transport = makeHttpTransport(limits);
  try {
    return await use(new Registry(image, logins, transport, signal));
  } finally {
    await transport.close();
  }
}

class Registry {
  readonly #image: ImageReference;
  readonly #logins: Logins;
  readonly #transport: Transport;
  readonly #signal: AbortSignal;
  readonly #manifest: URL;
  /** Both are set once the registry has asked for a login. */
  #login: Login | null = null;
  #authorization: string | undefined;

  constructor(image: ImageReference, logins: Logins, transport: Transport, signal: AbortSignal) {
    this.#image = image;
    this.#logins = logins;
    this.#transport = transport;
    this.#signal = signal;
    const host = image.host === dockerHub ? `registry-1.${dockerHub}` : image.host;
    this.#manifest = new URL(`https://${host}/v2/${image.repository}/manifests/${image.digest ?? image.tag}`);
  }

  async locate(): Promise<string> {
    if (isLoopback(this.#manifest)) await this.#sendFirst().catch(() => undefined);
    return new URL("..", this.#manifest).href.slice(0, -1);
  }

  async headers(): Promise<Readonly<Record<string, string>>> {
    const first = await this.#sendFirst();
    if (first.status === 401) await this.#logIn(first);
    return { accept, ...(this.#authorization !== undefined && { authorization: this.#authorization }) };
  }

  /** By HEAD if the registry tells it that way: Docker Hub counts a GET of a manifest as a pull. */
  async digest(): Promise<string> {
    const { status, headers } = await this.#retryWithLogin("HEAD", await this.#sendFirst());
    const type = headers["content-type"]?.split(";")[0] ?? "";
    const told = headers["docker-content-digest"] ?? "";
    if (status === 200 && manifestTypes.includes(type) && /^sha256:[0-9a-f]{64}$/.test(told)) return told;
    const answer = await this.#retryWithLogin("GET", await this.#send("GET", this.#manifest, this.#authorization));
    if (answer.status !== 200) throw this.#refusal(answer.status);
    if ((parseJson(answer) as { schemaVersion?: unknown } | null)?.schemaVersion !== 2)
      throw this.#failure("the answer is not an image's manifest", "check that the host is a container registry");
    return `sha256:${createHash("sha256").update(answer.body).digest("hex")}`;
  }

  /** Whether it has the manifest. Only by HEAD, which Docker Hub does not count as a pull. */
  async hasManifest(): Promise<boolean> {
    const { status } = await this.#retryWithLogin("HEAD", await this.#sendFirst());
    if (status !== 200 && status !== 404) throw this.#refusal(status);
    return status === 200;
  }

  /** Docker Hub counts this as a pull. */
  async settings(digest: string): Promise<ImageSettings> {
    await this.#retryWithLogin("HEAD", await this.#sendFirst());
    const settings = await findImageSettings(await this.#read("manifests", digest), (kind, part) => this.#read(kind, part));
    if (settings === undefined) throw this.#failure("it has no image for Linux", "check the repository and the tag");
    return settings;
  }

  async #read(kind: "manifests" | "blobs", digest: string): Promise<unknown> {
    if (!/^sha256:[0-9a-f]{64}$/.test(digest)) return undefined;
    const answer = await this.#send("GET", new URL(`../${kind}/${digest}`, this.#manifest), this.#authorization);
    if (answer.status !== 200) throw this.#refusal(answer.status);
    if (`sha256:${createHash("sha256").update(answer.body).digest("hex")}` !== digest)
      throw this.#failure(`the registry sent something else than ${digest}`, "try again later");
    return parseJson(answer);
  }

  /** Only a registry on this computer may be tried again without TLS. */
  #sendFirst(): Promise<HttpResponse> {
    return this.#send("HEAD", this.#manifest).catch((error: unknown) => {
      if (!isLoopback(this.#manifest)) throw error;
      this.#manifest.protocol = "http:";
      return this.#send("HEAD", this.#manifest);
    });
  }

  /** The first 401 is answered with a login, and the request is sent again. Any other answer is returned as it is. */
  async #retryWithLogin(method: Method, answer: HttpResponse): Promise<HttpResponse> {
    if (answer.status !== 401 || this.#authorization !== undefined) return answer;
    await this.#logIn(answer);
    return this.#send(method, this.#manifest, this.#authorization);
  }

  async #logIn(challenge: HttpResponse): Promise<void> {
    this.#login = await this.#logins.find();
    this.#authorization = await this.#answerChallenge(challenge);
  }

  /** Answers a Basic challenge with the login, and a Bearer challenge with a token from the service that it names. */
  async #answerChallenge({ headers }: HttpResponse): Promise<string | undefined> {
    const basic = this.#login === null ? undefined : `Basic ${this.#login.basic}`;
    const challenge = /(?:^|,)\s*Bearer\s(.*)/i.exec(headers["www-authenticate"] ?? "")?.[1];
    if (challenge === undefined) return basic;
    const parameter = (key: string) =>
      new RegExp(`\\b${key}\\s*=\\s*(?:"([^"]*)"|([^,\\s]*))`, "i").exec(challenge)?.slice(1).join("") ?? "";
    const url = this.#requireSecure(URL.parse(parameter("realm")));
    if (parameter("service") !== "") url.searchParams.set("service", parameter("service"));
    url.searchParams.set("scope", `repository:${this.#image.repository}:pull`);
    const answer = await this.#send("GET", url, basic);
    if (answer.status !== 200) throw this.#refusal(answer.status);
    const body = parseJson(answer) as { token?: unknown; access_token?: unknown } | null;
    const token = body?.token || body?.access_token;
    if (typeof token === "string" && /^[!-~]+$/.test(token)) return `Bearer ${token}`;
    throw this.#failure(`${url.host} gave no token`, `try again, ${byDigest}`);
  }

  /** Follows redirects. The authorization stays with its origin. */
  async #send(method: Method, url: URL, authorization?: string, redirects = 0): Promise<HttpResponse> {
    const headers = { accept, "user-agent": "aether", ...(authorization === undefined ? {} : { authorization }) };
    const outcome = await this.#transport.send({ method, url, headers, body: null }, this.#signal);
    if (outcome.kind !== "answered") {
      const why = outcome.kind === "oversized" ? `sent more than ${outcome.bytesMax} bytes` : `does not answer (${outcome.code})`;
      throw this.#failure(`${url.host} ${why}`, `check the host's name and certificate, ${byDigest}`);
    }
    const { response } = outcome;
    const { location } = response.headers;
    if (Math.floor(response.status / 100) !== 3 || location === undefined || redirects === redirectsMax) return response;
    const next = this.#requireSecure(URL.parse(location, url.href));
    return this.#send(method, next, next.origin === url.origin ? authorization : undefined, redirects + 1);
  }

  /** Refuses an address that the registry refers to unless it has TLS, or both it and the registry are on this computer. */
  #requireSecure(url: URL | null): URL {
    if (url?.protocol === "https:" || (url?.protocol === "http:" && isLoopback(url) && isLoopback(this.#manifest))) return url;
    throw this.#failure("the registry refers to an address without TLS", `correct the registry's configuration, ${byDigest}`);
  }

  #refusal(status: number): InputFault {
    if (status === 404) return this.#failure("the registry has no such image", "check the repository and the tag", "notFound");
    if (status !== 401 && status !== 403) return this.#failure(`the registry answered ${status}`, `try again later, ${byDigest}`);
    const why = this.#login === null ? "it needs a login" : `the login from ${this.#login.source} is refused`;
    return this.#failure(`it does not exist, or ${why}`, `check the name, or run \`${this.#logins.remedy}\``);
  }

  #failure(why: string, hint: string, kind: InputFault["kind"] = "failed"): InputFault {
    const { host, repository, tag } = this.#image;
    return new InputFault(`cannot find the digest of ${host}/${repository}:${tag}: ${why}`, hint, kind);
  }
}
