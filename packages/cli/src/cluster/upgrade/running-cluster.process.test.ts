/**
 * Three members of the previous release follow a git repository with an application and a virtual machine, and reach the present version
 * while both have visitors. The tests build on each other.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { RuntimeApi } from "@aether/node/internal/agent/delivery/ingress/haproxy/runtime-api";
import { ProxyFolder } from "@aether/node/internal/agent/helper-process/proxy-folder";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { Load } from "../../delivery/deploy/testing/load.ts";
import { hasHaproxy } from "../../delivery/deploy/testing/site.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { previousFixture as previous } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

const shop = join(import.meta.dirname, "../../../../../fixtures/applications/shop/shop.mjs");

/** The leader packs the folder `site`, so both releases must pack it to the same bytes. */
const blueprintText = (release: number): string => `name = "shop"
deployment = { strategy = "rolling", healthy_for = "0s", hold = "0s", observe = "0s", evaluate_every = "200ms", min_requests = 0 }
[[services]]
name = "web"
artifact = "./site"
command = ${JSON.stringify([process.execPath, "shop.mjs"])}
instances = 2
cpu = 0.5
memory = "128MiB"
environment = { RELEASE = "${release}" }
health = { path = "/up", interval = "1s", timeout = "20s", failures = 30 }
routes = [{ host = "web.test" }]
`;

/** Its page is the id of its boot. */
const machineText = `name = "pc"
kernel = "kernel"
initrd = "initrd"
image = "disk"
memory = "192MiB"
display = true
command = "cat /proc/sys/kernel/random/boot_id >/tmp/index.html; exec httpd -f -h /tmp"
ports = [{ to = 80 }]
health = { path = "/", interval = "1s", timeout = "20s", failures = 30 }
backup = { max_pause = "1m" }
volumes = [{ name = "root", path = "/", size = "48MiB" }, { name = "data", path = "/data", size = "16MiB" }]
`;

const readPage = async (address: string): Promise<string> =>
  (await (await fetch(address, { signal: AbortSignal.timeout(30_000) })).text()).trim();

/** Reads the page twice a second until the returned function is called. That gives the different answers and errors. */
function visit(address: string): () => Promise<readonly string[]> {
  const answers = new Set<string>();
  let endsAt = performance.now() + 600_000;
  async function repeat(): Promise<void> {
    for (; performance.now() < endsAt; await sleep(500)) answers.add(await readPage(address).catch(String));
  }
  const visits = repeat();
  return async () => {
    endsAt = 0;
    await visits;
    return [...answers];
  };
}

const { operator, before, today, written } = earlierCluster(previous, 3);
const upstream = new Upstream(join(operator.folder, "fleet"));
const proxy = new ProxyFolder(join(operator.clusterFolder, "agents/n1/data"));

async function inGuest(script: string): Promise<string> {
  return (await operator.succeed("exec", "pc", "--", "sh", "-ec", script)).stdout.trim();
}
/** From the disks, and not from the guest's cache. */
const readNotes = (): Promise<string> => inGuest("sync; echo 3 >/proc/sys/vm/drop_caches; cat /note /data/note");

async function listInstances(workload: string) {
  const { instances } = await operator.json<WorkloadShown>("workload", "show", workload);
  return instances.map(({ placement, state, restarts, address }) => ({ placement, state, restarts, address }));
}

/** The leader reads the files only for a new commit. Gives the changes that it has planned. */
async function commitAndSync(subject: string, files: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const commit = upstream.commit(subject, files);
  await today("git sync fleet --timeout 90s");
  const source = await operator.json<GitSourceShown>("git", "status", "fleet");
  expect(source).toMatchObject({ state: "healthy", drifted: 0, applied: { commit: { id: commit } } });
  return source.applied?.plan.changes.map(({ kind, name }) => `${kind} ${name}`) ?? [];
}

/** The first bytes that the console's page would get from the machine's screen. */
async function readConsoleGreeting(): Promise<string> {
  const viewing = operator.begin(["workload", "console", "pc", "--print"]);
  onTestFinished(() => void viewing.process.kill());
  await viewing.sees("until Ctrl-C");
  await expect.poll(() => viewing.stdout()).toContain("\n");
  const { host, hash } = new URL(viewing.stdout().trim());
  const socket = new WebSocket(`ws://${host}/screen?${hash.slice(1)}&token=${randomUUID()}`);
  const [greeting] = await once(socket, "message", { signal: AbortSignal.timeout(30_000) });
  socket.close();
  return String(greeting);
}

