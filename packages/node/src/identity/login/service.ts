/**
 * Serves `aether login` on the port for agents. No certificate leaves before its entry is committed. A login has two steps: `browser` or
 * `device` sends the person to the OpenID Connect provider, and `certificate` redeems the proof that comes back for a certificate. The
 * dashboard's page takes the same two steps, and gets no certificate. A CI job asks for the `audience`, and brings its token to `pipeline`.
 */
import { createPublicKey, hash, randomBytes, type KeyObject } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import type { LoginProof, LoginStart } from "@aether/core/internal/identity/dashboard-login/protocol";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { between, text } from "@aether/core/internal/kernel/fields";
import { RecordLogin } from "@aether/core/internal/identity/login/commands";
import { noProvider } from "@aether/core/internal/identity/login/decide";
import { chooseGrant } from "@aether/core/internal/identity/login/group-roles";
import {
  audienceOf,
  loginPath,
  type Issued,
  type LoginSteps,
  type RequestedGrant,
} from "@aether/core/internal/identity/login/protocol";
import { providerOf } from "@aether/core/internal/identity/login/provider";
import type { Session } from "@aether/core/internal/identity/login/state";
import { PersonRole } from "@aether/core/internal/identity/operator/events";
import { RecordPipelineLogin } from "@aether/core/internal/identity/pipeline/commands";
import { noTrustRule } from "@aether/core/internal/identity/pipeline/decide";
import { RuleName, trustRules } from "@aether/core/internal/identity/pipeline/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readPoint, submitAsMember, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { plainAddress } from "../../base/http/plain-address.ts";
import { sendProblem } from "../../base/http/problem.ts";
import type { ClusterCa } from "../../base/pki/cluster-ca.ts";
import { JobTokens } from "./job-tokens.ts";
import { authenticate, authorizationUrl, beginDeviceFlow, type Authenticated } from "./flows.ts";
import { StrangerLimits } from "./limits.ts";
import {
  loadClient,
  discover,
  LoginRefused,
  objectOf,
  type Client,
  type Discovery,
  type LookUpSecret,
} from "./provider-client.ts";
import { caPin, casIn } from "../../base/pki/ca-bundle.ts";

export interface LoginParts extends OperationDeps {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly tls: { authority(): Promise<ClusterCa> };
  readonly lookUpSecret?: LookUpSecret;
  readonly onRefused: (what: string, identity: string, address: string) => void;
}

const bodyBytesMax = 16 * 1024;
const bodyMs = 5_000;
/** The limit for a whole request, which may need four requests to the provider, two read barriers and a write. */
const answerMs = 45_000;
const discoveryKeptMs = 60_000;

const publicKey = text(1024);
const port = between(1, 65_535);
const BrowserRequest = Schema.Struct({ publicKey, port, challenge: text(128), state: text(128) });
const CertificateRequest = Schema.Struct({
  publicKey,
  proof: Schema.Union([
    Schema.Struct({ code: text(8192), verifier: text(128), port }),
    Schema.Struct({ deviceCode: text(8192) }),
  ]),
  role: Schema.optional(PersonRole),
  tenant: Schema.optional(text(64)),
  application: Schema.optional(text(64)),
});

const PipelineRequest = Schema.Struct({ publicKey, rule: RuleName, token: text(bodyBytesMax) });

const PageProof = Schema.Struct({
  code: text(8192),
  verifier: text(128),
  tenant: Schema.optional(text(64)),
  application: Schema.optional(text(64)),
});

export type LoginTerms = Pick<Session, "name" | "role" | "issue" | "until">;

const notOnDashboard = reject(
  "not_found",
  "people cannot log in on this dashboard",
  "an operator allows it: aether operator oidc set --help",
);

export class LoginService {
  readonly #parts: LoginParts;
  /** Rate limits for callers who are not authenticated. */
  readonly #limits = new StrangerLimits();
  readonly #jobTokens = new JobTokens();
  #cachedDiscovery: { readonly key: string; readonly at: number; readonly discovery: Discovery } | null = null;

  constructor(parts: LoginParts) {
    this.#parts = parts;
  }

