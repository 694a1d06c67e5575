/** Checks a request or connection at its route's gate. ../gates.ts has the steps and their order. */
import type { IncomingMessage } from "node:http";
import { wildcardOver } from "@aether/core/internal/delivery/routing/plan";
import { isInSubnet, type Subnet } from "@aether/core/internal/kernel/ip";
import type { Gate } from "../gates.ts";
import { HashChecker } from "../hashes/checker.ts";
import { parseNetworks, parseVisitor } from "../networks.ts";
import { ownAnswers, pageType, passwordChallenge, preflightHeaders } from "../own-paths.ts";
import { digestOfToken, type Credentials } from "../passwords.ts";
import { canonicalPrefix, isAmbiguous } from "../path-spelling.ts";
import type { OwnAnswer } from "./router.ts";

/** `name` is the request's host, and `address` the visitor's. */
type Visit = Readonly<Record<"name" | "path" | "address", string>>;

const hashChecker = new HashChecker();
const refusals = {
  right: undefined,
  wrong: { status: 401, text: `${ownAnswers.unauthorized}\n`, headers: { "www-authenticate": passwordChallenge } },
  busy: { status: 503, text: `${ownAnswers.noPasswords}\n` },
};

/** The answer with the user's page in place of its text. */
export const withPage = (answer: OwnAnswer, page: string | undefined): OwnAnswer =>
  page === undefined ? answer : { ...answer, text: page, headers: { ...answer.headers, "content-type": pageType } };

export class GateCheck {
  readonly gate: Gate;
  readonly #allowed: readonly Subnet[] | undefined;
  readonly #allowedInMaintenance: readonly Subnet[] | undefined;

  constructor(gate: Gate) {
    this.gate = gate;
    this.#allowed = gate.allow && parseNetworks(gate.allow);
    this.#allowedInMaintenance = gate.maintenance && parseNetworks(gate.maintenance.allow);
  }

  admitsConnection = (address: string): boolean => admits(this.#allowed, address) && admits(this.#allowedInMaintenance, address);

  /** Undefined: the request passes. */
  validateRequest({ method, headers }: IncomingMessage, visit: Visit): OwnAnswer | undefined {
    const { credentials, preflightOrigins, maintenance } = this.gate;
    if (this.#isMisspelled(visit)) return { status: 400, text: `${ownAnswers.ambiguousPath}\n` };
    if (!admits(this.#allowed, visit.address)) return { status: 403, text: `${ownAnswers.forbidden}\n` };
    if (credentials === "unavailable") return refusals.busy;
    const isPreflight = method === "OPTIONS" && headers["access-control-request-method"] !== undefined;
    if (isPreflight && preflightOrigins?.includes(headers.origin ?? "") === true) return answerPreflight(headers);
    const refusal = credentials && validatePassword(credentials, headers.authorization ?? "", visit.address);
    if (refusal !== undefined) return refusal;
    if (maintenance === undefined || admits(this.#allowedInMaintenance, visit.address)) return undefined;
    const notice = { "retry-after": String(maintenance.retryAfterS), "cache-control": "no-store" };
    return withPage({ status: 503, text: `${ownAnswers.maintenance}\n`, headers: notice }, maintenance.page);
  }

  #isMisspelled({ name, path }: Visit): boolean {
    const { shadows } = this.gate;
    if (shadows === undefined) return false;
    const canonical = canonicalPrefix(path);
    const hosts = ["", name, wildcardOver(name)];
    return isAmbiguous(path) || shadows.some(({ host, prefix }) => hosts.includes(host) && canonical.startsWith(prefix));
  }
}

function validatePassword(credentials: Credentials, authorization: string, address: string): OwnAnswer | undefined {
  const token = /^basic +(\S+)$/i.exec(authorization)?.[1] ?? "";
  if (credentials.digests.includes(digestOfToken(token, credentials.salt))) return undefined;
  const verdict = hashChecker.check(credentials, token, address);
  if (typeof verdict === "string") return refusals[verdict];
  return { ...refusals.busy, afterWait: verdict.then((found) => refusals[found]) };
}

function answerPreflight(asked: IncomingMessage["headers"]): OwnAnswer {
  const headers: Record<string, string> = { ...preflightHeaders.fixed };
  for (const [name, source] of Object.entries(preflightHeaders.echoed)) {
    const value = asked[source];
    if (value !== undefined) headers[name] = value;
  }
  return { status: 200, text: "", headers };
}

function admits(networks: readonly Subnet[] | undefined, address: string): boolean {
  if (networks === undefined) return true;
  const ip = parseVisitor(address);
  return networks.some((network) => isInSubnet(ip, network));
}
