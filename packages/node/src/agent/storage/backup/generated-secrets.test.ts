import { expect, it } from "vitest";
import { packSecrets } from "./generated-secrets.ts";
import type { Job } from "./job.ts";
import type { Restic } from "./restic.ts";

it("a backup goes on without a secret that the members cannot open, and says so", async () => {
  const job = {
    order: { secrets: [{ path: "shop/db", use: "db PASSWORD 0" }] },
    outcome: {},
    signal: new AbortController().signal,
    fetchSecrets: async () => [{ fault: "another cluster has sealed it", isOutage: false }],
  };
  expect(await packSecrets(job as unknown as Job, {} as Restic)).toEqual([]);
  expect(job.outcome).toEqual({ missingSecrets: ["shop/db"] });
});
