/** An agent under a real systemd: upgraded by order, then restarted by a rollout of packages. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { buildRepository } from "@aether/node/internal/agent/maintenance/rollout/packages/testing/debian-root";
import type { NodeAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { operatorIn } from "../../testing/hosts-operator.ts";
import type { Operator } from "../../testing/operator.ts";
import { makeTestBundle } from "../../testing/releases.ts";

const slowly = { timeout: 150_000, interval: 1_000 };

describe.skipIf(labObstacle() !== null)("an agent under systemd", { timeout: 600_000 }, () => {
  let lab: HostsLab;
  let operator: Operator;

  const aether = async (line: string): Promise<void> => expectExit(await operator.run(...line.split(" ")), exit.done);
  const agentVersion = async () => (await operator.json<NodeAnswer>("node", "show", "a1")).agent?.version;
  const agentPid = () => lab.on("beta", "systemctl show -P MainPID aetherd");
  const workloadPid = () => lab.on("beta", "grep -las '^sleep.9000' /proc/[0-9]*/cmdline || true");
  const copyToBeta = (folder: string, file: string) =>
    lab.sh(`tar -c -C ${folder} ${file} | sh machine.sh beta run 'tar -x -C /srv'`);
  const written = (name: string, text: string): string => {
    writeFileSync(join(operator.folder, name), text);
    return join(operator.folder, name);
  };

  beforeAll(async () => {
    lab = await HostsLab.open([{ name: "alpha" }, { name: "beta" }]);
    operator = operatorIn(lab, "rack", 1, ['address = "alpha.lab"', 'address = "beta.lab"']);
    expectExit(await operator.bootstrap(), exit.done);
    await aether("cluster scale --agents 1 --timeout 5m");
  }, 900_000);
  afterAll(async () => {
    await operator?.dispose();
    await lab?.close();
  });

  it("is upgraded by order, stays upgraded when its unit restarts, and keeps its workload", async () => {
    await aether(
      `run ${written("keeper.toml", 'command = ["sleep", "9000"]\ncpu = 0.1\nmemory = "64MiB"\n[constraints]\nnodes = ["a1"]')}`,
    );
    await expect.poll(workloadPid, slowly).not.toBe("");
    const before = await workloadPid();
    await aether(`cluster upgrade --yes --to ${(await makeTestBundle(lab.folder, "91.0.0", { withNode: true })).file}`);
    await lab.on("beta", "systemctl restart aetherd");
    await expect
      .poll(() => lab.on("beta", "readlink /proc/$(systemctl show -P MainPID aetherd)/exe; true"), slowly)
      .toContain("91.0.0");
    expect([await agentVersion(), await workloadPid()]).toEqual(["91.0.0", before]);
  });

  it("installs a package that restarts it, and stops at one whose unit fails", async () => {
    const failing = `printf '[Service]\\nType=oneshot\\nExecStart=/bin/false\\n' >/etc/systemd/system/app.service
systemctl daemon-reload; systemctl start app; true`;
    buildRepository(join(lab.folder, "repository"), [
      { name: "app", version: "1", postinst: "systemctl restart aetherd; sleep 2" },
      { name: "app", version: "2", postinst: failing },
    ]);
    await copyToBeta(lab.folder, "repository");
    await lab.on(
      "beta",
      "chmod -R a+rX /srv; cd /etc/apt; rm -f sources.list.d/*; echo 'deb [trusted=yes] copy:/srv/repository ./' >sources.list",
    );
    await aether("node label a1 os=debian");
    const rollOut = async (pin: string, within: string) => {
      const keys = `labels = { os = "debian" }\nactivation = "switch"\nsoak = "0s"\nconfirm_within = "${within}"`;
      const system = `system = { driver = "packages", packages = { app = "${pin}" } }`;
      await aether(`apply ${written("fleet.toml", `[host_deployments.servers]\n${system}\n${keys}\n`)} --yes`);
      return operator.run("rollout", "status", "servers", "--watch");
    };
    const before = await agentPid();
    expectExit(await rollOut("1", "5m"), exit.done);
    expect(await lab.on("beta", "dpkg-query -W -f '${Version} ${Status}' app")).toBe("1 hold ok installed");
    expect(await agentPid()).not.toBe(before);

    const { code, stdout, stderr } = await rollOut("2", "45s");
    expect([code, stdout + stderr]).toEqual([
      exit.failed,
      expect.stringMatching(/the unit app.service has failed[^]*Failed to start app/),
    ]);
  });
});
