/** Keeps one tenant, and all of them together, from taking all of something that a member has few of. */
import type { Writable } from "node:stream";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";

export class TenantShares {
  readonly #what: string;
  readonly #max: { readonly each: number; readonly all: number };
  readonly #taken = new Map<object, string>();

  /** `what` is a plural, for the refusal. */
  constructor(what: string, max: { readonly each: number; readonly all: number }) {
    this.#what = what;
    this.#max = max;
  }

  count(tenant: string): number {
    return [...this.#taken.values()].filter((each) => each === tenant).length;
  }

  /** Returns what gives the share back. The key of somebody with a scope begins with `~`. */
  take(tenant: string): (() => void) | Rejection {
    const holder = tenant.startsWith("~") ? "access" : "tenant";
    if (this.#taken.size >= this.#max.all || this.count(tenant) >= this.#max.each)
      return reject("too_many", `this member has no more ${this.#what} for your ${holder}`, "close one, or ask another member");
    const share = {};
    this.#taken.set(share, tenant);
    return () => void this.#taken.delete(share);
  }

  /** `holder` is an answer or a socket. */
  takeUntilClose(tenant: string, holder: Writable): Rejection | null {
    if (holder.destroyed) return reject("deadline", "the caller has gone");
    const release = this.take(tenant);
    if ("rejected" in release) return release;
    holder.once("close", release);
    return null;
  }
}
