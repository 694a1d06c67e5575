/** The routings of a view, in the form that a proxy takes. */
import { passwordPathsOf } from "@aether/core/internal/delivery/routing/guards";
import type { Instance, RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { routingsInView } from "@aether/core/internal/delivery/routing/view-key";
import type { View } from "../../ports.ts";
import { buildGates, withPasswordsOverHttps } from "./gates.ts";
import { withHeaderSides } from "./header-sides.ts";
import { InstanceChecks } from "./instance-checks.ts";
import { splitIntoParts } from "./parts.ts";
import type { PasswordCache } from "./password-cache.ts";
import type { EntrancePorts, ProxyTable } from "./ports.ts";
import type { PrivatePaths } from "./private-paths.ts";

export interface Prepared {
  readonly forProxy: Pick<ProxyTable, "routings" | "gates">;
  /** The routings with an instance whose path has not been tried yet. They are not confirmed. */
  readonly untried: ReadonlySet<string>;
}

interface Kept extends Prepared {
  readonly view: View;
  readonly withPasswords: readonly RoutingView[];
  readonly instances: readonly Instance[];
  /** The `describe` of the paths to `instances`. */
  readonly ways: string | undefined;
  reviewAt: number;
}

/** The tunnels tell when a path opens or breaks, but not when they begin or cease to know a peer. */
const reviewMs = 5_000;

/** Preparing costs as much as there are routes, and the entrance asks at each poll. So the result is kept while nothing changes. */
export class PreparedRoutings {
  readonly #clock: EntrancePorts["clock"];
  readonly #passwords: PasswordCache;
  readonly #checks: InstanceChecks;
  #kept: Kept | null = null;

  constructor(ports: EntrancePorts, passwords: PasswordCache) {
    this.#clock = ports.clock;
    this.#passwords = passwords;
    this.#checks = new InstanceChecks(ports);
  }

  /** Call it when a password or a path has changed. */
  forget(): void {
    this.#kept = null;
  }

  /** `isStale`: no leader removes failing instances from the view, so the entrance checks them itself. */
  of(view: View, paths: PrivatePaths | undefined, isStale: boolean): Prepared {
    if (!isStale && this.#kept?.view === view && this.#hasSameWays(this.#kept, paths)) {
      this.#passwords.follow(this.#kept.withPasswords);
      return this.#kept;
    }
    const byId = readRoutings(view, paths);
    const inView = Object.values(byId);
    const untried = new Set(Object.entries(byId).flatMap(([id, routing]) => (paths?.hasUnknownPath(routing) ? id : [])));
    this.#passwords.follow(inView);
    const gates = inView.flatMap((routing) => buildGates(routing, this.#passwords.credentialsAt));
    const parts = Object.entries(this.#checks.filter(byId, isStale)).flatMap(([id, routing]) =>
      splitIntoParts(id, withHeaderSides(withPasswordsOverHttps(routing))),
    );
    const forProxy = { routings: Object.fromEntries(parts), ...(gates.length > 0 && { gates: Object.fromEntries(gates) }) };
    const isAboutToChange = isStale || untried.size > 0;
    const withPasswords = inView.filter((routing) => passwordPathsOf(routing).length > 0);
    const instances = Object.values(readRoutings(view, undefined)).flatMap(({ sides }) =>
      sides.flatMap((side) => side.instances),
    );
    const ways = paths?.describe(instances);
    const reviewAt = this.#clock.now() + reviewMs;
    this.#kept = isAboutToChange ? null : { forProxy, untried, view, withPasswords, instances, ways, reviewAt };
    return { forProxy, untried };
  }

  #hasSameWays(kept: Kept, paths: PrivatePaths | undefined): boolean {
    if (this.#clock.now() < kept.reviewAt) return true;
    kept.reviewAt = this.#clock.now() + reviewMs;
    return paths?.describe(kept.instances) === kept.ways;
  }
}

export function readRoutings(view: View, paths: PrivatePaths | undefined): Readonly<Record<string, RoutingView>> {
  const routings: Record<string, RoutingView> = Object.create(null);
  for (const [id, { level7Sides, ...routing }] of routingsInView.entries(view)) {
    const whole = { ...routing, sides: level7Sides ?? routing.sides };
    routings[id] = paths?.forEntrance(whole) ?? whole;
  }
  return routings;
}
