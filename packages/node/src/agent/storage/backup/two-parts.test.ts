import { expect, it } from "vitest";
import type { Stored } from "./restic-output.ts";
import { hasFiles, joinBackups, secondHostOf } from "./two-parts.ts";

const part = (host: string, ...tags: readonly string[]): Stored => ({
  id: host,
  at: 1,
  host,
  tags: new Map(["capture", ...tags].map((tag) => [tag, "true"])),
});

it("a backup whose first part is empty has files unless nothing has changed since", () => {
  const first = part("db.0.data", "empty");
  const host = secondHostOf(first.host);
  expect(joinBackups([part(host), first]).map(hasFiles)).toEqual([true]);
  expect(joinBackups([part(host, "unchanged"), first]).map(hasFiles)).toEqual([false]);
});
