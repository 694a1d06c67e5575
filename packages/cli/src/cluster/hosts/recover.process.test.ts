/** Two of three own hosts are lost, on the file that `aether cluster init` writes. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { exit } from "../../base/terminal/failure.ts";
import { operatorIn } from "../../testing/hosts-operator.ts";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";

const notes =
  'name = "notes"\nreplicas = 3\ncommand = ["sleep", "infinity"]\n[[volumes]]\nname = "data"\npath = "data"\nsize = "16MiB"\n';
const patiently = { timeout: 90_000, interval: 1_000 };

it.skipIf(labObstacle() !== null)(
  "a cluster goes on on its last host, and the lost ones do not come back",
  { timeout: 900_000 },
  async () => {
    const hosts = ["alpha", "beta", "gamma"];
    const lab = await HostsLab.open(hosts.map((name) => ({ name, engine: "podman" })));
    onTestFinished(() => lab.close());
    await offerPackages(lab, hosts);
    const operator = operatorIn(lab, "production", 3, []);
    onTestFinished(() => operator.dispose());
    const aether = async (line: string, code: number = exit.done): Promise<string> => {
      const ended = await operator.begin(line.split(" "), {}, operator.folder).ended;
      expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
      return ended.stdout + ended.stderr;
    };
    rmSync(operator.file);
    await aether("cluster init --host admin@alpha --host admin@beta --host admin@gamma");
    await aether("cluster bootstrap");
    writeFileSync(join(operator.folder, "notes.toml"), notes);
    await aether("run notes.toml");
    const [, instance] = /(notes\.\d)\.data +n1 /.exec(await aether("volume list")) ?? expect.unreachable();
    await aether(`exec ${instance} -- touch data/kept`);

    for (const host of ["beta", "gamma"]) await lab.powerOff(host);
    const line = "cluster recover --from-member n1 --lost n2 --lost n3";
    expect(await aether("cluster status", exit.notReady)).toContain(`aether ${line}`);
    expect(await aether("cluster recover --yes", exit.rejected)).toContain("--lost n2 --lost n3");
    expect(await aether(`${line} --yes`)).toContain("aether cluster scale --members 3");
    await expect.poll(() => aether(`exec ${instance} -- ls data`), patiently).toContain("kept");

    // Together these two are a quorum of the old cluster.
    for (const host of ["beta", "gamma"]) await lab.powerOn(host);
    for (const host of ["beta", "gamma"])
      await expect
        .poll(() => lab.on(host, "journalctl -q -u aetherd -o cat -n 20"), patiently)
        .toContain("recovered without this member");

    await aether("cluster host clean beta --confirm-volume notes.0.data,notes.1.data,notes.2.data");
    expect(await aether("cluster scale --members 2")).toContain("added n4");
    await aether("cluster destroy --yes --volumes");
    for (const host of hosts) expect(await lab.on(host, "ls /etc")).not.toContain("aether");
  },
);
