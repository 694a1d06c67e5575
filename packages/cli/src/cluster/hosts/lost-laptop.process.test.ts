/** docs/handbook/laptop-lost.md, on the file that `aether cluster init` writes. The tests build on each other. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { NetworkStatus } from "@aether/core/internal/network/status/shapes";
import { exit } from "../../base/terminal/failure.ts";
import {
  attachByLogin,
  attachBySecret,
  copyHome,
  exportClusterFile,
  newComputer,
  type Computer,
} from "../../journey/testing/rented/lost-laptop.ts";
import { RentedServers } from "../../journey/testing/rented/servers.ts";
import { renumberHost } from "../../testing/hosts-operator.ts";

const patiently = { timeout: 45_000, interval: 1_500 };

describe.skipIf(labObstacle() !== null)("a cluster whose laptop is lost", { timeout: 400_000 }, () => {
  let rented: RentedServers;
  let oldCopy: Computer;
  let colleague: Computer;
  let job: Computer;

  beforeAll(async () => {
    rented = await RentedServers.rentBare(["alpha", "beta", "gamma", "delta"].map((name) => ({ name, engine: "none" })));
    colleague = newComputer(rented, "colleague");
    job = newComputer(rented, "job");
  }, 600_000);
  afterAll(() => rented.close());

  it("begins on one server whose own name resolves to loopback, and grows", async () => {
    const laptop = newComputer(rented, "home");
    await rented.lab.on("alpha", "sed -i 's/^192.0.2.11 /127.0.1.1 /' /etc/hosts");
    await laptop.aether("cluster init --host admin@alpha");
    await laptop.aether("cluster bootstrap");
    // Visitors get the host's name, which only the host itself takes for loopback.
    expect.soft(await laptop.aether("ingress list")).toMatch(/n1 +serving .*http:\/\/alpha:80/);
    const readNodes = async () => (await rented.operator.json<NetworkStatus>("network")).nodes;
    await expect
      .poll(readNodes, patiently)
      .toMatchObject([{ state: "ready", endpoints: expect.arrayContaining(["192.0.2.11:7401"]) }]);
    expect(await rented.lab.sh("curl --silent --head --noproxy '*' --max-time 10 http://192.0.2.11/")).toContain("HTTP/1.1");
    oldCopy = copyHome(rented, "old-copy");
    await laptop.aether("operator add bob --file bob.pem");
    for (const computer of [colleague, job]) await computer.aether("context import bob.pem");
    await laptop.aether("cluster scale --members 3 --host admin@192.0.2.12 --host admin@192.0.2.13");
    rmSync(laptop.home, { recursive: true });
  });

  it("lets a colleague with one login replace a node", async () => {
    expect.soft(await colleague.aether("cluster host list", exit.notFound)).toContain("aether cluster attach");
    await attachByLogin(colleague, "root@beta");
    await colleague.aether("node replace n3 --host admin@192.0.2.14 --yes");
    await colleague.aether("node list --context bob@production");
  });

  it("tells every command the members' addresses", async () => {
    await job.aether("workload list");
    expect(await job.aether("context list -o json")).toContain('["alpha:7400","192.0.2.12:7400","192.0.2.14:7400"]');
  });

  it("takes no harm from the first day's copy and file", async () => {
    const refusal = await oldCopy.aether("cluster apply cluster.toml --yes", exit.rejected);
    expect.soft(refusal).toContain("aether cluster export");
    expect.soft(refusal).not.toContain("--members 1");
    expect(await oldCopy.aether("cluster host list")).toMatch(/12 +n2 +active.*13 +- +free.*14 +n3 +active/s);
  });

  it("dials a changed route without a restart", async () => {
    const file = await exportClusterFile(colleague);
    await rented.lab.sh("ip -n beta addr add 192.0.2.32/32 dev eth0");
    writeFileSync(file, readFileSync(file, "utf8").replace('address = "alpha"', '$&\nroutes = { "192.0.2.12" = "192.0.2.32" }'));
    await colleague.aether(`cluster apply ${file} --yes`);
    await rented.lab.sh("ip -n alpha route add unreachable 192.0.2.12");
    const countLinks = async () =>
      Number(await rented.lab.sh("ip netns exec alpha ss -Htn state established dst 192.0.2.32:7400 | wc -l"));
    await expect.poll(countLinks, patiently).toBeGreaterThanOrEqual(3);
    await rented.lab.sh("ip -n alpha route del unreachable 192.0.2.12; ip -n beta addr del 192.0.2.32/32 dev eth0");
  });

  it("follows two of three hosts to new addresses", async () => {
    expect
      .soft(await colleague.aether("cluster host set-address 192.0.2.12=gamma --yes", exit.rejected))
      .toContain("does not have n2");
    await renumberHost(rented, "beta", "192.0.2.12", "192.0.2.22");
    await renumberHost(rented, "delta", "192.0.2.14", "192.0.2.24");
    await colleague.aether("cluster host set-address 192.0.2.12=192.0.2.22 192.0.2.14=192.0.2.24 --yes --timeout 60s");
    expect(readFileSync(await exportClusterFile(colleague), "utf8")).not.toContain("192.0.2.14");
    await expect.poll(() => colleague.aether("ingress list"), patiently).toMatch(/n2 +serving .*192\.0\.2\.22/);
  });

  it("is recovered and destroyed from a computer that has only the secret", async () => {
    for (const host of ["beta", "delta"]) await rented.lab.powerOff(host);
    const rescuer = newComputer(rented, "rescuer");
    expect.soft(await attachBySecret(rescuer, oldCopy, "production", "alpha:7400")).toContain("while a quorum holds");
    await rescuer.aether("cluster recover --from-member n1 --lost n2 --lost n3 --yes");
    await attachByLogin(colleague, "root@alpha");
    for (const host of ["beta", "delta"]) await rented.lab.powerOn(host);
    expect.soft(await colleague.aether("cluster host list")).toMatch(/n1 +active.*abandoned.*abandoned/s);
    await rescuer.aether("cluster destroy --yes --volumes");
    for (const host of ["alpha", "beta", "gamma", "delta"]) expect(await rented.lab.on(host, "ls /etc")).not.toContain("aether");
  });
});
