/** Installations that go wrong, with the real apt and systemd. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { noPackages } from "@aether/core/internal/config/package-settings";
import { withPackages } from "@aether/node/internal/cluster/enrollment/package-unit";
import { exit } from "../../base/terminal/failure.ts";
import { RentedServers } from "../../journey/testing/rented/servers.ts";
import { renderScript } from "./installer.ts";

it.skipIf(labObstacle() !== null)(
  "the member joins without its packages, and a fix completes it",
  { timeout: 600_000 },
  async () => {
    const rented = new RentedServers(await HostsLab.open([{ name: "alpha", engine: "podman" }]));
    onTestFinished(() => rented.close(), 60_000);
    const { file } = rented.operator;
    await rented.aether(`cluster init ${file} --host admin@192.0.2.11`);
    expect
      .soft(await rented.aether(`cluster bootstrap ${file}`))
      .toMatch(/packages: haproxy, restic, xfsprogs could not be installed: E: .*node check --fix/);
    expect.soft(await rented.aether("node check --only packages", exit.failed)).toContain("Unable to locate package haproxy");
    const proxy = async () => /"proxy":\s*"(builtin|haproxy)"/.exec(await rented.aether("ingress list -o json"))?.[1];
    expect.soft(await proxy()).toBeUndefined();
    expect.soft(await rented.aether("ingress list")).toContain("haproxy is not installed; to install it: aether node check");

    await offerPackages(rented.lab, ["alpha"]);
    writeFileSync(file, readFileSync(file, "utf8").replace(/^# packages = .*$/m, 'packages = ["gti", "java-common"]'));
    expect.soft(await rented.aether(`cluster apply ${file} --yes`)).toContain("aether node check --fix");
    const fixed = await rented.aether("node check --only packages --only volume-backups --fix --yes", exit.failed);
    expect
      .soft(fixed)
      .toMatch(/^volume-backups +passed.*\npackages +failed +gti could not be installed: E: Unable to locate package gti$/m);
    expect
      .soft(await rented.lab.on("alpha", "dpkg-query -W java-common; systemctl is-active haproxy || true"))
      .toMatch(/^java-common\t\d.*\ninactive/);
    await expect.poll(proxy, { timeout: 30_000, interval: 1_000 }).toBe("haproxy");
  },
);

/** Makes dpkg hang between unpacking and configuring, once. */
const hangOnce = `echo 'post-invoke=[ -e /unpacked ] || [ ! -e /usr/sbin/haproxy ] || { touch /unpacked; sleep 300; }' >/etc/dpkg/dpkg.cfg.d/hang`;
const agentStandIn = `[Service]
ExecStart=/bin/sh -c 'dpkg -l haproxy restic | grep -c ^ii >/seen-by-agent'
[Install]
WantedBy=multi-user.target
`;

it.skipIf(labObstacle() !== null)(
  "a first boot goes on after a power cut, and the agent waits for it",
  { timeout: 600_000 },
  async () => {
    const lab = await HostsLab.open([{ name: "alpha", engine: "podman" }]);
    onTestFinished(() => lab.close(), 60_000);
    await offerPackages(lab, ["alpha"]);
    const agent = {
      write_files: [{ path: "/etc/systemd/system/aetherd.service", permissions: "0644", content: agentStandIn }],
      runcmd: [["systemctl", "enable", "--now", "--no-block", "aetherd.service"]],
    };
    await lab.on(
      "alpha",
      `mkdir /etc/aether\n${hangOnce}\n${renderScript(withPackages(agent, { ...noPackages, standard: true }, "agent"))}`,
    );
    const untilPrinted = async (script: string, text: string): Promise<void> => {
      await expect.poll(() => lab.on("alpha", `${script} || true`), { timeout: 90_000, interval: 500 }).toBe(text);
    };
    await untilPrinted("ls /unpacked /seen-by-agent", "/unpacked\n");
    await lab.powerOff("alpha");
    await lab.powerOn("alpha");
    await untilPrinted("cat /seen-by-agent", "2\n");
    await untilPrinted("systemctl is-enabled aether-packages haproxy", "disabled\nmasked\n");
  },
);
