/**
 * The story of docs/start/three-hosts-offline.md on three guests, and what may go wrong afterwards. Each step builds on those before it.
 * What counts is what the guests' own dpkg, sshd, sudo, udev, sysctl, Docker and Helm say.
 */
import assert from "node:assert/strict";
import { waitFor } from "../../base/terminal/wait.ts";
import type { DebianGuest } from "./debian-guest.ts";
import { killAtEachStep, listOpenPorts, on } from "./test-host.ts";
import { asAdmin, offlinePage, type Computers } from "./tutorial.ts";

export interface ThreeHosts {
  readonly computers: Computers;
  readonly mgmt: DebianGuest;
  /** It is pushed the role gnb. */
  readonly radio: DebianGuest;
  /** It pulls the role core. */
  readonly core: DebianGuest;
  /** The name of the image that gnb has. */
  readonly image: string;
}

const stick = "/media/stick";
const signers = "/media/stick/allowed_signers";
const slowly = { withinMs: 1_200_000, everyMs: 5_000 };

/** An emulated host is slower than the commands expect by default. */
const patiently = "--timeout 20m";

const listKinds = (steps: string): readonly string[] => [...new Set(steps.match(/(?<=^ {2})\w+(?=: )/gm))];

/** `version` is in each value of the role. */
async function confirmGnb({ computers, radio, image }: ThreeHosts, version: number): Promise<void> {
  const output = await on(
    radio,
    `dpkg-query -W -f '\${Status}\\n' docker.io hello; dpkg --audit; dpkg --verify hello
/usr/sbin/sshd -T -C user=field,host=h,addr=192.0.2.1 | tr A-Z a-z | grep '^clientaliveinterval'
cat /proc/sys/net/core/rmem_max
readlink /dev/radio${version}
docker run --rm --pull never ${image} echo from a container
docker info --format '{{.Labels}}'
cat /run/gnb.started`,
  );
  const installed = "install ok installed";
  const expected = [
    `clientaliveinterval ${100 + version}`,
    `2500000${version}`,
    "null",
    "from a container",
    `[gnb=${version}]`,
    `band ${version}`,
  ];
  assert.deepEqual(output.trim().split("\n"), [installed, installed, ...expected]);
  assert.equal(await computers.onLaptop(`ssh field@${radio.address} sudo -n id -un`), "root\n");
}

async function confirmCore({ core }: ThreeHosts): Promise<void> {
  assert.match(await on(core, "helm template field /var/lib/aether-ops/helm-charts/core"), /name: field-core/);
}

/** Names, sizes, times and inodes of what a role writes, and the processes that it starts. */
const fingerprint = `cd /; find etc usr/local opt/aether-commands var/lib/dpkg/status var/lib/aether-bundle -type f -printf '%p %s %T@ %i\\n' |
sort | md5sum
systemctl show -p MainPID -p InvocationID docker ssh gnb aether-agent aetherd aether-claim`;