describe.skipIf(!canRunGuests || !hasHaproxy)(`a running cluster of version ${previous.version}`, { timeout: 300_000 }, () => {
  let load: Load | undefined;
  let endGuestVisits: ReturnType<typeof visit> | undefined;
  let firstInstances: Record<"web" | "pc", Awaited<ReturnType<typeof listInstances>>>;
  let firstWorker = 0;
  let bootId = "";
  beforeAll(buildImage, 300_000);
  afterAll(() => Promise.all([load?.end(), endGuestVisits?.()]));

  it("runs an application behind HAProxy and a virtual machine, both from a git source", async () => {
    const port = await freePort();
    operator.env["AETHER_VM_NETWORK"] = "isolated";
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`ingress open n1 --address 127.0.0.1 --http-port ${port} --https-port ${await freePort()} --proxy haproxy`);
    for (const [name, file] of Object.entries({ kernel: "vmlinuz", initrd: "initrd", disk: "disk.raw" }))
      await before(`artifact upload ${imageFiles[file]} --name ${name}`);
    upstream.commit("Begin", { "shop.toml": blueprintText(1), "site/shop.mjs": readFileSync(shop), "pc.toml": machineText });
    await before(`git add ${upstream.folder} --prune --interval 2s --timeout 150s`);
    bootId = await inGuest("echo before | tee /note >/data/note; cat /proc/sys/kernel/random/boot_id");
    firstInstances = { web: await listInstances("web"), pc: await listInstances("pc") };
    expect(firstInstances).toMatchObject({ web: [{ state: "running" }, { state: "running" }], pc: [{ state: "running" }] });
    firstWorker = await new RuntimeApi(proxy).workerPid();
    load = new Load("web", [{ node: "n1", proxy: "haproxy", port }], { perSecond: 10, longMs: 1_000 });
    endGuestVisits = visit(firstInstances.pc[0]?.address ?? "");
  });

  it("is upgraded with its agents, and reloads the running HAProxy", async () => {
    const guard = proxy.leaderOf("proxy");
    await today(`cluster upgrade --yes --to ${(await makeTestBundle(operator.folder, version)).file}`);
    expect(await today("cluster status")).not.toContain("not at version");
    await expect.poll(() => new RuntimeApi(proxy).workerPid()).not.toBe(firstWorker);
    expect(proxy.leaderOf("proxy")).toEqual(guard);
  });

  it("plans no change for the same files, neither before it is finalized nor afterwards", async () => {
    expect.soft(await commitAndSync("Note the upgrade", { "README.md": "Upgraded.\n" })).toEqual([]);
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({
      from: previous.featureLevel,
      featureLevel,
    });
    expect(await commitAndSync("Note the new level", { "README.md": "Finalized.\n" })).toEqual([]);
  });

  it("has restarted no instance", async () => {
    expect({ web: await listInstances("web"), pc: await listInstances("pc") }).toEqual(firstInstances);
    expect((await today("logs web")).match(/shop 1 listens/g)).toHaveLength(2);
  });

  it("releases the next commit", async () => {
    expect(await commitAndSync("Release 2", { "shop.toml": blueprintText(2) })).toEqual(["application shop"]);
  });

  it("still reaches the guest by exec, cp and its console, and takes a snapshot of it", async () => {
    expect(await inGuest("cat /proc/sys/kernel/random/boot_id")).toBe(bootId);
    expect(await readNotes()).toBe("before\nbefore");
    await today(`workload cp ${written("note", "after\n")} pc:/data`);
    expect(await before("exec pc -- cat /data/note")).toBe("after\n");
    await today("workload snapshot create pc --name upgraded");
    expect(await today("workload snapshot list pc")).toContain("frozen by the guest agent");
    expect(await readConsoleGreeting()).toBe("RFB 003.008\n");
  });

  it("has lost no request, and the guest has answered each from its first boot", async () => {
    const exchanges = (await load?.end()) ?? [];
    expect.soft(exchanges.filter(({ lost }) => lost !== undefined)).toEqual([]);
    expect.soft([...new Set(exchanges.flatMap((one) => one.version ?? []))]).toEqual([1, 2]);
    expect(await endGuestVisits?.()).toEqual([bootId]);
  });

  it("boots the machine from the disks that the previous release has made, once it is asked to", async () => {
    await today("workload restart pc");
    expect(await inGuest("cat /proc/sys/kernel/random/boot_id")).not.toBe(bootId);
    expect(await readNotes()).toBe("before\nafter");
  });
});
