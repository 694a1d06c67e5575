/**
 * A management host is installed and claimed, and gives other hosts their roles. The hosts are the lab's: they have their own systemd and
 * this computer's kernel, so their roles leave the kernel alone. The tests build on each other.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { exit } from "../../base/terminal/failure.ts";
import { Site } from "../testing/site.ts";
import { killAtEachStep, labHost, listOpenPorts, on, unpackLauncher, type TestHost } from "../testing/test-host.ts";

const obstacle = labObstacle();
const patiently = { timeout: 200_000, interval: 1_000 };

describe.skipIf(obstacle !== null)(
  `roles on hosts${obstacle === null ? "" : ` (skipped: ${obstacle})`}`,
  { timeout: 600_000 },
  () => {
    let site: Site;
    let [alpha, beta, gamma] = [] as unknown as [TestHost, TestHost, TestHost];
    const readCode = async () => (await on(alpha, "cat /run/aether-claim/code")).trim();
    const claim = (code: string, expected: number) => site.aether(`cluster claim ${alpha.address} --code ${code}`, expected);
    const install = (file: string) => `aether/bin/aetherd bundle install /root/${file} --signers /root/allowed_signers`;

    async function carry(file: string, host: TestHost): Promise<void> {
      await site.lab.sh(
        `for file in ${file} allowed_signers; do sh machine.sh ${host.name} run "cat >/root/$file" <${site.stick}/$file; done`,
      );
      await on(host, unpackLauncher(file, "allowed_signers"));
    }

    beforeAll(async () => {
      site = new Site(await HostsLab.open([{ name: "alpha" }, { name: "beta" }, { name: "gamma" }, { name: "delta" }]));
      // The site has no package source, so the library that Node needs must come from the bundle.
      for (const name of ["alpha", "beta", "gamma", "delta"]) await site.lab.on(name, "rm /etc/apt/sources.list");
      alpha = labHost(site.lab, "alpha", "192.0.2.11");
      beta = labHost(site.lab, "beta", "192.0.2.12");
      gamma = labHost(site.lab, "gamma", "192.0.2.13");
      site.writeSpec("gnb", 1, { files: [{ path: "/etc/gnb.conf", content: "band 78\n" }], aether: { mode: "agent" } });
      site.writeSpec("plain", 1, { files: [{ path: "/etc/plain.conf", content: "plain\n" }] });
      site.writeSpec("management", 1, {
        aether: { mode: "management", cluster_name: "field" },
        depot: { bundles: ["gnb.yaml", "plain.yaml"] },
      });
      await site.build("management");
    }, 600_000);
    afterAll(() => site.close());

    it("a management host comes up through a kill at each step, and then answers only a claim", async () => {
      await carry("management-1.role", alpha);
      expect(new Set(await killAtEachStep(alpha, `/root/${install("management-1.role")}`))).toEqual(new Set(["aether", "depot"]));
      await on(alpha, "aetherd bundle check");
      // A token opens the member's port for agents, and root's own certificate would be taken.
      await on(alpha, "aether agent token create");
      expect(await listOpenPorts(alpha)).toEqual(["22", "7400"]);
      await on(alpha, `aether node list --endpoint ${alpha.address}:7400 && exit 9; aether node list`);
      await on(alpha, "setpriv --reuid guest --regid users --clear-groups cat /run/aether-claim/code", 1);
      expect(await on(alpha, "journalctl -q; cat /var/lib/aether-bundle/*.json")).not.toContain(await readCode());
    });

    it("five wrong codes void the code; the console makes another, and so does a boot", async () => {
      const first = await readCode();
      for (let tries = 0; tries < 5; tries++) await claim("00000-00000-00000-00000", exit.rejected);
      expect(await claim(first, exit.rejected)).toContain("sudo aether cluster claim-code");
      expect(await on(alpha, "aether cluster claim-code")).toContain(await readCode());
      expect(await claim(first, exit.rejected)).toContain("tries left: 4");
      await site.lab.powerOff("alpha");
      await site.lab.powerOn("alpha");
      await expect.poll(readCode, patiently).toMatch(/^\w{5}-/);
      expect(await listOpenPorts(alpha)).toEqual(["22", "7400"]);
    });

    it("the code makes one admin, who finds the roles in the catalogue", async () => {
      const code = await readCode();
      expect(await site.aether(`cluster claim ${alpha.address} --code ${code} --operator console`, exit.failed)).toContain(
        "still valid",
      );
      expect(await claim(code, exit.done)).toContain("claimed cluster field");
      expect(await site.aether("bundle list")).toMatch(/^gnb .*\nplain /m);
      expect(await site.aether("cluster signer show")).toMatch(/admins: .*\badmin\b/);
      expect(await claim(code, exit.rejected)).toContain("does not wait for a claim");
      await on(alpha, "aether cluster claim-code", exit.rejected);
      await expect.poll(() => on(alpha, "systemctl is-enabled aether-claim || true"), patiently).toBe("disabled\n");
      await expect.poll(() => site.aether("node list --role agent"), patiently).toMatch(/^n1 /m);
      expect(await on(alpha, "aether operator add bob --file -")).toContain(`endpoint: ${alpha.address}:7400`);
      expect(await on(alpha, `cd /root; ${install("management-1.role")} -o json`)).toContain('"outcome":"unchanged"');
    });

    it("a push that is cut goes on, and ends with a node, also for a role without the section aether", async () => {
      const line = `node bootstrap admin@${beta.address} --role plain --name edge -o json`;
      const cut = site.operator.begin(line.split(" "));
      await cut.sees("files: ");
      cut.process.kill("SIGKILL");
      await cut.ended;
      await expect.poll(() => on(beta, "flock -n /var/lib/aether-bundle true"), patiently).toBe("");
      for (let round = 0; round < 2; round++) expect(await site.aether(line)).toMatch(/"node":"edge".*"sentBytes":0/);
      expect(await on(beta, "cat /etc/plain.conf; ls /var/lib | grep upload || true")).toBe("plain\n");
      expect(await site.aether("bundle status")).toMatch(/^edge +plain +installed +1 /m);
    });

    it("a push is refused for a member's host, another role's host, and a role that the depot lacks", async () => {
      expect(await site.aether(`node bootstrap root@${alpha.address} --role gnb`, exit.rejected)).toContain("has a node");
      expect(await site.aether(`node bootstrap root@${beta.address} --role gnb`, exit.rejected)).toContain("not the role gnb");
      await site.aether(`node bootstrap root@${gamma.address} --role none`, exit.notFound);
      await site.aether(`bundle push ${site.stick}/management-1.role`);
      expect(await site.aether(`node bootstrap root@${gamma.address} --role management`, exit.rejected)).toContain("of its own");
      expect(await on(gamma, "find /etc /opt /var/lib -name '*aether*'")).toBe("");
    });

    it("a bundle that an operator has removed is no drift of the management host", async () => {
      await site.aether("bundle remove plain:1 --yes");
      await on(alpha, "aetherd bundle check");
    });

    it("a host that is installed from the stick joins with a token", async () => {
      const token = (await site.operator.run("agent", "token", "create", "--role-bundle", "gnb", "--quiet")).stdout;
      await carry("gnb-1.role", gamma);
      await on(
        gamma,
        `cd /root; echo ${token.trim()} >token\n${install("gnb-1.role")} --secret join-token=token --set join-address=${alpha.address}:8400`,
      );
      await site.aether("bundle status gamma --watch");
      expect(await on(gamma, "aether agent status; aetherd bundle check")).toContain("connected");
    });

    it("a node without a role is labelled, and its agent installs what was sent", async () => {
      const delta = labHost(site.lab, "delta", "192.0.2.14");
      const token = (await site.operator.run("agent", "token", "create", "--quiet")).stdout;
      await carry("gnb-1.role", delta);
      await on(
        delta,
        `mv /root/aether /opt/aether; /opt/aether/bin/aether agent join --token ${token.trim()} ${alpha.address}:8400`,
      );
      const line = `node bootstrap root@${delta.address} --role gnb`;
      expect(await site.aether(`${line}:1`, exit.usage)).toContain("is a node already");
      expect(await site.aether(line)).toContain("node delta is on duty, with gnb 1");
      expect(await site.aether("node show delta")).toMatch(/^labels +role-bundle=gnb$[^]*^bundle +gnb 1$/m);
      expect(await site.aether("bundle status delta")).toMatch(/fetch +1: 0 of/);
    });

    it("a push takes the version that the role's nodes run, while a newer one waits in its rollout", async () => {
      site.writeSpec("gnb", 2, { files: [{ path: "/etc/gnb.conf", content: "band 41\n" }], aether: { mode: "agent" } });
      await site.build("gnb");
      await site.aether(`bundle push ${site.stick}/gnb-2.role`);
      const fleet = join(site.stick, "fleet.toml");
      const selection = 'labels = { role-bundle = "gnb" }\napproval = true';
      writeFileSync(fleet, `[host_deployments.masts]\nsystem = { driver = "bundle", role = "gnb" }\n${selection}\n`);
      await site.aether(`apply ${fleet} --yes`);
      await expect.poll(() => site.aether("rollout status masts"), patiently).toContain("approve");
      await site.aether(`node bootstrap root@${gamma.address} --role gnb`);
      expect(await on(gamma, "cat /etc/gnb.conf")).toBe("band 78\n");
    });
  },
);
