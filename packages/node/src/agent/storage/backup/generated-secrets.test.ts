import { expect, it, vi } from "vitest";
import type { FetchSecrets } from "../../workloads/resources/fetch-secrets.ts";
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

it("all secrets are asked for at once, so an outage is waited out only once", async () => {
  const secrets = ["shop/db", "shop/key"].map((path) => ({ path, use: path }));
  const fetchSecrets = vi.fn<FetchSecrets>(async (paths) => paths.map(() => ({ fault: "it is removed", isOutage: false })));
  const job = { order: { secrets }, outcome: {}, signal: new AbortController().signal, fetchSecrets };
  await packSecrets(job as unknown as Job, {} as Restic);
  expect(fetchSecrets).toHaveBeenCalledOnce();
});
