import { expect, it, vi } from "vitest";
import type { FetchSecrets } from "../../workloads/resources/fetch-secrets.ts";
import { packSecrets, unpackSecrets } from "./data-secrets.ts";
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

/** Backs up secrets with these uses, and restores them for others. Gives the use whose value each restored secret gets. */
async function carry(backedUp: readonly string[], restored: readonly string[]): Promise<readonly unknown[]> {
  const restic = { readMasterKey: async () => ({ encrypt: "a2V5" }) } as unknown as Restic;
  const jobOf = (application: string, uses: readonly string[]) => {
    const secrets = uses.map((use, index) => ({ path: `${application}/${index}`, use }));
    const fetchSecrets: FetchSecrets = async (paths, toSeal) =>
      paths.map((_path, index) => ({ value: toSeal?.[index] ?? btoa(JSON.stringify(uses[index])) }));
    const { signal } = new AbortController();
    return { order: { secrets }, outcome: {}, signal, fetchSecrets, restic: async () => restic } as unknown as Job;
  };
  const [tag = ""] = await packSecrets(jobOf("shop", backedUp), restic);
  const restore = jobOf("staging", restored);
  await unpackSecrets(restore, { tags: new Map([["secrets", tag.slice("secrets=".length)]]) });
  return restore.outcome.sealedSecrets?.map(({ sealed }) => sealed) ?? [];
}

it.each([
  ["the same uses", ["db KEY 0", "web KEY 0"], ["web KEY 0", "db KEY 0"], ["web KEY 0", "db KEY 0"]],
  ["a service of another name", ["main PASSWORD 0", "main KEY 0"], ["db PASSWORD 0"], ["main PASSWORD 0"]],
  ["another variable", ["main PASSWORD 0"], ["db KEY 0"], []],
  ["two values that could fit", ["one KEY 0", "two KEY 0"], ["db KEY 0"], []],
  ["two secrets that could take the value", ["db KEY 0"], ["one KEY 0", "two KEY 0"], []],
])("another application gets only the values that are surely its own: %s", async (_title, backedUp, restored, expected) => {
  expect(await carry(backedUp, restored)).toEqual(expected);
});
