/** Requests to a git server over HTTPS: with credentials that are shown to nobody else, and a limit on every wait. */
import type { Readable } from "node:stream";
import { type Environment, open, type OpenAnswer } from "@aether/cloud/internal/http/outbound";
import { type Redacted, value as reveal } from "effect/Redacted";
import { type Advertisement, readAdvertisement } from "./pkt-line.ts";
import { Refused, Unreachable, Untrusted } from "./remote-faults.ts";

export interface Credentials {
  readonly user: string;
  readonly token: Redacted;
}

export interface HttpRemote {
  readonly url: URL;
  readonly credentials: Credentials | null;
  /** Certificates of authorities to trust in place of the system's, PEM. */
  readonly ca: string | null;
  /** Names the proxies to go through: HTTPS_PROXY, NO_PROXY. */
  readonly env: Environment;
  /** The request fails when no byte is sent or received for this long. */
  readonly idleMs: number;
  /** The same while a service works on what it was sent: its hooks and checks may say nothing for minutes. */
  readonly workMs: number;
  readonly signal: AbortSignal;
}

const redirections = new Set([301, 302, 303, 307, 308]);
const redirectsMax = 5;
/** How much of an error's body is read for its message. */
const reasonBytes = 2_000;

/** Throws {@link Refused} for a URL that must not be used. The message shows no part of it that may be secret. */
export function remoteUrl(text: string): URL {
  const url = URL.parse(text);
  if (url === null) throw new Refused("the remote is no URL");
  if (url.username !== "" || url.password !== "")
    throw new Refused("the remote's URL has credentials in it: they are shown wherever it is; give them by themselves");
  const loopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname);
  if (url.protocol !== "https:" && !(url.protocol === "http:" && loopback))
    throw new Refused(`${shown(url)} is no https address`);
  return url;
}

/** The address as it may be seen. */
export const shown = (url: URL): string => `${url.protocol}//${url.host}${url.pathname}`;

/** Where the repository is, after redirects within its own origin, and the branches it has. */
export async function askForRefs(
  remote: HttpRemote,
  service: string,
): Promise<{ remote: HttpRemote; advertised: Advertisement }> {
  let { url } = remote;
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const asked = new URL(`${shown(url).replace(/\/$/, "")}/info/refs?service=${service}`);
    const answer = await send({ ...remote, url }, asked, null);
    try {
      if (!redirections.has(answer.status)) {
        await expectGit(answer, url, `application/x-${service}-advertisement`);
        return { remote: { ...remote, url }, advertised: await readAdvertisement(arriving(answer, remote), service) };
      }
      url = redirected(url, asked, answer.headers.location ?? "");
    } finally {
      answer.destroy();
    }
  }
  throw new Refused(`${shown(url)} points from one place to the next without end`);
}

/**
 * The repository's new URL after a redirect of `asked`. Throws {@link Refused} if it leaves the origin, since the credentials would go
 * along.
 */
function redirected(url: URL, asked: URL, location: string): URL {
  const target = URL.parse(location, asked.href);
  if (target?.origin !== url.origin)
    throw new Refused(`${shown(url)} points to another place, where these credentials do not belong`);
  if (!target.pathname.endsWith("/info/refs")) throw new Refused(`${shown(url)} points to what is no git repository`);
  return new URL(target.pathname.slice(0, -"/info/refs".length), url);
}

/** Calls a service, and hands its answer over. `length`: of the body in bytes. */
export async function callService<T>(
  remote: HttpRemote,
  service: string,
  { body, length }: Pick<Body, "body" | "length">,
  use: (answer: AsyncIterable<Buffer>) => Promise<T>,
): Promise<T> {
  const asked = new URL(`${shown(remote.url).replace(/\/$/, "")}/${service}`);
  const answer = await send(remote, asked, { type: `application/x-${service}-request`, body, length });
  try {
    await expectGit(answer, remote.url, `application/x-${service}-result`);
    return await use(arriving(answer, remote));
  } finally {
    answer.destroy();
  }
}

/** The answer's body. Only errors of reading it become Unreachable; those of the consumer pass unchanged. */
async function* arriving(answer: OpenAnswer, remote: HttpRemote): AsyncIterable<Buffer> {
  try {
    yield* answer.body;
  } catch (cause) {
    throw unreachable({ where: shown(remote.url), signal: remote.signal }, cause);
  }
}

