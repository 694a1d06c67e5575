/** Stories for `droppedFields` that use only the providers' contract. Each returns what callers decide on, without texts for people. */
import { seconds } from "effect/Duration";
import { runPromise } from "effect/Effect";
import type { CloudProvider, Instance, InstanceSpec } from "../contract/provider.ts";
import { startMachine } from "./disk-conformance.ts";
import type { Story } from "./dropped-fields.ts";
import type { VendorFake } from "./http-fake.ts";
import { changePorts, deleteAll, ensureAll, startTarget, testOwner } from "./infrastructure-conformance.ts";
import type { Traffic } from "./machines.ts";

interface World {
  readonly provider: CloudProvider;
  readonly fake: VendorFake & { leftovers(): string[]; traffic(): Traffic };
}

const decisionsOn = ({ id, name, state, power, address, labels, publicIps }: Instance) => [
  state,
  power,
  address,
  publicIps?.[0],
  id,
  name,
  labels,
];

export const preflightStory =
  (makeWorld: () => World): Story =>
  async (intercept) => {
    const { provider, fake } = makeWorld();
    intercept(fake);
    return (await runPromise(provider.preflight)).filter(({ ok }) => !ok).map(({ detail }) => detail);
  };

export const machineStory =
  (makeWorld: () => World, spec: InstanceSpec): Story =>
  async (intercept) => {
    const { provider, fake } = makeWorld();
    const { compute } = provider;
    intercept(fake);
    const { id } = (await runPromise(compute.ensure(spec))).instance;
    await runPromise(compute.awaitState(id, ["running"], seconds(60)));
    await runPromise(compute.power(id, "stop-graceful"));
    const seen = [await runPromise(compute.label(id, { set: { "aether-ring": "blue" } }))];
    await runPromise(compute.power(id, "start"));
    seen.push(await runPromise(compute.get(id)), ...(await runPromise(compute.list(testOwner))));
    return [seen.map(decisionsOn), await runPromise(compute.delete(id)), fake.leftovers()];
  };

export const diskStory =
  (makeWorld: () => World, spec: InstanceSpec): Story =>
  async (intercept) => {
    const { provider, fake } = makeWorld();
    const disks = provider.disks!;
    const { id } = await startMachine(provider, spec);
    intercept(fake);
    const { ref } = await runPromise(disks.ensure({ name: "data", beside: id, sizeGiB: 20, labels: testOwner }));
    const paths = await runPromise(disks.attach(ref, id));
    await runPromise(disks.grow(ref, 30));
    await runPromise(disks.relabel(ref, { "aether-ring": "blue" }));
    const listed = await runPromise(disks.list(testOwner));
    await runPromise(disks.detach(ref, id));
    return [paths, listed, await runPromise(disks.delete(ref)), fake.leftovers()];
  };

export const infrastructureStory =
  (makeWorld: () => World): Story =>
  async (intercept) => {
    const { provider, fake } = makeWorld();
    intercept(fake);
    const made = await ensureAll(provider);
    await deleteAll(provider);
    return [fake.leftovers(), made];
  };

export const balancerStory =
  (makeWorld: () => World, spec: InstanceSpec): Story =>
  async (intercept) => {
    const { provider, fake } = makeWorld();
    const made = await ensureAll(provider);
    const { id } = await startTarget(provider, spec, made);
    intercept(fake);
    const { ref } = await changePorts(provider, made);
    await runPromise(provider.loadBalancers!.reconcile(ref, testOwner, [id]));
    return fake.traffic();
  };
