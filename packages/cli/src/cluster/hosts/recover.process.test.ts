/** Two of three own hosts are lost, on the file that `aether cluster init` writes. Their volumes have limits, and one host has a data disk. */
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { exit } from "../../base/terminal/failure.ts";
import { operatorIn } from "../../testing/hosts-operator.ts";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";

const notes =
  'name = "notes"\nreplicas = 3\ncommand = ["sleep", "86400"]\n[[volumes]]\nname = "data"\npath = "data"\nsize = "16MiB"\n';
const patiently = { timeout: 90_000, interval: 1_000 };

it.skipIf(labObstacle() !== null)(
  "a cluster goes on on its last host, and the lost ones do not come back",
  { timeout: 900_000 },
  async () => {
    const hosts = ["alpha", "beta", "gamma"];
    const lab = await HostsLab.open(hosts.map((name) => ({ name, engine: "podman", hasLoopDevices: true })));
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
    const disk = await lab.addDisk(6);
    const file = readFileSync(operator.file, "utf8");
    writeFileSync(operator.file, file.replace(/^login = "admin@alpha".*$/m, `$&\ndata_disk = "${disk}"`));
    await lab.on("alpha", `printf precious | dd of=${disk} bs=1M seek=6143 conv=fsync status=none`);
    expect(await aether("cluster bootstrap --ignore-check all", exit.failed)).toContain("it has data without a signature");
    await lab.on("alpha", `dd if=/dev/zero of=${disk} bs=1M seek=6143 count=1 conv=fsync status=none`);
    await aether("cluster bootstrap");
    expect(await lab.on("alpha", "findmnt -no SOURCE,FSTYPE /var/lib/aether")).toMatch(new RegExp(`^${disk} +xfs`));
    writeFileSync(join(operator.folder, "notes.toml"), notes);
    await aether("run notes.toml");
    const [, instance] = /(notes\.\d)\.data +n1 /.exec(await aether("volume list")) ?? expect.unreachable();
    await aether(`exec ${instance} -- touch data/kept`);

    const write = (mebibytes: number, code?: number) =>
      aether(`exec ${instance} -- dd if=/dev/zero of=data/big bs=1M count=${mebibytes}`, code);
    const listSleepers = () => lab.on("alpha", "pgrep -f 'sleep 8640[0]'");
    const sleepers = await listSleepers();
    expect(await write(20, 1)).toContain("No space left on device");
    writeFileSync(join(operator.folder, "notes.toml"), notes.replace("16MiB", "320MiB"));
    await aether("run notes.toml");
    await expect.poll(() => write(300), patiently).toContain("300+0 records out");
    expect(await listSleepers()).toBe(sleepers);

    const [, onGamma] = /(notes\.\d)\.data +n3 /.exec(await aether("volume list")) ?? expect.unreachable();
    await aether(`exec ${onGamma} -- dd if=/dev/zero of=data/synced count=1 conv=fsync`);
    await lab.powerOff("gamma");
    await lab.powerOn("gamma");
    await expect.poll(() => aether(`exec ${onGamma} -- stat -L -f -c %T data/synced`), patiently).toContain("xfs");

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
    const listLoopFiles = () => execFileSync("losetup", ["--list", "--output", "BACK-FILE"], { encoding: "utf8", env: lab.env });
    await expect.poll(listLoopFiles, patiently).not.toMatch(/notes\.\d\.data@disk/);
  },
);
