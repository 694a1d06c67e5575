/** Kills of the operator, two replicas, and an API server that restarts. Aether's log is the witness of what was made and removed. */
import { has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { aetherMachines, virtualDeployments as avds } from "../kinds/resources.ts";
import { leases } from "../kube/objects.ts";
import { addCluster, addMachine, installClusterApi } from "../testing/cluster-api.ts";
import { hasKubernetes } from "../testing/kube-cluster.ts";
import { idleMachine, patience, Stage, type RunningOperator } from "../testing/stage.ts";

describe.skipIf(!hasKubernetes || !has("qemu-system-x86_64"))("an operator under failures", { timeout: 600_000 }, () => {
  const stage = new Stage();
  const until = (key: string) => {
    return expect.poll(() => stage.readiness(avds, key), patience);
  };
  const names = async () => (await stage.aether.workloads.list()).workloads.map(({ name }) => name).toSorted();
  const isUp = ({ process }: RunningOperator): boolean => process.exitCode === null && process.signalCode === null;
  const leading = () => stage.operators.filter((each) => isUp(each) && each.log().includes("lease-acquired"));
  const spec = { ...idleMachine, replicas: 0 };
  let bystander: unknown;

  beforeAll(async () => {
    await stage.start(["operator.clusterApi=true"]);
    await installClusterApi(stage);
    await addCluster(stage, "shop", true);
    const first = await stage.startOperator();
    await stage.create(avds, "bystander", { spec: idleMachine });
    await vi.waitUntil(async () => (await stage.readiness(avds, "bystander")).startsWith("True"), patience);
    bystander = await stage.startsOf("bystander");
    await first.stop();
  }, 600_000);
  afterAll(() => stage.dispose(), 200_000);

  /** Starts operators, each of which dies after its first write, until the machine is as wanted. Resolves with those writes. */
  async function withKills(readiness: RegExp): Promise<readonly string[]> {
    const [writes, isDone] = [[] as string[], async () => readiness.test(await stage.readiness(aetherMachines, "m"))];
    while (!(await isDone())) {
      expect(writes.length, writes.join("\n")).toBeLessThan(50);
      const preload = `${import.meta.resolve("../testing/die-after-write.ts")}?but=${encodeURIComponent(writes.at(-1) ?? "")}`;
      const operator = await stage.startOperator(`--import=${preload}`);
      await expect.poll(async () => operator.log().includes("killed after") || (await isDone()), patience).toBe(true);
      await operator.stop("SIGKILL");
      writes.push(/killed after (.*)/.exec(operator.log())?.[1] ?? "");
      // In place of waiting for it to run out.
      await stage.remove(leases, "aether-system/aether-operator");
    }
    return writes;
  }

  it("killed after each of its writes, it makes one machine, starts it once, and removes all of it", async () => {
    const placements = new Set<string>();
    const following = new AbortController();
    const note = ({ events }: { readonly events: readonly unknown[] }): void => {
      for (const { type, id } of events as { type: string; id: string }[]) if (type === "PlacementMade") placements.add(id);
    };
    await new Promise<void>((onOpen) => void stage.aether.follow(onOpen, note, following.signal).catch(() => undefined));
    await addMachine(stage, "m");
    const making = await withKills(/^True Running/);
    expect(await names()).toEqual(["bystander", "m"].map((key) => stage.workloadName(key)));
    await stage.remove(aetherMachines, "m");
    const removing = await withKills(/^gone/);
    following.abort();
    expect([making, removing].map((writes) => writes.filter((each) => each.includes(" /v1/")).length > 1)).toEqual([true, true]);
    expect([placements.size, await stage.get(avds, "m")]).toEqual([1, undefined]);
    await expect.poll(names, patience).toEqual([stage.workloadName("bystander")]);
    expect((await stage.aether.secrets.list()).secrets.filter(({ state }) => state !== "removed")).toEqual([]);
  });

  it("of two replicas both are ready and one works; the other takes over when that is killed", async () => {
    const replicas = [await stage.startOperator(), await stage.startOperator()];
    const probe = ({ port }: RunningOperator) => fetch(`http://127.0.0.1:${port}/readyz`).then(({ status }) => status, String);
    await expect.poll(() => Promise.all(replicas.map(probe)), patience).toEqual([200, 200]);
    for (const name of ["a", "b"]) await stage.create(avds, name, { spec });
    for (const name of ["a", "b"]) await until(name).toMatch(/^True/);
    expect(leading()).toHaveLength(1);
    await Promise.all([stage.create(avds, "c", { spec }), stage.remove(avds, "a"), leading()[0]?.stop("SIGKILL")]);
    await until("c").toMatch(/^True/);
    await until("a").toBe("gone");
    expect(leading()).toHaveLength(1);
  });

  it("an API server that dies in the middle of changes makes the leader end, and nothing is lost or removed by mistake", async () => {
    const [leader] = leading();
    await stage.startOperator();
    await Promise.all([stage.create(avds, "d", { spec }), stage.remove(avds, "b")]);
    await stage.kube.killApiServer();
    await expect.poll(() => leader?.process.exitCode, patience).toBe(1);
    await stage.kube.startApiServer();
    await until("d").toMatch(/^True/);
    await until("b").toBe("gone");
    await expect.poll(names, patience).toEqual(["bystander", "c", "d"].map((key) => stage.workloadName(key)));
    expect(await stage.startsOf("bystander")).toEqual(bystander);
  });
});
