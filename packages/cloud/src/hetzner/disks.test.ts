import { flip, runPromise } from "effect/Effect";
import { describe, expect, it } from "vitest";
import { diskConformance, startMachine } from "../testing/disk-conformance.ts";
import { clusterLabels } from "../contract/labels.ts";
import type { HttpRequest } from "../http/transport.ts";
import { cluster, hetznerSpec, makeHetznerWorld } from "../testing/hetzner/world.ts";

diskConformance("hetzner", (machines) => {
  const world = makeHetznerWorld({ machines });
  return {
    ...world,
    specInOtherZone: (name) => Promise.resolve(hetznerSpec(name, { machine: { ...hetznerSpec(name).machine!, zone: "nbg1" } })),
    cause: (failure) => world.fake.volumes.cause(failure),
    diskNames: () => [...world.fake.volumes.all.values()].map(({ name }) => name),
  };
});

async function makeStory() {
  const world = makeHetznerWorld();
  const one = await startMachine(world.provider, hetznerSpec("n1"));
  const spec = { name: "data", beside: one.id, sizeGiB: 10, labels: clusterLabels(cluster.name) };
  return { ...world, one, spec, disks: world.provider.disks! };
}

const isDetach = ({ url }: HttpRequest): boolean => url.pathname.endsWith("/detach");

describe("Hetzner's volumes", () => {
  it("sends a detach whose answer is lost only once", async () => {
    const { fake, disks, client, one, spec } = await makeStory();
    const { ref } = await runPromise(disks.ensure(spec));
    await runPromise(disks.attach(ref, one.id));
    const lossy = client((request) => (isDetach(request) ? { kind: "drop-after" } : undefined)).disks!;
    expect(await runPromise(flip(lossy.detach(ref, one.id)))).toMatchObject({ _tag: "Transient", maybeApplied: true });
    expect(fake.calls.filter((call) => call.endsWith("/detach"))).toHaveLength(1);
    expect(disks.lateDetachMs).toBeGreaterThan(0);
  });

  it("does not repeat a refused detach once the volume is on another server", async () => {
    const { fake, disks, provider, client, one, spec } = await makeStory();
    const two = await startMachine(provider, hetznerSpec("n2"));
    const { ref } = await runPromise(disks.ensure(spec));
    await runPromise(disks.attach(ref, one.id));
    const volume = fake.volumes.all.get(Number(ref))!;
    const overtaken = client((request) => {
      if (!isDetach(request) || volume.server !== Number(one.id)) return undefined;
      volume.server = Number(two.id);
      return { kind: "refuse-before", status: 429, headers: {} };
    }).disks!;
    await runPromise(overtaken.detach(ref, one.id));
    expect((await runPromise(disks.get(ref))).machine).toBe(two.id);
  });

  it("detaches a volume whose attach has lost its answer and is still running", async () => {
    const { disks, clock, client, one, spec } = await makeStory();
    const { ref } = await runPromise(disks.ensure(spec));
    const lossy = client(({ method }) => (method === "POST" ? { kind: "drop-after" } : undefined)).disks!;
    await runPromise(flip(lossy.attach(ref, one.id)));
    await runPromise(disks.detach(ref, one.id));
    clock.advance(60_000);
    expect((await runPromise(disks.get(ref))).machine).toBeNull();
  });

  it("deletes a volume whose creation fails, so that a repeat makes another", async () => {
    const { fake, disks, spec } = await makeStory();
    fake.failNextAction = { code: "no_space_left_in_location", message: "no space left" };
    expect(await runPromise(flip(disks.ensure(spec)))).toMatchObject({ _tag: "Capacity" });
    expect(fake.leftovers()).toEqual(["server conform-n1"]);
    await runPromise(disks.ensure(spec));
    expect(fake.leftovers()).toEqual(["server conform-n1", "disk data"]);
  });

  it("deletes a volume whose creation has failed unseen", async () => {
    const { fake, disks, client, spec } = await makeStory();
    fake.failNextAction = { code: "action_failed", message: "failed" };
    const killed = client(({ method }) => (method === "POST" ? { kind: "kill-after" } : undefined)).disks!;
    await expect(runPromise(killed.ensure(spec))).rejects.toThrow("killed");
    expect(await runPromise(flip(disks.ensure(spec)))).toMatchObject({ _tag: "Deadline" });
    expect((await runPromise(disks.ensure(spec))).name).toBe("data");
  });

  it("tells the facts of a size, and the price of a GiB", async () => {
    const { provider } = makeHetznerWorld();
    expect(await runPromise(provider.describeSize!("cx33"))).toEqual({
      cpus: 4,
      memoryMiB: 8192,
      disksMax: 16,
      diskKind: "volume",
    });
    expect((await runPromise(provider.prices!)).volumeGiBMonthly?.("fsn1")).toBe(0.044);
  });
});
