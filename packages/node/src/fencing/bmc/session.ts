/**
 * A login at a management processor: a BMC, a PDU or a chassis manager. It begins with the first request, is renewed when it has expired,
 * and ends with `close`.
 */
import { systemClock, type Clock } from "@aether/cloud/internal/contract/clock";
import { Connection, type Endpoint, type Headers, type Reply, type Request } from "./connection.ts";
import { quote } from "./quote.ts";
import { isRefused, Refused } from "./refused.ts";

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

export interface Login {
  readonly headers: Headers;
  /** The URL of the session. A DELETE on it logs out. */
  readonly link?: string | undefined;
}

/** What differs between the APIs. */
export interface Dialect {
  readonly headers?: Headers;
  /** `send` throws {@link Refused} unless the status is 2xx. */
  logIn(credentials: Credentials, send: (request: Request) => Promise<Reply>): Promise<Login>;
  /** The words in the body of a refusal. */
  explain(body: unknown): string;
  /** Whether nothing was done, and the same request may succeed soon. Default: the status is 503 or 429. */
  isBusy?(reply: Reply): boolean;
}

export interface Pace extends Pick<Clock, "sleep"> {
  readonly exchangeMs: number;
}
export const realPace: Pace = { sleep: systemClock.sleep, exchangeMs: 15_000 };

export const hasBusyStatus = ({ status }: Reply): boolean => status === 503 || status === 429;

export const basicLogin = ({ user, password }: Credentials): Login => ({
  headers: { Authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}` },
});

const busyPausesMs = [500, 1_000, 2_000, 4_000];
const retryAfterMsMax = 5_000;
const logOutMs = 10_000;

export class Session {
  readonly origin: string;
  readonly #connection: Connection;
  readonly #credentials: Credentials;
  readonly #dialect: Dialect;
  readonly #signal: AbortSignal;
  readonly #pace: Pace;
  #login: Login | undefined;

  /** `password` is the value, not a reference. */
  constructor(access: Endpoint & Credentials, dialect: Dialect, signal: AbortSignal, pace: Pace) {
    this.#connection = new Connection(access, pace.exchangeMs);
    this.origin = this.#connection.origin;
    this.#credentials = access;
    this.#dialect = dialect;
    this.#signal = signal;
    this.#pace = pace;
  }

  async get(link: string): Promise<unknown> {
    const { body } = await this.send({ method: "GET", link });
    if (body === undefined) throw new Error(`${this.origin} answers GET ${this.quote(link)} with no JSON`);
    return body;
  }

  /** Calls must not overlap. Throws {@link Refused} unless the status is 2xx. A refused password is not tried twice: devices lock accounts. */
  async send(request: Request): Promise<Reply> {
    // Only a session from an earlier request can have expired. A 401 right after a login is final, so the call below recurs only once.
    const mayExpire = this.#login?.link !== undefined;
    // An abort lets the POST of a login finish, since only its answer names the session to delete.
    this.#login ??= await this.#dialect.logIn(this.#credentials, (step) => this.#send(step, this.#signal, step.method === "GET"));
    try {
      return await this.#send(request, this.#signal);
    } catch (error) {
      if (!mayExpire || !isRefused(error, 401)) throw error;
      await this.#logOut();
      return this.send(request);
    }
  }

  sleep(ms: number): Promise<void> {
    return this.#pace.sleep(ms, this.#signal);
  }

  /** Makes the device's words fit for a message, with the password and the session's tokens masked. */
  quote(text: string): string {
    return quote(text, [...Object.values(this.#login?.headers ?? {}), this.#credentials.password]);
  }

  /** Works after an abort, and never fails. */
  async close(): Promise<void> {
    await this.#logOut();
    this.#connection.close();
  }

  /** If it fails, the session expires by itself. */
  async #logOut(): Promise<void> {
    const link = this.#login?.link;
    if (link !== undefined) await this.#send({ method: "DELETE", link }, AbortSignal.timeout(logOutMs)).catch(() => undefined);
    this.#login = undefined;
  }

  /** Repeats the request after each of `busyPausesMs` while the device is busy. */
  async #send(request: Request, signal: AbortSignal, isInterruptible = true): Promise<Reply> {
    const headers = { ...this.#dialect.headers, ...this.#login?.headers, ...request.headers };
    for (let attempt = 0; ; attempt++) {
      signal.throwIfAborted();
      const reply = await this.#connection.send({ ...request, headers }, isInterruptible ? signal : undefined);
      if (reply.status < 300) return reply;
      const pauseMs = busyPausesMs[attempt];
      // A reading changes nothing, so it is repeated after any error of the device's own, as sushy does (connector.py).
      const isTransient = request.method === "GET" && [500, 502, 504].includes(reply.status);
      const isWorthRepeating = (): boolean => isTransient || (this.#dialect.isBusy?.(reply) ?? hasBusyStatus(reply));
      if (pauseMs === undefined || !isWorthRepeating()) throw this.#refusal(request, reply);
      const askedMs = Number(reply.header("retry-after")) * 1_000 || 0;
      await this.#pace.sleep(Math.max(pauseMs, Math.min(askedMs, retryAfterMsMax)), signal);
    }
  }

  #refusal({ method, link }: Request, reply: Reply): Refused {
    const words = this.quote(this.#dialect.explain(reply.body));
    const remedy = [401, 403].includes(reply.status)
      ? `; check the password and the rights of user ${this.#credentials.user}`
      : "";
    const answer = words === "" ? reply.status : `${reply.status} (${words})`;
    return new Refused(`${this.origin} answers ${method} ${this.quote(link)} with ${answer}${remedy}`, reply);
  }
}
