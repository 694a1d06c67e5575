/** Clusters on machines that are not the simplest to reach. The tests of each cluster build on each other. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { spawn } from "node-pty";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { sudoPassword } from "@aether/cloud/internal/testing/hosts/debian-root";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { ClusterView } from "../../base/members/members.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { exit } from "../../base/terminal/failure.ts";
import { hostsFile, operatorIn } from "../../testing/hosts-operator.ts";
import type { Operator } from "../../testing/operator.ts";

const obstacle = labObstacle();

describe.skipIf(obstacle !== null)(`on hosts${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, { timeout: 400_000 }, () => {
  let lab: HostsLab;
  let operator: Operator;
  const traces = (name: string) =>
    lab.on(name, "find /etc /opt /var/lib -name '*aether*' -prune; grep aether /etc/passwd || true");
  /** Packed once for all tests. */
  const bundle = (): string => join(lab.folder, "aether.tar.gz");
  const withBundle = (entries: readonly string[]) => entries.map((entry) => `${entry}\nbundle = "${bundle()}"`);
  const wordsOf = (line: string) => line.split(" ").map((word) => (word === "FILE" ? operator.file : word));
  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...wordsOf(line));
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  }
  async function killAt(line: string, moment: string): Promise<void> {
    const running = operator.begin(wordsOf(line));
    await running.sees(moment);
    running.process.kill("SIGKILL");
    await running.ended;
  }
  const members = async () =>
    (await operator.json<ClusterView>("cluster", "status")).members.map(
      (m) => `${m.name} ${m.host} ${m.answers ? m.duty : "silent"}`,
    );

  beforeAll(async () => {
    lab = await HostsLab.open([
      { name: "alpha" },
      { name: "beta", network: "ipv6" },
      { name: "gamma", network: "nat" },
      { name: "delta" },
    ]);
    operator = operatorIn(lab, "none", 1, []);
    try {
      await aether(`cloud bundle ${bundle()}`);
    } finally {
      await operator.dispose();
    }
  }, 600_000);
  afterAll(() => lab.close());

  describe("with IPv6, one of them without a login", () => {
    const bootstrap = "cluster bootstrap --config FILE";
    let line = "";
    beforeAll(() => {
      const entries = [
        'address = "2001:db8::11"',
        'address = "beta.lab"',
        'name = "delta"\naddress = "[2001:db8::14]"\nlogin = "none"',
      ];
      operator = operatorIn(lab, "six", 3, withBundle(entries));
    });
    afterAll(() => operator.dispose());

    it("changes no machine when one has the data of an earlier cluster", async () => {
      await lab.on("beta", "mkdir -p /var/lib/aether/data");
      expect(await aether("cloud check FILE", exit.failed)).toMatch(/beta.lab +leftovers +NO +\/var\/lib\/aether/);
      expect(await aether(`${bootstrap} --ignore-check all`, exit.failed)).toContain("beta.lab, leftovers: /var/lib/aether");
      expect(await traces("alpha")).toBe("");
      await lab.on("beta", "rm -r /var/lib/aether");
    });

    it("prints one line that a terminal takes, before there is a cluster", async () => {
      line = (await operator.run(...wordsOf("cluster host command delta --config FILE"))).stdout;
      expect(line).toMatch(/^[^\n]{100,4000}\n$/);
      await expect(lab.on("delta", line)).rejects.toThrow("there is no /aether.tar.gz");
      expect(await traces("delta")).toBe("");
    });

    it("rolls back when nobody runs that line", async () => {
      expect(await aether(`${bootstrap} --rollback --timeout 1s`, exit.notReady)).toContain(
        "rolled back: n2 is removed from beta.lab",
      );
      expect([await traces("alpha"), await traces("beta")]).toEqual(["", ""]);
    });

    it("finishes a bootstrap that is killed again and again, the first time while the bundle travels", async () => {
      await lab.sh("sh machine.sh delta run 'cat >/home/admin/aether.tar.gz' <aether.tar.gz");
      expect(await lab.on("delta", `cd /home/admin; runuser -u admin -- sh -c '${line}'`)).toContain("waits to become n3 of six");
      const first = operator.begin(wordsOf(bootstrap));
      const arrives = () =>
        ["aether.new", "aether"].some((name) => existsSync(join(lab.folder, "machines/alpha/disk/opt", name)));
      await expect
        .poll(async () => arrives() || first.stderr().includes("[ 7/12]"), { interval: 10, timeout: 90_000 })
        .toBe(true);
      first.process.kill("SIGKILL");
      await first.ended;
      for (const step of ["[ 7/12]", "[ 9/12]", "[11/12]"]) await killAt(bootstrap, step);
      await aether(bootstrap);
      expect(await members()).toEqual(["n1 2001:db8::11 on-duty", "n2 beta.lab on-duty", "n3 delta on-duty"]);
      expect(await aether("cluster stop", exit.rejected)).toContain("n3 cannot be stopped from here");
    });

    it("destroys with the file alone, and says what to run where it cannot log in", async () => {
      rmSync(operator.home, { recursive: true });
      expect(await aether("cluster destroy --config FILE --dry-run")).toMatch(/n2 from beta.lab:.*\/opt\/aether.*user aether/s);
      const [, command = ""] =
        /not removed from delta; run there: (.*)/.exec(await aether("cluster destroy --config FILE --yes --volumes")) ?? [];
      await lab.on("delta", command);
      expect(await Promise.all(["alpha", "beta", "delta"].map(traces))).toEqual(["", "", ""]);
    });
  });

  describe("that grow to a machine behind NAT", () => {
    const routes = 'routes = { "10.9.0.13" = "192.0.2.13:17400" }';
    const alpha = 'name = "alpha"\naddress = "192.0.2.11"';
    const gamma =
      'name = "gamma"\naddress = "192.0.2.13:17400"\npeer_address = "10.9.0.13"\nlogin = "ssh://admin@192.0.2.13:2222"';
    const delta = `address = "delta"\npower_command = "machine delta"\n${routes}`;
    /** Nobody reaches gamma, and gamma reaches nobody. */
    const mistyped = [
      `${alpha}\n${routes}`.replace("192.0.2.13:17400", "192.0.2.11:1"),
      `${gamma}\nroutes = { "192.0.2.11" = "192.0.2.11:1", "delta" = "192.0.2.11:1" }`,
      delta.replace("192.0.2.13:17400", "192.0.2.11:1"),
    ];
    const apply = (entries: readonly string[], code?: number, flags = "") => {
      writeFileSync(operator.file, `${hostsFile("nat", 1, withBundle(entries))}\n[backup]\npath = "/srv/backups"`);
      return aether(`cluster apply FILE --yes${flags}`, code);
    };
    beforeAll(
      () => void (operator = operatorIn(lab, "nat", 1, withBundle(['address = "192.0.2.11"\nlogin = "careful@192.0.2.11"']))),
    );
    afterAll(() => operator.dispose());

    it("asks on a terminal about an unknown host key and for the password of sudo, and keeps no password", async () => {
      const { knownHosts } = lab.sshFiles;
      writeFileSync(knownHosts, readFileSync(knownHosts, "utf8").replace(/^alpha.*\n/, ""));
      expect(await aether("cluster bootstrap --config FILE", exit.failed)).toContain(
        "host key of careful@192.0.2.11 is not known",
      );
      const env = { ...operator.env, AETHER_HOME: operator.home, TERM: "xterm" };
      const pty = spawn(operator.node, [operator.command, ...wordsOf("cluster bootstrap --config FILE")], { env });
      let screen = "";
      pty.onData((data) => (screen += data));
      const ended = new Promise((resolve) => pty.onExit(({ exitCode }) => resolve(exitCode)));
      for (const [question, answer] of [
        ["continue connecting", "yes"],
        ["password for sudo", "wrong"],
        ["refused; password", sudoPassword],
      ]) {
        await expect.poll(() => screen).toContain(question);
        pty.write(`${answer}\r`);
      }
      expect(await ended, screen).toBe(0);
      const kept = (await lab.on("alpha", "journalctl")) + (await lab.sh(`find '${operator.home}' -type f -exec cat {} +`));
      expect(screen + kept).not.toContain(sudoPassword);
    });

    it("refuses to grow without free hosts or without a route, and to lose the only node", async () => {
      expect(await aether("cluster scale --nodes 3", exit.rejected)).toContain("2 needed, 0 free");
      expect(await apply([gamma, delta], exit.rejected)).toContain("n1 runs at 192.0.2.11:7400");
      await apply([alpha, gamma, delta]);
      expect(await aether("cluster scale --nodes 3", exit.failed)).toContain(
        "alpha, peers: does not reach gamma at 10.9.0.13:7400",
      );
      expect(await aether("node replace n1 --yes", exit.rejected)).toContain("no quorum would hold without n1");
      expect(await members()).toEqual(["n1 alpha on-duty"]);
    });

    it("grows once the running member has the route, also when the command is killed", async () => {
      expect(await apply([`${alpha}\n${routes}`, gamma, delta])).toContain("hosts.alpha.routes");
      await killAt("cluster scale --nodes 3", "enrolling n2");
      await aether("cluster scale --nodes 3");
      expect(await members()).toEqual(["n1 alpha on-duty", "n2 gamma on-duty", "n3 delta on-duty"]);
    });

    it("tries a changed route before the members get it", async () => {
      expect(await apply(mistyped, exit.rejected)).toContain("alpha does not reach gamma at 192.0.2.11:1:");
    });

    it("renews a journal that has missed an apply", async () => {
      const { journal } = clusterFolder(operator.home, "nat");
      const before = readFileSync(journal);
      await apply(mistyped, exit.done, " --skip-route-check");
      writeFileSync(journal, before);
      await aether("cluster host list");
      expect(operator.journal().hosts?.inventory[0]?.routes).toEqual({ "10.9.0.13:7400": "192.0.2.11:1" });
    });

    it("keeps a node that the quorum needs because another one answers but is cut off", async () => {
      await lab.on("gamma", "systemctl restart aetherd");
      await expect.poll(() => members().catch(() => []), { timeout: 60_000 }).toContain("n2 gamma on-duty");
      expect(await aether("node replace n3 --host delta --yes", exit.rejected)).toContain("n2 is cut off or behind");
    });

    it("stops the daemons, and starts them and a machine that is off, with routes that are mended by hand", async () => {
      await aether("cluster stop");
      const overrides = {
        "10.9.0.13:7400": "192.0.2.13:17400",
        "192.0.2.11:7400": "192.0.2.11:7400",
        "delta:7400": "delta:7400",
      };
      for (const host of ["alpha", "gamma", "delta"])
        await lab.on(host, `sed -i '1a "routeOverrides": ${JSON.stringify(overrides)},' /var/lib/aether/node.json`);
      await lab.powerOff("delta");
      expect(await aether("cluster host list")).toMatch(/n1 +inactive.*n2 +inactive.*n3 +off/s);
      expect(await aether("cluster start")).toContain("started n1, n2, n3");
      await aether("node list --endpoint 192.0.2.13:17400");
      await apply([`${alpha}\n${routes}`, gamma, delta]);
    });

    it("installs a drained node anew on its own host, once, although the command is killed", async () => {
      await aether("node drain n3");
      expect(await aether("node replace n3 --host alpha --yes", exit.rejected)).toContain("alpha has n1");
      expect(await aether("node replace delta", exit.notFound)).toContain("aether node replace n3");
      expect(await aether("node replace n3 --host 2001:db8::14 --yes", exit.failed)).toContain("the same machine as delta");
      expect(await aether("cluster host clean delta", exit.rejected)).toContain("has a node");
      await killAt("node replace n3 --host delta --yes", "enrolling n3");
      expect(await aether("node replace n3 --host delta --yes")).toContain("n3 is on duty on delta, as member 4");
    });

    it("cleans the host of a node that leaves", async () => {
      expect(await aether("cluster scale --agents 1", exit.rejected)).toContain("1 needed, 0 free");
      await aether("cluster scale --nodes 2");
      expect(await traces("delta")).toBe("");
    });

    it("installs an agent on the spare host, without the cluster secret, although the command is killed", async () => {
      await killAt("cluster scale --agents 1", "installing a1");
      expect(await aether("cluster scale --agents 1 --timeout 90s")).toContain("nat has 1 agent: added a1");
      const secret = readFileSync(clusterFolder(operator.home, "nat").secret, "utf8").trim();
      const holders = (host: string) => lab.on(host, `grep -rlF -e '${secret}' /etc/aether /var/lib/aether || true`);
      expect([await holders("alpha"), await holders("delta")]).toEqual([expect.stringContaining("/"), ""]);
      expect(await aether("cluster host clean delta", exit.rejected)).toContain("aether node shutdown a1");
      expect(await apply([`${alpha}\n${routes}`, gamma], exit.rejected)).toContain("a1 runs at delta:7400");
      await lab.on("delta", "systemctl stop aetherd");
      expect(await aether("cluster start")).toContain("started a1");
      expect(await aether("cluster host list")).toMatch(/delta +a1 +active/);
    });

    it("gives the host of a revoked agent to the next one", async () => {
      await aether("node revoke a1 --yes");
      expect(await aether("cluster scale --agents 1 --host delta --timeout 90s")).toContain("added a2; removed a1");
    });

    it("destroys nothing while a host is silent", async () => {
      await lab.powerOff("gamma");
      expect(await aether("cluster destroy --yes --volumes", exit.notReady)).toContain("--lost gamma");
      expect(await traces("alpha")).toContain("/var/lib/aether");
      expect(await aether("cluster destroy --yes --volumes --lost gamma")).toMatch(
        /not removed from gamma.*\/srv\/backups on alpha/s,
      );
      expect([await traces("alpha"), await traces("delta")]).toEqual(["", ""]);
    });
  });
});
