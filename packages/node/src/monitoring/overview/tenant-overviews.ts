/** One live overview for each tenant, and each person with a scope, that has a reader at this member. */
import type { Writable } from "node:stream";
import type { Rejection } from "@aether/core/internal/kernel/command";
import { TenantShares } from "../../base/http/tenant-shares.ts";
import { LiveOverview, type LiveParts } from "./live.ts";

export class TenantOverviews {
  readonly #parts: LiveParts;
  readonly #readers = new TenantShares("overviews", { each: 32, all: 192 });
  readonly #overviews = new Map<string, LiveOverview>();

  constructor(parts: LiveParts) {
    this.#parts = parts;
  }

  /** The overview goes with its last reader, so that nothing of it reaches a later tenant of the same name. */
  openFor(tenant: string, reader: Writable, name = `@${tenant}`): LiveOverview | Rejection {
    const refusal = this.#readers.takeUntilClose(tenant, reader);
    if (refusal !== null) return refusal;
    const overview = this.#overviews.get(tenant) ?? new LiveOverview({ ...this.#parts, reader: { name, role: "viewer" } });
    this.#overviews.set(tenant, overview);
    reader.once("close", () => {
      if (this.#readers.count(tenant) > 0) return;
      this.#overviews.delete(tenant);
      overview.stop();
    });
    return overview;
  }

  stop(): void {
    for (const overview of this.#overviews.values()) overview.stop();
  }
}
