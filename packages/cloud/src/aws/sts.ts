/** The caller's identity and temporary credentials of roles: AWS's Security Token Service (Query dialect, version 2011-06-15). */
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import type { ApiClient } from "../http/api-client.ts";
import type { Fetched } from "../http/expiring.ts";
import type { HttpResponse } from "../http/transport.ts";
import type { AwsCredentials } from "./credentials.ts";
import { formCaller, protocol, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";

export interface Caller {
  /** Twelve digits. */
  readonly account: string;
  readonly arn: string;
  /** The vendor's clock in Unix milliseconds, in whole seconds; null when it did not say. */
  readonly theirTime: number | null;
}

export interface RoleRequest {
  readonly role: string;
  /** How the session is called in the vendor's own log. */
  readonly session: string;
  readonly externalId: string | null;
  readonly seconds: number | null;
}

export interface Sts {
  readonly caller: (signal: AbortSignal) => Promise<Caller>;
  readonly assumeRole: (request: RoleRequest, signal: AbortSignal) => Promise<Fetched<AwsCredentials>>;
  /** Needs no signature: the token says who asks. */
  readonly assumeRoleWithToken: (request: RoleRequest, token: Redacted, signal: AbortSignal) => Promise<Fetched<AwsCredentials>>;
}

export function makeSts(client: ApiClient): Sts {
  const call = formCaller(client, "query", "2011-06-15");
  return {
    caller: async (signal) => {
      let theirTime: number | null = null;
      const observe = ({ headers }: HttpResponse): void => {
        const at = Date.parse(headers["date"] ?? "");
        theirTime = Number.isNaN(at) ? null : at;
      };
      const answer = await call("GetCallerIdentity", "", [], signal, { observe });
      const account = answer.childText("Account");
      const arn = answer.childText("Arn");
      if (account === "") throw protocol("GetCallerIdentity", "the answer names no account");
      return { account, arn, theirTime };
    },
    assumeRole: async (request, signal) => {
      const external: Params = request.externalId === null ? [] : [["ExternalId", request.externalId]];
      return parseSession("AssumeRole", await call("AssumeRole", request.role, [...roleParams(request), ...external], signal));
    },
    assumeRoleWithToken: async (request, token, signal) => {
      const params: Params = [...roleParams(request), ["WebIdentityToken", reveal(token)]];
      const answer = await call("AssumeRoleWithWebIdentity", request.role, params, signal, { confidential: [token] });
      return parseSession("AssumeRoleWithWebIdentity", answer);
    },
  };
}

const roleParams = ({ role, session, seconds }: RoleRequest): Params => [
  ["RoleArn", role],
  ["RoleSessionName", session],
  ...(seconds === null ? [] : [["DurationSeconds", String(seconds)] as const]),
];

function parseSession(op: string, answer: XmlNode): Fetched<AwsCredentials> {
  const given = answer.child("Credentials");
  const id = given?.childText("AccessKeyId");
  const secret = given?.childText("SecretAccessKey");
  const token = given?.childText("SessionToken");
  const expiresAt = Date.parse(given?.childText("Expiration") ?? "");
  if (!id || !secret || !token || Number.isNaN(expiresAt)) throw protocol(op, "the answer holds no credentials");
  return { value: { accessKeyId: id, secretAccessKey: redact(secret), sessionToken: redact(token) }, expiresAt };
}
