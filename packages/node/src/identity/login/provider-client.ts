/** A member's requests to the OpenID Connect provider. It is a public client (RFC 8252, 8.4), unless the provider demands a secret. */
import { exchange, type Answer } from "@aether/cloud/internal/http/outbound";
import { reject, type Reason, type Rejection } from "@aether/core/internal/kernel/command";
import { isSecureUrl, type OidcProvider } from "@aether/core/internal/identity/login/provider";

export type JsonObject = Readonly<Record<string, unknown>>;

/** Ends a login or a check with what the person is told. */
export class LoginRefused extends Error {
  override readonly name = "LoginRefused";
  readonly rejection: Rejection;
  constructor(reason: Reason, message: string, hint = "tell an operator: aether operator oidc check") {
    super(message);
    this.rejection = reject(reason, message, hint);
  }
}

/** The provider's metadata (OpenID Connect Discovery, 3), with the endpoints checked. */
export interface Discovery {
  readonly authorization: string;
  readonly token: string;
  readonly keys: string;
  readonly userinfo: string | undefined;
  readonly device: string | undefined;
  readonly document: JsonObject;
}

export interface Reply {
  readonly status: number;
  readonly body: JsonObject;
}

/** The provider's settings, with the value of the secret to which `clientSecret` refers. */
export type Client = OidcProvider & { readonly secret?: string };
export type LookUpSecret = (reference: string) => Promise<string>;

type Trust = Pick<OidcProvider, "ca">;

const replyMs = 5_000;
const replyBytesMax = 1024 * 1024;

export async function readMetadata(provider: Trust & Pick<OidcProvider, "issuer">): Promise<JsonObject> {
  const document = await read(provider, `${provider.issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
  if (document["issuer"] !== provider.issuer) {
    const message = `the provider calls itself ${quote(document["issuer"])}, not ${quote(provider.issuer)}`;
    throw new LoginRefused("not_ready", message, "the issuer must be the same letter for letter, a final / included");
  }
  return document;
}

export async function discover(provider: Trust & Pick<OidcProvider, "issuer">): Promise<Discovery> {
  const document = await readMetadata(provider);
  const endpoint = (name: string): string => {
    const url = document[name];
    if (typeof url === "string" && isSecureUrl(url)) return url;
    throw new LoginRefused("not_ready", `the provider's ${name} is ${quote(url)}, which is no https:// URL`, "");
  };
  const optional = (name: string): string | undefined => ((document[name] ?? null) === null ? undefined : endpoint(name));
  return {
    authorization: endpoint("authorization_endpoint"),
    token: endpoint("token_endpoint"),
    keys: endpoint("jwks_uri"),
    userinfo: optional("userinfo_endpoint"),
    device: optional("device_authorization_endpoint"),
    document,
  };
}

/** Gets a JSON object. Unlike `post`, it throws unless the status is 200. */
export async function read(trust: Trust, url: string, headers: Record<string, string> = {}): Promise<JsonObject> {
  const { status, body } = await send(trust, url, headers);
  if (status === 200) return body;
  throw new LoginRefused("not_ready", `${url} answered with status ${status}`);
}

export async function loadClient(provider: OidcProvider, lookUp: LookUpSecret | undefined): Promise<Client> {
  if (provider.clientSecret === undefined || lookUp === undefined) return provider;
  const secret = await lookUp(provider.clientSecret).catch(({ message }: Error) => {
    throw new LoginRefused("not_ready", message, "an operator stores the client's secret: aether secret set --help");
  });
  return { ...provider, secret };
}

/** A secret goes by HTTP Basic, which every provider must take (RFC 6749, 2.3.1). Some then refuse a `client_id` in the form. */
export function post(client: Client, url: string, form: Record<string, string>): Promise<Reply> {
  const { clientId, secret } = client;
  const basic = secret === undefined ? undefined : btoa([clientId, secret].map((part) => encodeURIComponent(part)).join(":"));
  const headers = { "content-type": "application/x-www-form-urlencoded", ...(basic && { authorization: `Basic ${basic}` }) };
  return send(client, url, headers, new URLSearchParams(basic ? form : { client_id: clientId, ...form }).toString());
}

export const scopeOf = ({ scopes }: OidcProvider): string => [...new Set(["openid", ...scopes])].join(" ");

/** An error answer (RFC 6749, 5.2) in words. */
export const errorOf = ({ status, body }: Reply): string =>
  [body["error"] ?? `status ${status}`, body["error_description"] ?? []].flat().map(quote).join(": ");

/** A value from the provider, escaped and cut short for a message. */
export const quote = (value: unknown): string => (JSON.stringify(value) ?? "missing").slice(0, 300);

/** Redirects are not followed: they could lead to plain HTTP. */
async function send({ ca }: Trust, url: string, headers: Record<string, string>, form?: string): Promise<Reply> {
  const request = { method: form === undefined ? "GET" : "POST", headers: { accept: "application/json", ...headers } };
  let answer: Answer;
  try {
    answer = await exchange(url, { ...request, body: form, ca, withinMs: replyMs, bytesMax: replyBytesMax });
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    const explanation =
      code === "EPROTO" ? "the TLS handshake failed; does it speak plain HTTP on this port?" : message.replace(/;.*/s, "");
    // These are OpenSSL's codes for a certificate whose issuer is unknown.
    const hint = /SELF_SIGNED|UNABLE_TO_/.test(code)
      ? "if the provider has a CA of its own, an operator names it with --ca FILE"
      : "check the issuer, and that the members reach it";
    throw new LoginRefused("not_ready", `cannot read ${url}: ${explanation || code}`, hint);
  }
  const status = answer.status;
  const body = objectOf(answer.body.toString());
  if (body === null && status === 200) throw new LoginRefused("not_ready", `the answer of ${url} is no JSON object`);
  return { status, body: body ?? {} };
}

export function objectOf(text: string): JsonObject | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

export const isObject = (value: unknown): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value);
