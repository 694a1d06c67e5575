/** What `aether login` and a member say to each other on the port for agents (docs/internals/identity.md). No imports at run time. */
import type { PersonRole } from "../../kernel/person.ts";

export const loginPath = "/v1/login";
/** The redirect URI that is registered at the provider, apart from the port (RFC 8252, 7.3). */
export const redirectUri = (port: number): string => `http://127.0.0.1:${port}/callback`;

export const lifetimeMsMin = 5_000;
export const lifetimeMsMax = 12 * 3_600_000;

export const pipelineLifetimeMsMax = 3_600_000;

/** Of a trust rule that admitted jobs when its backup was made. */
export const restoredSuspension = "it comes from a backup";

/** The audience of a CI job's token. It has the pin of the CA, which stays through a recovery or a rebuild, as the cluster's id does not. */
export const audienceOf = (pin: string): string => `aether:${pin}`;
/**
 * The audience for a job that can choose it. The token is then useless without the job's key, and differs from those of parallel jobs,
 * which Forgejo would make equal. `keyDigest` is the SHA-256 of the request's `publicKey`.
 */
export const audienceForKey = (audience: string, keyDigest: string): string => `${audience}:${keyDigest}`;

/** Proves the login to the provider: an authorization code with its PKCE verifier, or a device code. */
export type Proof = { readonly code: string; readonly verifier: string; readonly port: number } | { readonly deviceCode: string };

/** Narrows the choice among a person's grants. */
export interface RequestedGrant {
  readonly role?: PersonRole | undefined;
  readonly tenant?: string | undefined;
  /** One that the grant's scope covers. */
  readonly application?: string | undefined;
}

/**
 * The requests under `loginPath`, keyed by the last segment of their path. `publicKey` is a P-256 key in PEM; `challenge` is PKCE's, by
 * S256.
 */
export interface LoginSteps {
  readonly browser: {
    readonly request: { readonly publicKey: string; readonly port: number; readonly challenge: string; readonly state: string };
    readonly answer: { readonly url: string; readonly issuer: string };
  };
  readonly device: {
    readonly request: Record<string, never>;
    readonly answer: {
      readonly url: string;
      readonly userCode: string;
      readonly deviceCode: string;
      readonly expiresInMs: number;
      readonly intervalMs: number;
    };
  };
  readonly audience: { readonly request: Record<string, never>; readonly answer: { readonly audience: string } };
  readonly pipeline: { readonly request: Readonly<Record<"rule" | "token" | "publicKey", string>>; readonly answer: Issued };
  readonly certificate: {
    readonly request: RequestedGrant & { readonly publicKey: string; readonly proof: Proof };
    readonly answer: Issued | { readonly pending: true; readonly slowDown: boolean };
  };
}

/** `certificate` and `ca` are PEM; `ca` may hold two certificates. */
export interface Issued {
  readonly cluster: string;
  readonly account: string;
  readonly certificate: string;
  readonly ca: string;
}