interface Body {
  readonly type: string;
  readonly body: Readable;
  readonly length: number;
}

async function send(remote: HttpRemote, asked: URL, body: Body | null): Promise<OpenAnswer> {
  const { credentials, ca, env, signal } = remote;
  const idleMs = body === null ? remote.idleMs : Math.max(remote.idleMs, remote.workMs);
  const headers: Record<string, string> = { "user-agent": "git/aether", accept: "*/*" };
  if (credentials !== null) {
    const pair = `${credentials.user}:${reveal(credentials.token)}`;
    headers["authorization"] = `Basic ${Buffer.from(pair).toString("base64")}`;
  }
  if (body !== null) Object.assign(headers, { "content-type": body.type, "content-length": String(body.length) });
  const request = { method: body === null ? "GET" : "POST", headers, body: body?.body, ca: ca ?? undefined, env, signal };
  try {
    // A pack is as large as the repository, and goes to the disk. The signal has the deadline.
    return await open(asked, { ...request, silenceMs: idleMs, withinMs: Infinity, bytesMax: Infinity });
  } catch (cause) {
    throw unreachable({ where: shown(remote.url), signal }, cause);
  }
}

/** What went wrong on the way, in words that show no secret. */
export function unreachable({ where, signal }: { readonly where: string; readonly signal: AbortSignal }, cause: unknown): Error {
  if (cause instanceof Unreachable || cause instanceof Refused) return cause;
  const reason: unknown = signal.aborted ? signal.reason : null;
  if (reason instanceof Error)
    return new Unreachable(reason.name === "TimeoutError" ? `${where} took longer than it may` : reason.message, { cause });
  const { code = "", message } = cause as NodeJS.ErrnoException;
  if (code === "ERR_PROXY_SETTING") return new Refused(message);
  if (code === "ETIMEDOUT") return new Unreachable(`${where}: ${message}`, { cause });
  const what = message.includes(code) ? message : `${code}, ${message}`;
  if (!untrusted.test(code)) return new Unreachable(`${where} was not reached, or not to the end: ${what}`, { cause });
  // Node appends advice on a flag of its own, which no user of Aether can pass.
  const fault = what.replace(/;[^;]*--use-system-ca.*/, "");
  return new Untrusted(`no authority that is trusted here has signed the certificate of ${where}: ${fault}`, { cause });
}

/** OpenSSL's words for a chain that ends at nobody known. */
const untrusted = /SELF_SIGNED_CERT|UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)/;

/** Throws unless the answer is a 200 of this content type: Unreachable where a later try may work, and otherwise Refused. */
async function expectGit(answer: OpenAnswer, url: URL, type: string): Promise<void> {
  const { status } = answer;
  if (status === 200 && answer.headers["content-type"]?.startsWith(type) === true) return;
  const where = shown(url);
  if (status === 200) throw new Refused(`${where} answers, but not as a git repository`);
  const excerpt = await errorBodyExcerpt(answer);
  const why = excerpt === "" ? "" : `: ${excerpt}`;
  if (status === 401) throw new Refused(`${where} does not take these credentials (401)${why}`);
  if (status === 403) throw new Refused(`${where} does not allow it with these credentials (403)${why}`);
  if (status === 404) throw new Refused(`${where} is no repository, or not one for these credentials (404)`);
  if (status >= 500 || status === 408 || status === 429) throw new Unreachable(`${where} is in trouble (${status})${why}`);
  throw new Refused(`${where} answers ${status}${why}`);
}

/** The start of the answer's body as one line. Empty for an HTML page. */
async function errorBodyExcerpt(answer: OpenAnswer): Promise<string> {
  const parts: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const part of answer.body) {
      parts.push(part);
      bytes += part.length;
      if (bytes >= reasonBytes) break;
    }
  } catch {
    // what has come by then says enough
  }
  const text = Buffer.concat(parts).toString().slice(0, reasonBytes);
  return /<html|<!doctype/i.test(text) ? "" : text.replaceAll(/\s+/g, " ").trim();
}
