/** Signs the requests to AWS. */
import type { SignatureV4 } from "@smithy/signature-v4";
import { value as reveal } from "effect/Redacted";
import type { Clock } from "../contract/clock.ts";
import type { Signer } from "../http/signer.ts";
import type { HttpRequest } from "../http/transport.ts";
import { CloudFailure, failedAs } from "../contract/failure.ts";
import { confidentialOf, type AwsCredentials, type CredentialSource } from "./credentials.ts";
import { refusalCode } from "./errors.ts";
import { sigV4Library } from "./sigv4-library.ts";

/** If a refusal's Date header differs from our corrected clock by this much, the cause is taken to be clock skew. */
const skewMinMs = 60_000;

/** Codes for credentials that expired earlier than expected, and can be renewed. EC2 uses `RequestExpired` for this and for clock skew. */
const expiredCodes: ReadonlySet<string> = new Set(["ExpiredToken", "ExpiredTokenException", "RequestExpired"]);

/**
 * Signs for one service in one region. After an Auth refusal, `learn` returns true to have the call tried once more: if it has
 * corrected the signing time by the refusal's Date header, or if the credentials have expired, which it then drops from the source.
 */
export function sigV4Signer(source: CredentialSource, region: string, service: string, clock: Clock): Signer {
  const libraryOf = libraryCache(region, service);
  let skewMs = 0;
  return {
    get confidential() {
      return source.recent().flatMap(confidentialOf);
    },
    sign: async (request, signal) => {
      const library = libraryOf(await source.get(signal).catch(asNothingSent));
      const signed = await library.sign(asLibraryRequest(request), { signingDate: new Date(clock.now() + skewMs) });
      return { ...request, headers: signed.headers };
    },
    learn: (refusal, now, signed) => {
      const theirs = Date.parse(refusal.headers["date"] ?? "");
      if (!Number.isNaN(theirs) && Math.abs(theirs - now - skewMs) >= skewMinMs) {
        skewMs = theirs - now;
        return true;
      }
      if (!expiredCodes.has(refusalCode(refusal))) return false;
      const usedKeyId = /Credential=([^/]+)\//.exec(signed.headers["authorization"] ?? "")?.[1];
      const expired = source.recent().find(({ accessKeyId }) => accessKeyId === usedKeyId);
      if (expired !== undefined) source.drop(expired);
      return true;
    },
  };
}

/** Reuses one SignatureV4 for as long as the credentials are the same, because it caches the day's derived signing key. */
function libraryCache(region: string, service: string): (credentials: AwsCredentials) => SignatureV4 {
  let last: { readonly credentials: AwsCredentials; readonly library: SignatureV4 } | null = null;
  return (credentials) => {
    if (last?.credentials === credentials) return last.library;
    const { accessKeyId, secretAccessKey, sessionToken } = credentials;
    const keys = { accessKeyId, secretAccessKey: reveal(secretAccessKey) };
    const library = sigV4Library(sessionToken === null ? keys : { ...keys, sessionToken: reveal(sessionToken) }, region, service);
    last = { credentials, library };
    return library;
  };
}

/** A failure to get credentials comes before the request is sent, so the request cannot have been applied. */
function asNothingSent(failure: unknown): never {
  if (failedAs(failure, "Transient")) throw new CloudFailure({ ...failure.error, maybeApplied: false });
  throw failure;
}

const asLibraryRequest = ({ method, url, headers, body }: HttpRequest) => ({
  method,
  protocol: url.protocol,
  hostname: url.hostname,
  ...(url.port === "" ? {} : { port: Number(url.port) }),
  path: url.pathname,
  query: Object.fromEntries(url.searchParams),
  headers: { ...headers, host: url.host },
  ...(body === null ? {} : { body }),
});
