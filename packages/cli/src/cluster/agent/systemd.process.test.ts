/** An agent under a real systemd. The member is on the same machine. The tests build on each other. */
import { join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { moduleFiles } from "@aether/node/internal/cluster/upgrade/modules";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { agentUnitText } from "../../base/bundle/agent-unit.ts";
import { ownUserIds } from "@aether/core/internal/workloads/placement/assignment";

const obstacle = labObstacle();
const checkout = join(import.meta.dirname, "../../../../..");

describe.skipIf(obstacle !== null)(
  `under systemd${obstacle === null ? "" : ` (skipped: ${obstacle})`}`,
  { timeout: 200_000 },
  () => {
    let lab: HostsLab;
    let made: { readonly command: string; readonly token: string; readonly addresses: readonly string[] };
    const on = (script: string) =>
      lab.on("alpha", `set -e; export HOME=/root; aether() { /opt/node /opt/dist/aether.js "$@"; }\n${script}`);
    const status = async () => JSON.parse(await on("aether agent status -o json || true")) as { readonly pid: number };
    const until = async (wanted: object) => {
      await expect.poll(status, { timeout: 90_000, interval: 500 }).toMatchObject(wanted);
    };

    beforeAll(async () => {
      lab = await HostsLab.open([{ name: "alpha" }]);
      await lab.on("alpha", nodeLibraryScript);
      const modules = [...new Set(moduleFiles(checkout, { platform: "linux", arch: process.arch }).map(({ name }) => name))];
      const parts = ["-C", checkout, ...modules, "-C", join(checkout, "packages/cli"), "dist", "package.json"];
      await lab.sh(`tar -ch ${parts.map(quoted).join(" ")} | sh machine.sh alpha run 'tar -xC /opt'
sh machine.sh alpha run 'cat >/opt/node; chmod +x /opt/node' <${quoted(process.execPath)}`);
      await on(`printf '[cluster]\\nname = "lab"\\nsize = 1\\n[cloud]\\nprovider = "local"\\n[members]\\nagents = false\\n' >/root/c.toml
aether cluster bootstrap /root/c.toml`);
      made = JSON.parse(await on("aether agent token create --uses 4 -o json")) as typeof made;
    }, 600_000);
    afterAll(() => lab.close());

    it("a packaged unit joins by its environment, and stays installed after a leave", async () => {
      const unit = agentUnitText(["/opt/node", "/opt/dist/aetherd.js", "agent"], "/var/lib/aether-agent");
      await on(`printf %s ${quoted(unit)} >/usr/lib/systemd/system/aether-agent.service
mkdir -p /etc/aether; printf '%s\\n' AETHER_JOIN=${made.addresses.join(",")} AETHER_TOKEN=${made.token} >/etc/aether/agent.env
systemctl enable --now aether-agent`);
      await until({ name: "alpha", duty: "on-duty" });
      expect(await on("aether agent leave; systemctl is-enabled aether-agent || true")).toMatch(/has left.*\ndisabled/);
      await on("rm /etc/aether/agent.env /usr/lib/systemd/system/aether-agent.service; systemctl daemon-reload");
    });

    it("a folder of any name gets a unit, which a leave removes", async () => {
      const flag = `--data-dir ${quoted(`/srv/it's "100%n" \${HOME}`)}`;
      expect(await on(`${made.command} ${flag}`)).toMatch(/runs as aether-agent-\w{8}\.service/);
      // The lab shares /srv/lab between its hosts.
      expect(
        await on(`aether agent leave ${flag} >&2; find /srv -mindepth 1 ! -path /srv/lab; find /etc/systemd -name 'aether*'`),
      ).toBe("");
    });

    it("a workload runs as a user of its own, outlives a restart of the unit, and ends with a leave", async () => {
      const file = `command = "cat key >data/copy; id -un; cat $AETHER_VOLUME_DATA/copy; setsid sleep 600 & wait"
constraints = { nodes = ["worker"] }
health = { command = "test -O data/copy" }
files = [{ path = "key", content = "\${secrets:key}\\n" }]
volumes = [{ name = "data", path = "data", size = "1MiB" }]`;
      const processes = () => on(`find /proc -maxdepth 1 -uid +${ownUserIds.from - 1} -exec grep -ls 600 {}/cmdline ';' || true`);
      await on(`${made.command} --name worker; echo hidden >/root/key; install -D /root/key /var/lib/aether-agent/secrets/key
printf %s ${quoted(file)} >/root/w.toml; aether run /root/w.toml`);
      const before = await processes();
      expect(before.trim().split("\n")).toHaveLength(2);
      await on("systemctl restart aether-agent");
      await until({ state: "connected", workloads: 1 });
      expect(await on("aether logs w; aether exec w -- id -un")).toBe("nobody\nhidden\nnobody\n");
      expect(await processes()).toBe(before);
      expect(await on("cat /proc/$(systemctl show -P MainPID aether-agent)/cmdline")).toContain("/aetherd-agent.js");
      await on("aether agent leave --force --timeout 30s");
      expect(await processes()).toBe("");
      // The empty mount point of stable paths stays until the next boot: another agent's processes may have their mounts on it.
      expect(await on("find /run /sys/fs/cgroup/system.slice -maxdepth 1 -name 'aether-*'")).toBe("/run/aether-instance\n");
      expect(await on("ls /run/aether-instance")).toBe("");
    });

    it("the agent comes back after kill -9 and after a power cut", async () => {
      expect(await on(made.command)).toContain("runs as aether-agent.service");
      await on(`kill -9 ${(await status()).pid}`);
      await until({ state: "connected" });
      await lab.powerOff("alpha");
      await lab.powerOn("alpha");
      await until({ state: "disconnected", duty: "on-duty" });
    });
  },
);
