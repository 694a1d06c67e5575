/** The client, the informer and the election against a real API server. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasKubernetes, KubeCluster } from "../testing/kube-cluster.ts";
import { Informer } from "./informer.ts";
import { whileLeading } from "./lease.ts";
import { secrets } from "./objects.ts";
import { WorkQueue } from "./work-queue.ts";

describe.skipIf(!hasKubernetes)("the client of Kubernetes", { timeout: 300_000 }, () => {
  const cluster = new KubeCluster();
  const named = (name: string) => ({ namespace: "kube-system", name });
  beforeAll(() => cluster.start(), 300_000);
  afterAll(() => cluster.dispose());

  it("one of five candidates leads, and the next when it has stopped", async () => {
    const stops = Array.from({ length: 5 }, () => new AbortController());
    const leading = new Set<number>();
    let most = 0;
    const ends = stops.map((stop, at) =>
      whileLeading(cluster.client, { ...named("test"), identity: `c${at}` }, stop.signal, async (signal) => {
        most = Math.max(most, leading.add(at).size);
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        leading.delete(at);
      }),
    );
    await expect.poll(() => leading.size).toBe(1);
    const [first = 0] = leading;
    stops[first]?.abort();
    await expect.poll(() => leading.size === 1 && !leading.has(first)).toBe(true);
    for (const stop of stops) stop.abort();
    expect([most, ...new Set(await Promise.all(ends))]).toEqual([1, "stopped"]);
  });

  it("an informer catches up after a restart of the server, and a leader that it cuts off gives up", async () => {
    const stop = new AbortController();
    const seen = new Map<string, string | undefined>();
    for (const name of ["kept", "deleted", "replaced"]) await cluster.client.create(secrets, { metadata: named(name) });
    const queue = new WorkQueue("test", async (name) => void seen.set(name, informer.get(named(name))?.metadata.uid));
    const informer = new Informer(cluster.client, secrets, { onChange: ({ metadata }) => queue.add(metadata.name) }, stop.signal);
    await informer.synced;
    queue.start(2);
    await expect.poll(() => seen.size).toBe(3);
    const kept = seen.get("kept");
    let killing: Promise<void> | undefined;
    const end = await whileLeading(cluster.client, { ...named("cut"), identity: "one" }, stop.signal, () => {
      killing = cluster.killApiServer();
      return new Promise(() => undefined);
    });
    expect(end).toBe("lost");
    await killing;
    await cluster.startApiServer();
    for (const name of ["deleted", "replaced"]) await cluster.client.remove(secrets, named(name));
    const { metadata } = await cluster.client.create(secrets, { metadata: named("replaced") });
    await expect.poll(() => Object.fromEntries(seen), { timeout: 60_000 }).toEqual({ kept, replaced: metadata.uid });
    stop.abort();
    await queue.stop();
  });
});