export const steps: Readonly<Record<string, (hosts: ThreeHosts) => Promise<void>>> = {
  async "the management bundle is installed from the stick, and only its claim answers"({ mgmt }) {
    assert.equal(await on(mgmt, "ip route show default; command -v node || command -v aether || true"), "");
    await asAdmin(mgmt, offlinePage.script("ssh-keygen -Y verify"));
    const output = await asAdmin(mgmt, offlinePage.script("sudo aether/bin/aetherd bundle install"));
    assert.match(output, /steps to do; nothing was changed\n[^]*the host is now as the bundle says/);
    assert.deepEqual(await listOpenPorts(mgmt), ["22", "7400"]);
  },

  async "the code on its console lets the operator in, who finds the other roles"({ computers, mgmt }) {
    // The last one before a prompt is the login's banner, and not only the line that scrolls away.
    const code = await waitFor({ ...slowly, what: "the login prompt has a code" }, async () => {
      const found = /Debian GNU\/Linux[^\n]*\s+Aether:[^]*?code: (\S+)[^]*?login:/.exec(mgmt.console)?.[1];
      return found === undefined ? { waiting: mgmt.console.slice(-500) } : { ready: found };
    });
    const [claim = "", list = ""] = offlinePage.script("aether cluster claim").split("\n");
    await computers.onLaptop(`${claim} --code ${code} ${patiently}`);
    await waitFor({ ...slowly, what: "the claim's service has done its work" }, async () => {
      const { out } = await mgmt.run("systemctl is-enabled aether-claim");
      return out === "disabled\n" ? { ready: null } : { waiting: out };
    });
    assert.match(await computers.onLaptop(list), /^core .*\ngnb /m);
  },

  async "a changed byte and a wrong key are refused, and leave a bare host bare"({ radio }) {
    const install = (file: string) => asAdmin(radio, `sudo aether/bin/aetherd bundle install ${file} --signers ${signers}`, 4);
    await asAdmin(radio, offlinePage.script("ssh-keygen -Y verify"));
    const before = await on(radio, "find /etc /usr/local /var/lib/dpkg -type f -printf '%p %T@\\n' | sort | md5sum");
    assert.match(await install(`${stick}/gnb-3.0.0.role`), /no valid signature/);
    assert.match(await install(`${stick}/gnb-changed.role`), /is damaged/);
    assert.equal(await on(radio, "find /etc /usr/local /var/lib/dpkg -type f -printf '%p %T@\\n' | sort | md5sum"), before);
    await on(radio, "rm -r ~admin/aether /var/lib/aether-bundle");
  },

  async "a second guest is pushed its role"(hosts) {
    const { computers, image } = hosts;
    const output = await computers.onLaptop(`${offlinePage.script("aether node bootstrap")} ${patiently}`);
    assert.match(output, /node radio is on duty, with gnb 1\.0\.0/);
    assert.match(await computers.onLaptop(offlinePage.script("ssh -t").replace(/docker\.io\S+/, image)), /^hello$/m);
    await confirmGnb(hosts, 1);
  },

  async "a third guest pulls its own"(hosts) {
    const { computers, core } = hosts;
    const token = /--token (\S+)/.exec(await computers.onLaptop(offlinePage.script("aether agent token create")))?.[1];
    await asAdmin(core, offlinePage.script("ssh-keygen -Y verify"));
    await asAdmin(core, offlinePage.script("sudo /opt/aether/bin/aether agent join").replace("TOKEN", `${token} ${patiently}`));
    const output = await computers.onLaptop(offlinePage.script("aether bundle status"));
    assert.match(output, /^ +fetch [^]*^ +helm [^]*^core +core +installed +1\.0\.0 +0 /m);
    await confirmCore(hosts);
  },

  async "a second run changes nothing"({ mgmt, radio, core }) {
    const roles = [
      [mgmt, "management"],
      [radio, "gnb"],
      [core, "core"],
    ] as const;
    await Promise.all(
      roles.map(async ([host, role]) => {
        const before = await on(host, fingerprint);
        assert.match(await on(host, `aetherd bundle install ${stick}/${role}-1.0.0.role -o json`), /"outcome":"unchanged"/);
        assert.equal(await on(host, fingerprint), before);
      }),
    );
  },

  async "each kind of drift is found and repaired"(hosts) {
    const { radio, core, image } = hosts;
    const [breakIt = "", check = "", repair = "", checkAgain = ""] = offlinePage.script("sudo aetherd bundle repair").split("\n");
    const onRadio = {
      debs: "echo >>/usr/bin/hello",
      service_account: "usermod --shell /bin/sh radio1",
      ssh: "sed -i 's/ClientAliveInterval .*/ClientAliveInterval 9/' /etc/ssh/sshd_config.d/*aether*",
      sudoers: "rm /etc/sudoers.d/*aether*",
      udev: "rm /etc/udev/rules.d/70-radio.rules /dev/radio1",
      os_tuning: breakIt,
      docker: "echo {} >/etc/docker/daemon.json",
      images: `docker rmi ${image}`,
      files: "echo band 0 >/etc/gnb.conf; systemctl restart gnb",
      aether: "echo >>$(echo /opt/aether-commands/*/aether.js)",
    };
    const onCore = { helm: "rm /usr/local/bin/helm", charts: "echo broken >/var/lib/aether-ops/helm-charts/core/Chart.yaml" };
    const drifts = [
      [radio, onRadio],
      [core, onCore],
    ] as const;
    await Promise.all(
      drifts.map(async ([host, changes]) => {
        await on(host, Object.values(changes).join("\n"));
        assert.deepEqual(listKinds(await asAdmin(host, check, 1)), Object.keys(changes));
        await asAdmin(host, `${repair}\n${checkAgain}`);
      }),
    );
    await confirmGnb(hosts, 1);
    await confirmCore(hosts);
    // No later step needs it, and an idle guest takes CPU time too.
    await core.powerOff();
  },

  async "an upgrade resumes after a kill at each step"(hosts) {
    const kinds = await killAtEachStep(hosts.radio, `aetherd bundle upgrade ${stick}/gnb-2.0.0.role`);
    assert.deepEqual([...new Set(kinds)], ["debs", "service_account", "ssh", "sudoers", "udev", "os_tuning", "docker", "files"]);
    await confirmGnb(hosts, 2);
  },

  async "an older sequence is refused"({ radio }) {
    assert.match(await on(radio, `aetherd bundle install ${stick}/gnb-1.0.0.role`, 4), /is older than/);
  },

  async "after a power cut the host is its role again, and a node"(hosts) {
    const { computers, radio } = hosts;
    await radio.powerOff();
    await radio.powerOn();
    await on(radio, "systemctl is-system-running --wait");
    await confirmGnb(hosts, 2);
    await waitFor({ ...slowly, what: "radio reports its new role" }, async () => {
      const output = await computers.onLaptop("aether bundle status");
      return /^radio +gnb +installed +2\.0\.0 +0 /m.test(output) ? { ready: null } : { waiting: output };
    });
  },
};
