import { expect, it, onTestFinished, vi } from "vitest";
import { machines } from "../kinds/provider.ts";
import { edgeProfiles } from "../kinds/resources.ts";
import { KubeError, type KubeClient } from "./client.ts";
import { Informer } from "./informer.ts";
import type { Resource } from "./objects.ts";

/** Resolves after the server has refused the list twice. */
async function refuse(resource: Resource, status: number) {
  const stop = new AbortController();
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    stop.abort();
    write.mockRestore();
  });
  const list = vi.fn<() => Promise<never>>(() => Promise.reject(new KubeError(status, "refused")));
  const informer = new Informer(
    { list } as unknown as KubeClient,
    resource,
    { onChange: () => {}, isOptional: true },
    stop.signal,
  );
  let isSynced = false;
  void informer.synced.then(() => (isSynced = true));
  await vi.waitUntil(() => list.mock.calls.length >= 2, { timeout: 5_000 });
  return { isSynced, lines: write.mock.calls.map(([line]) => JSON.parse(String(line)) as unknown) };
}

it.for([403, 404])("an optional kind holds up nothing with status %i, and is logged once", async (status) => {
  const lines = [{ event: "kind-not-watched", kind: "EdgeProfile" }];
  expect(await refuse(edgeProfiles, status)).toMatchObject({ isSynced: true, lines });
});

it("owners that the operator may not read do not count as missing", async () => {
  expect(await refuse(machines, 403)).toMatchObject({ isSynced: false });
});
