/**
 * Fetches the passwords that the routes name, in the background, and keeps their digests through a boot. A route is closed while it has none.
 * Passwords stay in use through an outage of the members, but not once the entrance knows that their secret has changed or is gone.
 */
import { isDeepStrictEqual } from "node:util";
import { formatClosure } from "@aether/core/internal/delivery/routing/closure";
import { passwordPathsOf } from "@aether/core/internal/delivery/routing/guards";
import type { RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { parseCredentials, type Credentials } from "./passwords.ts";
import type { EntrancePorts } from "./ports.ts";

interface CachedPasswords {
  /** The secret's revision in the view. 0 for one of an outside store. */
  revision: number;
  /** `revision` is the one that the view had when they were fetched. */
  held: { readonly revision: number; readonly credentials: Credentials } | null;
  fault: string | null;
  isFetching: boolean;
  nextAt: number;
}

type CachePorts = Pick<EntrancePorts, "clock" | "log" | "readSecret" | "passwordCopy">;

const retryMs = 2_000;
/** The cluster does not see a change in an outside store. */
const rereadMs = 60_000;
const fetchesMax = 2;

export class PasswordCache {
  /** Wait for it before the first call of `follow`. */
  readonly loaded: Promise<void>;
  readonly #ports: CachePorts;
  readonly #onFetched: () => void;
  readonly #byPath = new Map<string, CachedPasswords>();
  /** Credentials as JSON by "revision path", as they are on disk or on their way there. */
  #copy: ReadonlyMap<string, string> = new Map();
  #saving: Promise<void>;
  #fetches = 0;

  constructor(ports: CachePorts, onFetched: () => void) {
    this.#ports = ports;
    this.#onFetched = onFetched;
    this.loaded = this.#saving = this.#load();
  }

  get faults(): readonly string[] {
    return [...this.#byPath].flatMap(([path, { held, fault }]) =>
      held === null && fault !== null ? [formatClosure(path, fault)] : [],
    );
  }

  credentialsAt = (path: string): Credentials | "unavailable" => this.#byPath.get(path)?.held?.credentials ?? "unavailable";

  /** Begins to fetch what is missing or outdated, and forgets what these routings do not name, also on the disk. */
  follow(routings: readonly RoutingView[]): void {
    const wanted = new Map<string, number>();
    for (const routing of routings)
      for (const path of passwordPathsOf(routing))
        wanted.set(path, Math.max(wanted.get(path) ?? 0, routing.passwordRevisions?.[path] ?? 0));
    for (const path of this.#byPath.keys()) if (!wanted.has(path)) this.#byPath.delete(path);
    for (const [path, revision] of wanted) {
      const cached = this.#byPath.getOrInsertComputed(path, () => this.#fromCopy(path, revision));
      if (cached.revision !== revision) Object.assign(cached, { revision, nextAt: 0 });
      if (!cached.isFetching && cached.nextAt <= this.#ports.clock.now() && this.#fetches < fetchesMax)
        void this.#fetch(path, cached);
    }
    this.#save();
  }

  /** Resolves when the pending writes are done. */
  close = (): Promise<void> => this.#saving;

  #fromCopy(path: string, revision: number): CachedPasswords {
    const stored = this.#copy.get(`${revision} ${path}`);
    const held = stored === undefined ? null : { revision, credentials: JSON.parse(stored) as Credentials };
    return { revision, held, fault: null, isFetching: false, nextAt: 0 };
  }

  async #fetch(path: string, cached: CachedPasswords): Promise<void> {
    const { revision } = cached;
    let pauseMs = revision === 0 ? rereadMs : Infinity;
    cached.isFetching = true;
    this.#fetches++;
    try {
      const text = await this.#ports.readSecret(path);
      const parsed = parseCredentials(text, cached.held?.credentials.salt);
      cached.held = "fault" in parsed ? null : { revision, credentials: parsed };
      cached.fault = "fault" in parsed ? parsed.fault : null;
    } catch (error) {
      const isOutage = (error as { readonly isOutage?: boolean }).isOutage === true;
      if (!isOutage || cached.held?.revision !== cached.revision) cached.held = null;
      cached.fault = reasonOf(error);
      pauseMs = retryMs;
    }
    // The secret may have changed again during the fetch.
    cached.nextAt = cached.revision === revision ? this.#ports.clock.now() + pauseMs : 0;
    cached.isFetching = false;
    this.#fetches--;
    this.#onFetched();
  }

  async #load(): Promise<void> {
    try {
      this.#copy = (await this.#ports.passwordCopy?.load()) ?? this.#copy;
    } catch (error) {
      this.#ports.log.warn("passwords-not-loaded", { why: reasonOf(error) });
    }
  }

  #save(): void {
    const copy = new Map<string, string>();
    for (const [path, { held }] of this.#byPath)
      if (held !== null) copy.set(`${held.revision} ${path}`, JSON.stringify(held.credentials));
    if (isDeepStrictEqual(copy, this.#copy)) return;
    this.#copy = copy;
    this.#saving = this.#saving
      .then(() => this.#ports.passwordCopy?.save(copy))
      .catch((error: unknown) => this.#ports.log.warn("passwords-not-saved", { why: reasonOf(error) }));
  }
}
