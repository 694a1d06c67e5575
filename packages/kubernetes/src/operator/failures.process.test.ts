/** Kills of the operator, two replicas, and an API server that restarts. Aether's log is the witness of what was made and removed. */
import { has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { aetherMachines, virtualDeployments as avds } from "../kinds/resources.ts";
import { leases } from "../kube/objects.ts";
import { Blade, declareBlades } from "../testing/blades.ts";
import { addCluster, addMachine, installClusterApi } from "../testing/cluster-api.ts";
import { hasKubernetes } from "../testing/kube-cluster.ts";
import { chart, idleMachine, patience, Stage, type LoggedEvent, type RunningOperator } from "../testing/stage.ts";

describe.skipIf(!hasKubernetes || !has("qemu-system-x86_64"))("an operator under failures", { timeout: 600_000 }, () => {
  const stage = new Stage();
  const until = (key: string) => {
    return expect.poll(() => stage.readiness(avds, key), patience);
  };
  const names = async () => (await stage.aether.workloads.list()).workloads.map(({ name }) => name).toSorted();
  const isUp = ({ process }: RunningOperator): boolean => process.exitCode === null && process.signalCode === null;
  const leading = () => stage.operators.filter((each) => isUp(each) && each.log().includes("lease-acquired"));
  const placementsOf = (key: string): number =>
    events.filter(({ type, id }) => type === "PlacementMade" && id.startsWith(stage.workloadName(key))).length;
  const storedSecrets = async () => (await stage.aether.secrets.list()).secrets.filter(({ state }) => state !== "removed");
  const spec = idleMachine;
  let bystander: unknown;
  let events: readonly LoggedEvent[];

  beforeAll(async () => {
    await stage.start(["operator.clusterApi=true"]);
    await installClusterApi(stage);
    await addCluster(stage, "shop", true);
    const first = await stage.startOperator();
    await stage.create(avds, "bystander", { spec: idleMachine });
    await vi.waitUntil(async () => (await stage.readiness(avds, "bystander")).startsWith("True"), patience);
    bystander = await stage.startsOf("bystander");
    await first.stop();
    events = await stage.recordEvents();
  }, 600_000);
  afterAll(() => stage.dispose(), 200_000);

  /** Starts operators, each of which dies after its first write, until the machine is as wanted. Resolves with those writes. */
  async function withKills(readiness: RegExp, key = "m"): Promise<readonly string[]> {
    const writes: string[] = [];
    const isDone = async () => readiness.test(await stage.readiness(aetherMachines, key));
    while (!(await isDone())) {
      expect(writes.length, writes.join("\n")).toBeLessThan(50);
      const preload = `${import.meta.resolve("../testing/die-after-write.ts")}?but=${encodeURIComponent(writes.at(-1) ?? "")}`;
      const operator = await stage.startOperator({ preload });
      await expect.poll(async () => operator.log().includes("killed after") || (await isDone()), patience).toBe(true);
      await operator.stop("SIGKILL");
      writes.push(/killed after (.*)/.exec(operator.log())?.[1] ?? "");
      // In place of waiting for it to run out.
      await stage.remove(leases, "aether-system/aether-operator");
    }
    return writes;
  }

  it("killed after each of its writes, it makes one machine, starts it once, and removes all of it", async () => {
    await addMachine(stage, "m");
    const making = await withKills(/^True Running/);
    expect(await names()).toEqual(["bystander", "m"].map((key) => stage.workloadName(key)));
    await stage.remove(aetherMachines, "m");
    const removing = await withKills(/^gone/);
    expect([making, removing].map((writes) => writes.filter((each) => each.includes(" /v1/")).length > 1)).toEqual([true, true]);
    expect([placementsOf("m"), await stage.get(avds, "m")]).toEqual([1, undefined]);
    await expect.poll(names, patience).toEqual([stage.workloadName("bystander")]);
    expect(await storedSecrets()).toEqual([]);
  });

  it("killed after each of its writes, it has one bare-metal machine installed, and wiped", async () => {
    await declareBlades(stage);
    const blade = await Blade.create(stage, 1);
    await stage.addNamespace("metal", stage.accessOf("root"));
    await addCluster(stage, "metal", true);
    const recalled = blade.bootInstaller().then(() => blade.bootSystem());
    void recalled.then(() => blade.bootInstaller()).catch(() => undefined);
    await addMachine(stage, "metal/m", { bareMetal: { class: "worker" } });
    expect(await withKills(/^True Running/, "metal/m")).toContainEqual(expect.stringMatching(/^PUT \/v1\/machine-claims/));
    await stage.remove(aetherMachines, "metal/m");
    await withKills(/^gone/, "metal/m");
    expect([blade.box.system, await storedSecrets()]).toEqual([undefined, []]);
    expect(await stage.aether.machines.get("m-000001")).not.toHaveProperty("claim");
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
    expect([leading().length, stage.denials]).toEqual([1, []]);
  });

  it("a leader that is frozen is replaced, and ends when it wakes", async () => {
    const [leader] = leading();
    await stage.startOperator();
    leader?.process.kill("SIGSTOP");
    // Its watch holds an object that is gone by the time it wakes.
    await stage.create(avds, "brief", { spec });
    await until("brief").toMatch(/^True/);
    await stage.remove(avds, "brief");
    await until("brief").toBe("gone");
    leader?.process.kill("SIGCONT");
    await expect.poll(() => leader?.process.exitCode, patience).toBe(1);
    await expect.poll(() => stage.workload("brief"), patience).toBeUndefined();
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
    expect(["a", "b", "c", "d", "brief"].map(placementsOf)).toEqual([1, 1, 1, 1, 1]);
  });

  it("with roles in one namespace and a watch filter, it makes and deletes only what these name", async () => {
    for (const operator of stage.operators) await operator.stop();
    const upgrade = ["upgrade", "aether", chart, "-n", "aether-system", "--set=operator.namespace=shop,operator.clusterApi=true"];
    expect(await stage.kube.run("helm", upgrade)).toMatchObject({ code: 0 });
    const labels = { "cluster.x-k8s.io/watch-filter": "mine" };
    await stage.create(avds, "unlabelled", { spec });
    await stage.create(avds, "elsewhere", { spec }, { namespace: "metal", labels });
    await stage.create(avds, "mine", { spec }, { labels });
    await stage.startOperator({ flags: ["--watch-filter=mine"] });
    await until("mine").toMatch(/^True/);
    await stage.remove(avds, "mine");
    await until("mine").toBe("gone");
    await expect.poll(() => stage.workload("mine"), patience).toBeUndefined();
    expect([await stage.readiness(avds, "unlabelled"), await stage.readiness(avds, "metal/elsewhere")]).toEqual([
      "stale",
      "stale",
    ]);
    expect(stage.operators.at(-1)?.log()).not.toContain("is forbidden");
  });
});
