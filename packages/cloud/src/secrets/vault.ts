/**
 * HashiCorp Vault's KV engine, version 2, with a login by AppRole. Paths, fields and status codes are those of
 * https://developer.hashicorp.com/vault/api-docs (`auth/approle`, `auth/token`, `secret/kv/kv-v2`).
 */
import type { Vault } from "@aether/core/internal/workloads/secret-store/events";
import { make as redact } from "effect/Redacted";
import { CloudFailure, type Without } from "../contract/failure.ts";
import { exchange } from "../http/outbound.ts";
import { Pool } from "../http/pool.ts";
import type { ProviderName, Secrets, SecretValue } from "../contract/provider.ts";
import { namedSecrets } from "./named-secrets.ts";
import { secretPathGrammar } from "./secret-field.ts";

export interface VaultOptions extends Omit<Vault, "secretId"> {
  /** Of the cluster, for the context of errors. */
  readonly provider: ProviderName;
  /** Gives the AppRole's secret ID, its password. It is asked at each login, so a new one takes effect at once. */
  readonly secretId: () => Promise<string>;
  /** Milliseconds that only go forward. */
  readonly now?: () => number;
  readonly fellows?: FellowLogins | undefined;
}

/** Coordinates logins with other members that use the same role, so that together they do not lock it. `credentials` is secret. */
export interface FellowLogins {
  /** Resolves with 0 when it may try, or with the milliseconds for which their refusals forbid that. */
  awaitTurn(credentials: string): Promise<number>;
  note(credentials: string, isRefused: boolean): void;
}

interface Token {
  readonly text: string;
  readonly isRenewable: boolean;
  /** When to renew it: after two thirds of its lifetime. */
  readonly renewAt: number;
  /** When the login was made. A renewal keeps this time. */
  readonly since: number;
}

interface Answer {
  readonly status: number;
  readonly body: {
    readonly errors?: unknown;
    readonly warnings?: unknown;
    readonly auth?: { readonly client_token?: unknown; readonly lease_duration?: unknown; readonly renewable?: unknown } | null;
    readonly data?: { readonly data?: unknown; readonly metadata?: { readonly version?: unknown } | null } | null;
  };
}

const answerMs = 8_000;
const answerBytesMax = 1024 * 1024;
const connectionsMax = 8;
/** If a renewed token would be due for renewal again sooner than this, it is near its maximum TTL, and a new login replaces it. */
const lifeMsMin = 5_000;
/** Vault says 403 for a dead token and for a path outside the policy. A login tells them apart, but not more often than this. */
const loginGapMs = 1_000;
/**
 * Vault locks a role after five refused logins, and forgets them after 15 minutes without one (docs/concepts/user-lockout). An hour leaves
 * such a gap also when up to four members try in turn; more need `fellows`.
 */
const refusedPauseMs = 3_600_000;
const lockoutRemedy =
  "Vault also says so for 15 minutes after five refused logins: wait, or run `vault write -f sys/locked-users/MOUNT_ACCESSOR/unlock/ROLE_ID`";

export class VaultClient {
  /** A secret's value is its fields as JSON. */
  readonly secrets: Secrets;
  readonly #options: VaultOptions;
  readonly #now: () => number;
  readonly #pool = new Pool(connectionsMax);
  #token: Token | null = null;
  #refreshing: Promise<Token> | null = null;
  #refused: { readonly secretId: string; readonly message: string; readonly until: number } | null = null;

  constructor(options: VaultOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.secrets = namedSecrets({
      provider: options.provider,
      where: `in ${options.mount}/`,
      nameOf: (path) => path,
      nameGrammar: secretPathGrammar,
      alphabet: "letters, digits and _ . / - only",
      read: (path, version, signal) => this.#read(path, version, signal),
    });
  }