  /** Answers one request, and never rejects. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = request;
    const address = plainAddress(socket.remoteAddress);
    const timer = setTimeout(() => socket.destroy(), answerMs).unref();
    socket.once("close", () => clearTimeout(timer));
    const answer = await this.#guarded(address, async () =>
      this.#step(`${request.method} ${request.url}`, await readBody(request), address),
    );
    if ("rejected" in answer) sendProblem(response, answer);
    else response.writeHead(200, { "content-type": "application/json" }).end(`${JSON.stringify(answer)}\n`);
  }

  /** The provider at which people may log in on the dashboard, by this member's own rows. */
  pageProvider(): { readonly issuer: string } | Rejection {
    const provider = providerOf(this.#parts.store.world);
    return provider?.dashboard === true ? { issuer: provider.issuer } : notOnDashboard;
  }

  /** `origin` is the page's. The provider checks that its redirect URI is registered. */
  beginOnPage(origin: string, address: string): Promise<LoginStart | Rejection> {
    return this.#guarded(address, async () => {
      const [provider, discovery] = await this.#provider(true);
      const verifier = randomBytes(32).toString("base64url");
      const state = randomBytes(16).toString("base64url");
      const url = authorizationUrl(
        provider,
        discovery,
        { origin, verifier },
        { challenge: hash("sha256", verifier, "base64url"), state },
      );
      return { url, issuer: provider.issuer, state, verifier };
    });
  }

  endOnPage(origin: string, body: unknown, address: string): Promise<LoginTerms | Rejection> {
    return this.#guarded(address, async () => {
      const { code, verifier, tenant, application }: LoginProof = parse(PageProof, body);
      const [provider, discovery] = await this.#provider(true);
      const person = await authenticate(provider, discovery, { origin, verifier }, { code, verifier });
      if ("pending" in person) throw new LoginRefused("unauthenticated", "the provider has not finished the login");
      return this.#record(provider, person, { tenant, application }, address);
    });
  }

  /** Runs a step within the limits for strangers, and counts its refusal. */
  async #guarded<A>(address: string, step: () => Promise<A>): Promise<A | Rejection> {
    try {
      if (!this.#limits.admits(address, performance.now()))
        throw new LoginRefused("too_many", "this member gets too many login requests", "try again in a minute");
      return await step();
    } catch (error) {
      const failed = reject("not_ready", `${this.#parts.node} cannot log people in: ${errorText(error)}`, "ask another member");
      const rejection = error instanceof LoginRefused ? error.rejection : failed;
      this.#parts.onRefused(`login: ${rejection.reason}`, "", address);
      return rejection;
    }
  }

  async #step(step: string, body: unknown, address: string): Promise<LoginSteps[keyof LoginSteps]["answer"]> {
    switch (step) {
      case `POST ${loginPath}/browser`: {
        const request = parse(BrowserRequest, body);
        const [provider, discovery] = await this.#provider();
        return {
          url: authorizationUrl(provider, discovery, parsePublicKey(request.publicKey), request),
          issuer: provider.issuer,
        };
      }
      case `POST ${loginPath}/device`:
        return beginDeviceFlow(...(await this.#provider()));
      case `POST ${loginPath}/certificate`:
        return this.#certify(parse(CertificateRequest, body), address);
      case `POST ${loginPath}/audience`:
        return { audience: audienceOf(caPin((await this.#parts.tls.authority()).certificate)) };
      case `POST ${loginPath}/pipeline`:
        return this.#certifyJob(parse(PipelineRequest, body), address);
      default:
        throw new LoginRefused("not_found", "there is no such step of a login", "use aether login");
    }
  }

  async #certify(request: typeof CertificateRequest.Type, from: string): Promise<LoginSteps["certificate"]["answer"]> {
    const key = parsePublicKey(request.publicKey);
    // The proof can be redeemed only once. So the quorum and the CA are checked first: a member that cannot finish must leave it to another.
    const [provider, discovery] = await this.#provider();
    const ca = await this.#parts.tls.authority();
    const person = await authenticate(provider, discovery, key, request.proof);
    if ("pending" in person) return person;
    return this.#issue(ca, key, person.account, await this.#record(provider, person, request, from));
  }

  async #certifyJob(request: typeof PipelineRequest.Type, from: string): Promise<Issued> {
    const { store, tls } = this.#parts;
    const key = parsePublicKey(request.publicKey);
    const index = await readPoint(this.#parts, "linearizable");
    if (typeof index !== "number") throw refusedFor(index);
    const rule = store.world.get(trustRules, request.rule)?.row.rule;
    if (rule === undefined) throw refusedFor(noTrustRule(request.rule));
    const ca = await tls.authority();
    const audiences = casIn(ca.trusted ?? ca.certificate)
      .map(caPin)
      .map(audienceOf);
    const { tokenDigest, job } = await this.#jobTokens.verify(rule, audiences, request);
    const terms = await this.#commit(RecordPipelineLogin.unparsed(request.rule, { rule, tokenDigest, job, from }));
    return this.#issue(ca, key, job.repository, terms);
  }

  async #issue(ca: ClusterCa, key: KeyObject, account: string, terms: LoginTerms): Promise<Issued> {
    const { cluster } = this.#parts;
    const pem = key.export({ type: "spki", format: "pem" });
    const certificate = await ca.certify({ clusterId: cluster.id, hosts: [], days: 1, ...terms }, pem);
    return { cluster: cluster.name, account, certificate, ca: ca.trusted ?? ca.certificate };
  }

  async #record(
    { issuer, clientId, grants }: Client,
    person: Authenticated,
    wanted: RequestedGrant,
    from: string,
  ): Promise<LoginTerms> {
    const { subject, account, groups } = person;
    const grant = chooseGrant(grants, account, groups, wanted);
    if ("rejected" in grant) throw refusedFor(grant);
    const id = hash("sha256", `${issuer}\n${subject}`).slice(0, 10);
    return this.#commit(RecordLogin.unparsed(id, { issuer, clientId, subject, account, grant, from }));
  }

  async #commit(login: Command): Promise<LoginTerms> {
    const written = await submitAsMember(this.#parts, login);
    if ("rejected" in written) throw refusedFor(written);
    // A member refuses a login that it has not applied, and the person's next command may come here.
    await readPoint(this.#parts, "linearizable");
    return written.answer as LoginTerms;
  }

  /** The provider's settings as of a read barrier, and its metadata, which is cached for `discoveryKeptMs`. */
  async #provider(isForPage = false): Promise<[Client, Discovery]> {
    const index = await readPoint(this.#parts, "linearizable");
    if (typeof index !== "number") throw refusedFor(index);
    const settings = providerOf(this.#parts.store.world);
    if (isForPage && settings?.dashboard !== true) throw refusedFor(notOnDashboard);
    if (settings === undefined) throw refusedFor(noProvider);
    // The caller is not authenticated yet, so the error reveals nothing of the member's files.
    const provider = await loadClient(settings, this.#parts.lookUpSecret).catch(() => {
      throw new LoginRefused("not_ready", `${this.#parts.node} does not have the client's secret`);
    });
    const key = `${provider.issuer}\n${provider.ca}`;
    const at = performance.now();
    const cached = this.#cachedDiscovery;
    if (cached?.key === key && at - cached.at < discoveryKeptMs) return [provider, cached.discovery];
    const discovery = await discover(provider);
    this.#cachedDiscovery = { key, at, discovery };
    return [provider, discovery];
  }
}

const refusedFor = ({ reason, message, hint }: Rejection): LoginRefused => new LoginRefused(reason, message, hint);

async function readBody(request: IncomingMessage): Promise<unknown> {
  // Negated, so that a missing header (NaN) is refused too.
  if (!(Number(request.headers["content-length"]) <= bodyBytesMax))
    throw new LoginRefused("too_large", `a login request needs a Content-Length of at most ${bodyBytesMax}`, "use aether login");
  const timer = setTimeout(() => request.destroy(), bodyMs).unref();
  const chunks = (await request.toArray().finally(() => clearTimeout(timer))) as Buffer[];
  return objectOf(Buffer.concat(chunks).toString());
}

function parse<A>(schema: Schema.Codec<A, unknown>, body: unknown): A {
  const result = Schema.decodeUnknownResult(schema)(body);
  if (Result.isSuccess(result)) return result.success;
  throw new LoginRefused("invalid", formatIssues(result.failure.issue).join("; "), "use aether login");
}

function parsePublicKey(pem: string): KeyObject {
  try {
    const key = createPublicKey(pem);
    if (key.asymmetricKeyDetails?.namedCurve === "prime256v1") return key;
  } catch {
    // Refused below, like a key of another kind.
  }
  throw new LoginRefused("invalid", "publicKey is not a P-256 key in PEM", "use aether login");
}
