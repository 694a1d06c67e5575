/** One live overview for each tenant, and each person with a scope, that has a reader at this member. */
import type { Writable } from "node:stream";
import type { Rejection } from "@aether/core/internal/kernel/command";
import { TenantShares } from "../../base/http/tenant-shares.ts";
import { LiveOverview, type LiveParts } from "./live.ts";

export class TenantOverviews {
  readonly #parts: LiveParts;
  readonly #readers = new TenantShares("overviews", { each: 32, all: 192 });
  readonly #overviews = new Map<string, { readonly overview: LiveOverview; readers: number }>();

  constructor(parts: LiveParts) {
    this.#parts = parts;
  }

  takeShare = (tenant: string, reader: Writable): Rejection | null => this.#readers.takeUntilClose(tenant, reader);

  /** The overview goes with its last reader, so that nothing of it reaches a later tenant of the same name. */
  openFor(tenant: string, reader: Writable, name = `@${tenant}`): LiveOverview | Rejection {
    const refusal = this.takeShare(tenant, reader);
    if (refusal !== null) return refusal;
    // The jobs of a trust rule have one share, but an overview reads with the login of one job, which ends before the others.
    const key = tenant.startsWith("~") ? `~${name}` : tenant;
    const open = this.#overviews.get(key) ?? {
      overview: new LiveOverview({ ...this.#parts, reader: { name, role: "viewer" } }),
      readers: 0,
    };
    this.#overviews.set(key, open);
    open.readers++;
    reader.once("close", () => {
      if (--open.readers > 0) return;
      this.#overviews.delete(key);
      open.overview.stop();
    });
    return open.overview;
  }

  stop(): void {
    for (const { overview } of this.#overviews.values()) overview.stop();
  }
}