  /** `isForced` skips the pauses after refused logins, ours and the fellows', as when a person asks for the login. */
  async logIn(isForced = true): Promise<Token> {
    const { url, roleId, secretId, authMount, fellows } = this.#options;
    const id = await secretId().catch((error: Error) => {
      throw this.#unavailable(error.message);
    });
    if (!isForced && this.#refused?.secretId === id && this.#now() < this.#refused.until) throw this.#paused(this.#refused);
    const credentials = [url, roleId, id].join("\n");
    const pauseMs = isForced ? 0 : ((await fellows?.awaitTurn(credentials)) ?? 0);
    if (pauseMs > 0) {
      const message = `Vault refuses other members' logins at auth/${authMount}; check role ID, secret ID and namespace`;
      throw this.#paused({ message, until: this.#now() + pauseMs });
    }
    this.#refused = null;
    const answer = await this.#ask("POST", `auth/${authMount}/login`, null, { role_id: roleId, secret_id: id });
    const token = this.#tokenIn(answer);
    // 400 is Vault's refusal of the credentials. No other failure is told to the fellows or begins a pause.
    if (token !== null || answer.status === 400) fellows?.note(credentials, token === null);
    if (token !== null) return (this.#token = token);
    if (answer.status >= 500 || answer.status === 429) throw this.#failureOf(answer);
    const vaultErrors = formatErrors(answer).replaceAll(id, "…");
    const message = `Vault refuses the login at auth/${authMount} (${vaultErrors}); check role ID, secret ID and namespace`;
    if (answer.status !== 400) throw this.#unavailable(answer.status === 403 ? `${message}. ${lockoutRemedy}` : message);
    this.#refused = { secretId: id, message, until: this.#now() + refusedPauseMs };
    throw this.#paused(this.#refused);
  }

  close(): void {
    this.#pool.close();
  }

  async #read(path: string, version: string | null, signal: AbortSignal): Promise<SecretValue> {
    if (version !== null && !/^[1-9]\d{0,8}$/.test(version))
      throw this.#failure({ _tag: "Invalid", message: "a version in Vault is a number from 1 on" });
    const target = `${this.#options.mount}/data/${path}${version === null ? "" : `?version=${version}`}`;
    const token = await this.#validToken();
    let answer = await this.#ask("GET", target, token, undefined, signal);
    if (answer.status === 403 && this.#now() - token.since >= loginGapMs) {
      if (this.#token === token) this.#token = null;
      answer = await this.#ask("GET", target, await this.#validToken(), undefined, signal);
    }
    if (answer.status !== 200) throw this.#failureOf(answer);
    const { data, metadata } = answer.body.data ?? {};
    if (typeof data !== "object" || data === null || typeof metadata?.version !== "number")
      throw this.#failure({ _tag: "Invalid", message: `${this.#options.mount} is no KV engine of version 2` });
    return { value: redact(JSON.stringify(data)), version: String(metadata.version) };
  }

  /** Callers that come together share one renewal or login. */
  async #validToken(): Promise<Token> {
    const token = this.#token;
    if (token !== null && this.#now() < token.renewAt) return token;
    const refresh = async (): Promise<Token> => {
      const renewed =
        token?.isRenewable === true ? this.#tokenIn(await this.#ask("POST", "auth/token/renew-self", token, {})) : null;
      const isGood = token !== null && renewed !== null && renewed.renewAt - renewed.since >= lifeMsMin;
      return isGood ? (this.#token = { ...renewed, since: token.since }) : this.logIn(false);
    };
    return (this.#refreshing ??= refresh().finally(() => (this.#refreshing = null)));
  }

  #tokenIn({ status, body: { auth } }: Answer): Token | null {
    const { client_token: text, lease_duration: seconds, renewable } = auth ?? {};
    if (status !== 200 || typeof text !== "string" || !/^[!-~]+$/.test(text) || typeof seconds !== "number") return null;
    const since = this.#now();
    // A lease of 0 seconds means that the token never expires.
    return { text, since, isRenewable: renewable === true, renewAt: seconds === 0 ? Infinity : since + (seconds * 2_000) / 3 };
  }

  /** No redirect is followed: the token would go with it. */
  async #ask(method: string, path: string, token: Token | null, body?: object, signal?: AbortSignal): Promise<Answer> {
    const { url, namespace, ca } = this.#options;
    const headers = {
      "x-vault-request": "true",
      ...(token !== null && { "x-vault-token": token.text }),
      ...(namespace !== undefined && { "x-vault-namespace": namespace }),
      ...(body !== undefined && { "content-type": "application/json" }),
    };
    try {
      const limits = { withinMs: answerMs, bytesMax: answerBytesMax, signal, pool: this.#pool };
      const answer = await exchange(`${url}/v1/${path}`, { method, headers, body: body && JSON.stringify(body), ca, ...limits });
      return { status: answer.status, body: parseBody(answer.body) };
    } catch (error) {
      const { code = "", message } = error as NodeJS.ErrnoException;
      const cause = code === "ETIMEDOUT" || signal?.aborted === true ? `no answer in ${answerMs / 1_000} s` : message || code;
      const remedy =
        /CERT|SIGNATURE/.test(code) && code !== "ERR_TLS_CERT_ALTNAME_INVALID" ? "; name its authority with --ca" : "";
      throw this.#unavailable(`cannot reach Vault at ${url}: ${cause.split("\n")[0]}${remedy}`);
    }
  }

  #failureOf(answer: Answer): CloudFailure {
    const { status, body } = answer;
    const vaultErrors = formatErrors(answer);
    if (status === 403)
      return this.#failure({ _tag: "Auth", kind: "forbidden", status, message: "the role's policy does not allow reading it" });
    if (status === 400) return this.#failure({ _tag: "Invalid", status, message: vaultErrors });
    if (status === 404) {
      const explanation = vaultErrors === "status 404" ? "it is not there" : vaultErrors;
      const message = body.data?.metadata ? "this version is deleted or destroyed" : explanation;
      return this.#failure({ _tag: "NotFound", eventual: false, status, message });
    }
    if (status === 503 && /sealed/i.test(vaultErrors))
      return this.#unavailable(`Vault at ${this.#options.url} is sealed; unseal it`);
    if (status === 307)
      return this.#unavailable(`Vault at ${this.#options.url} is a standby that redirects; name the active node`);
    return this.#unavailable(`Vault at ${this.#options.url} answers: ${vaultErrors}`);
  }

  #paused({ message, until }: { readonly message: string; readonly until: number }): CloudFailure {
    const minutes = Math.ceil((until - this.#now()) / 60_000);
    return this.#unavailable(`${message}. A new secret ID is tried at once, this one in ${minutes} min`);
  }

  #unavailable(message: string): CloudFailure {
    return this.#failure({ _tag: "Transient", maybeApplied: false, message });
  }

  #failure(error: Without<"provider" | "op">): CloudFailure {
    return new CloudFailure({ ...error, provider: this.#options.provider, op: "read from Vault" });
  }
}

/** A body that is no JSON object counts as empty. The parser's error is dropped, because it would quote the body, which may be secret. */
function parseBody(bytes: Buffer): Answer["body"] {
  try {
    return Object(JSON.parse(bytes.toString(), asWritten)) as Answer["body"];
  } catch {
    return {};
  }
}

/** A number that would print otherwise, such as 1.10 or one of 20 digits, keeps its text. */
function asWritten(_key: string, value: unknown, { source }: { readonly source?: string } = {}): unknown {
  const { rawJSON } = JSON as unknown as { rawJSON(this: void, text: string): unknown };
  return typeof value === "number" && source !== undefined && String(value) !== source ? rawJSON(source) : value;
}

function formatErrors({ status, body }: Answer): string {
  const lines = [body.errors, body.warnings].flat().filter((line) => typeof line === "string");
  return (
    lines
      .join("; ")
      .replaceAll(/[\s\p{Cc}]+/gu, " ")
      .trim()
      .slice(0, 200) || `status ${status}`
  );
}
