import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Listing } from "./listing.ts";
import { ReplicaStore } from "./store.ts";

const listingOf = (stamp: string): Listing =>
  new Map([["/", { type: "folder", path: "/", mode: 0o700, uid: 0, gid: 0, mtimeMs: 0, stamp }]]);

it.each([
  ["before", "old"],
  ["after", "new"],
])("a crash %s the commit of a set leaves the %s copy of each disk", async (when, stamp) => {
  const folder = mkdtempSync(join(tmpdir(), "aether-set-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const marker = join(folder, "marker");
  const stores = ["root", "data"].map((name) => new ReplicaStore(join(folder, name)));
  for (const store of stores) {
    mkdirSync(join(store.path, "chunks"), { recursive: true });
    await store.commit(listingOf("old"));
    await expect(store.commitTogether(listingOf("new"), marker, () => Promise.reject(new Error("crash")))).rejects.toThrow(
      "crash",
    );
  }
  if (when === "after") writeFileSync(marker, "");
  for (const store of stores) expect((await store.listing()).get("/")?.stamp).toBe(stamp);
});
