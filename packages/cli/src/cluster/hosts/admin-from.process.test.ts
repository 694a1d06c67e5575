/** `[network] admin_from` on own hosts, for an operator at 192.0.2.1 whose address changes. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { exit } from "../../base/terminal/failure.ts";
import { RentedServers } from "../../journey/testing/rented/servers.ts";

const soon = { timeout: 60_000, interval: 500 };

it.skipIf(labObstacle() !== null)("ssh and the API answer only the listed addresses", { timeout: 580_000 }, async () => {
  const rented = await RentedServers.rentBare(["alpha", "beta"].map((name) => ({ name, engine: "podman" })));
  onTestFinished(() => rented.close(), 60_000);
  const { lab, operator } = rented;
  await lab.connectOutsider("visitor", 99);
  const answers = async (from: string, host: string, port: number): Promise<boolean> =>
    (await lab.sh(`ip netns exec ${from} timeout 3 bash -c '</dev/tcp/${host}/${port}' 2>/dev/null && echo yes || true`)) !== "";
  const sshAnswers = (from: string) => Promise.all([answers(from, "192.0.2.11", 22), answers(from, "2001:db8::11", 22)]);
  const listSources = (sources: string): void =>
    writeFileSync(
      operator.file,
      readFileSync(operator.file, "utf8").replace(/^(?:# )?admin_from = .*$/m, `admin_from = [${sources}]`),
    );

  await rented.aether(`cluster init ${operator.file} --host admin@192.0.2.11 --host admin@192.0.2.12`);
  listSources('"192.0.2.2"');
  expect(await rented.aether(`cluster bootstrap ${operator.file}`, exit.rejected)).toContain("n1 sees it at 192.0.2.1\n");
  listSources('"192.0.2.1", "2001:db8::/126"');
  await rented.aether(`cluster bootstrap ${operator.file}`);
  await expect.poll(() => sshAnswers("visitor"), soon).toEqual([false, false]);
  expect(await sshAnswers("operator")).toEqual([true, true]);
  await expect.poll(() => answers("visitor", "192.0.2.11", 80), soon).toBe(true);

  await lab.on("alpha", "nft flush ruleset");
  await expect.poll(() => sshAnswers("visitor"), soon).toEqual([false, false]);
  await lab.powerOff("alpha");
  await lab.powerOn("alpha");
  await expect.poll(() => sshAnswers("visitor"), soon).toEqual([false, false]);

  listSources('"192.0.2.3"');
  const apply = `cluster apply ${operator.file} --yes`;
  await expect.poll(async () => (await operator.run("node", "list")).code, soon).toBe(exit.done);
  expect(await rented.aether(apply, exit.rejected)).toContain('add "192.0.2.1" to [network] admin_from');

  await lab.sh("ip -n operator addr del 192.0.2.1/24 dev eth0; ip -n operator addr add 192.0.2.3/24 dev eth0");
  expect((await operator.run("node", "list")).stderr).toContain("echo 192.0.2.3 > /etc/aether/admin-from");
  expect(await answers("operator", "192.0.2.11", 22)).toBe(false);
  await lab.on("alpha", "echo 192.0.2.3 > /etc/aether/admin-from");
  await expect.poll(() => answers("operator", "192.0.2.11", 22), soon).toBe(true);
  await rented.aether(apply);
  await lab.on("alpha", "rm /etc/aether/admin-from");

  await rented.aether("cluster scale --members 2 --yes");
  await expect.poll(() => answers("visitor", "192.0.2.12", 22), soon).toBe(false);
  listSources('"0.0.0.0/0", "::/0"');
  await rented.aether(apply);
  await expect.poll(() => sshAnswers("visitor"), soon).toEqual([true, true]);
});
