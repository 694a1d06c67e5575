/**
 * Makes links, turns them into sessions, and tells whose token a request carries (docs/internals/monitoring.md). A link has a
 * one-time code. Signing in with it turns the same row into a session, with a new secret for the browser's token.
 */
import { hash, randomBytes } from "node:crypto";
import { supports } from "@aether/core/internal/cluster/cluster/state";
import {
  CreateDashboardLink,
  EndDashboardSession,
  OpenDashboardSession,
} from "@aether/core/internal/identity/dashboard-login/commands";
import { linkRefusal } from "@aether/core/internal/identity/dashboard-login/decide";
import { ttlMsDefault } from "@aether/core/internal/identity/dashboard-login/protocol";
import type { LinkAnswer, LinkRequest } from "@aether/core/internal/identity/dashboard-login/routes";
import { dashboards, isValid, type DashboardRow } from "@aether/core/internal/identity/dashboard-login/state";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { Stored } from "@aether/core/internal/kernel/world";
import type { PersonRole } from "@aether/core/internal/kernel/person";
import { waitUntil } from "@aether/system/internal/wait";
import { readPoint, submitAsMember, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { StrangerLimits } from "../../identity/login/limits.ts";
import type { LoginTerms } from "../../identity/login/service.ts";
import { outsideScope, rightsOf } from "@aether/core/internal/identity/scope/rights";
import type { Rights } from "@aether/core/internal/kernel/access-rights";

/** What a certificate says of its holder. */
export interface Person {
  readonly name: string;
  readonly role: PersonRole;
  readonly issue: number;
  readonly notAfter: number;
  /** There is no certificate: the person has logged in on the page. */
  readonly ownLogin?: true;
}

export interface SessionParts extends OperationDeps {
  /** Cluster time. */
  readonly clock: () => number;
  /** Why this member refuses the person's certificate, or null. */
  readonly checkAccess: (person: Person) => Rejection | null;
}

export interface Browser {
  readonly address: string;
  /** From `identifyBrowser`. */
  readonly id: string;
}

export type Session = Stored<DashboardRow>;

export interface Opened {
  readonly token: string;
  readonly row: DashboardRow;
}

/** ID.INDEX.SECRET. The index is that of the entry with the secret's hash: a member that has not applied it cannot verify the credential yet. */
const credentialPattern = /^([0-9a-f]{12})\.(\d{1,15})\.([\w-]{43})$/;
const catchUpMs = 2_000;
/** The most requests that wait for this member to catch up. Anybody can name a future index, in any number of pipelined requests. */
const waitingMax = 256;

const signedOut = reject(
  "unauthenticated",
  "this browser is not signed in, or its session has ended",
  "make a new link: aether dashboard",
);
const memberBehind = reject("not_ready", "this member does not know the session yet", "ask again, or ask another member");

const drawSecret = (): string => randomBytes(32).toString("base64url");
const hashSecret = (secret: string): string => hash("sha256", secret, "hex");

export class Sessions {
  readonly #parts: SessionParts;
  readonly #limits = new StrangerLimits();
  #waiting = 0;

  constructor(parts: SessionParts) {
    this.#parts = parts;
  }

  /** `wanted.direct` asks the members to open their port for browsers. */
  async createLink(person: Person, wanted: LinkRequest): Promise<Omit<LinkAnswer, "origin" | "fault"> | Rejection> {
    const { role = person.role, ttlMs = ttlMsDefault, direct = false } = wanted;
    if (role === "operator" && person.role !== "operator")
      return reject("forbidden", `${person.name} is a viewer, and cannot make an operator's link`, "leave out --role");
    if (direct && person.role !== "operator")
      return reject("forbidden", `${person.name} is a viewer, and cannot have the members open a port`, "leave out --direct");
    if (direct && tenantOf(person) !== undefined)
      return reject("forbidden", "a tenant's people cannot have the members open a port", "leave out --direct");
    const { scope } = this.rightsOf(person.name);
    if (direct && scope !== undefined) return { ...outsideScope(scope, "the members' ports"), hint: "leave out --direct" };
    if (!this.#limits.admits(person.name, performance.now()))
      return reject("too_many", "too many links were asked for", "wait a minute");
    const id = randomBytes(6).toString("hex");
    const secret = drawSecret();
    const written = await this.#submit(CreateDashboardLink.of(id, { ...person, role, ttlMs, direct, hash: hashSecret(secret) }));
    if ("rejected" in written) return written;
    await this.#catchUp(written.index);
    const { until } = written.answer as { readonly until: number };
    return { id, name: person.name, role, code: `${id}.${written.index}.${secret}`, expires: until };
  }

  /** Only a code that this member's own rows accept reaches the leader, which decides who was first. */
  async signIn(code: string, { address, id }: Browser): Promise<Opened | Rejection> {
    const link = await this.#find(code, "link");
    if ("rejected" in link) return link === signedOut ? linkRefusal : link;
    const secret = drawSecret();
    const browser = supports(this.#parts.store.world, "browserSignOut") ? { browser: hashSecret(id) } : {};
    const written = await this.#submit(
      OpenDashboardSession.of(link.id, { linkHash: link.row.hash, hash: hashSecret(secret), from: address, ...browser }),
    );
    if ("rejected" in written) return written;
    return {
      token: `${link.id}.${written.index}.${secret}`,
      row: { ...link.row, ...(written.answer as { readonly until: number }) },
    };
  }

  /** For somebody who has just logged in on the page. The link never leaves this member. */
  async signInAs({ until, ...person }: LoginTerms, browser: Browser): Promise<Opened | Rejection> {
    const link = await this.createLink({ ...person, notAfter: until, ownLogin: true }, {});
    return "rejected" in link ? link : this.signIn(link.code, browser);
  }

  rightsOf(name: string): Rights {
    return rightsOf(this.#parts.store.world, name);
  }

  authenticate(token: string): Promise<Session | Rejection> {
    return this.#find(token, "session");
  }

  /** Whether a session that was authenticated before still holds. */
  holds({ id, row }: Session): boolean {
    return !("rejected" in this.#verifySession(id, row.hash, "session"));
  }

  /**
   * Whether a session or a link is still valid. Its row alone does not tell: that stays until it expires, also when its person has lost
   * access.
   */
  isLive(stored: Session): boolean {
    return !("rejected" in this.#verifySession(stored.id, stored.row.hash, stored.row.state));
  }

  /** Another tab may hold an earlier session with more rights. That one ends first, so that a failure leaves the page able to try again. */
  async signOut(session: Session): Promise<Rejection | null> {
    const { browser } = session.row;
    const all = browser === undefined ? [] : [...this.#parts.store.world.all(dashboards)];
    const others = all.filter(({ id, row }) => row.browser === browser && id !== session.id);
    const refusals = await Promise.all(others.map((other) => this.#end(other)));
    return refusals.find((refusal) => refusal !== null) ?? this.#end(session);
  }

  async #end({ id }: Session): Promise<Rejection | null> {
    const written = await this.#submit(EndDashboardSession.of(id, {}));
    if ("rejected" in written) return written.reason === "not_found" ? null : written;
    await this.#catchUp(written.index);
    return null;
  }

  /** To anybody but its person, a session does not exist. */
  async endOwn(id: string, name: string): Promise<{ readonly ended: boolean } | Rejection> {
    const index = await readPoint(this.#parts, "linearizable");
    if (typeof index !== "number") return index;
    const session = this.#parts.store.world.get(dashboards, id);
    return session?.row.name === name ? ((await this.#end(session)) ?? { ended: true }) : { ended: false };
  }

  /** The link or the session that a code or a token stands for. */
  async #find(credential: string, state: DashboardRow["state"]): Promise<Session | Rejection> {
    const [, id, index, secret = ""] = credentialPattern.exec(credential) ?? [];
    if (id === undefined) return signedOut;
    return (await this.#catchUp(Number(index))) ? this.#verifySession(id, hashSecret(secret), state) : memberBehind;
  }

  /** The hash is public, so comparing it need not take constant time. */
  #verifySession(id: string, secretHash: string, state: DashboardRow["state"]): Session | Rejection {
    const { store, clock, checkAccess } = this.#parts;
    const stored = store.world.get(dashboards, id);
    if (stored?.row.state !== state || stored.row.hash !== secretHash || !isValid(store.world, stored, clock())) return signedOut;
    return checkAccess(stored.row) ?? stored;
  }

  /** Waits until this member has applied the entry. False after `catchUpMs`, or at once when too many requests wait. */
  async #catchUp(index: number): Promise<boolean> {
    const { store } = this.#parts;
    if (store.applied >= index || this.#waiting >= waitingMax) return store.applied >= index;
    this.#waiting++;
    await waitUntil(() => store.applied >= index, catchUpMs);
    this.#waiting--;
    return store.applied >= index;
  }

  #submit(command: Command): ReturnType<typeof submitAsMember> {
    return submitAsMember(this.#parts, command);
  }
}
