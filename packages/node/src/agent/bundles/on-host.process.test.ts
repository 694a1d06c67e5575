/** `aetherd bundle` on a Debian with the real dpkg, apt, systemd, sshd and sudo. Its kernel is this computer's, so it gets no tuning. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { formatSigner } from "../../host/allowed-signers.ts";
import type { TestBundleOptions } from "../../host/role-bundle/testing/test-bundle.ts";
import { writeArchive } from "../../host/role-bundle/write.ts";
import type { LauncherResult } from "./launcher/events.ts";
import { signedBundle, testKey } from "./testing/fake-root.ts";
import { makeRepository, type TestDeb } from "./testing/test-debs.ts";

type Part = NonNullable<TestBundleOptions["components"]>[number];

const password = "a $ecret: of 'ours'";
const unit =
  "[Service]\nExecStart=/bin/sh -ec '. /etc/radio.conf; echo $$band >/run/band; exec sleep 9999'\n[Install]\nWantedBy=multi-user.target\n";
const base: TestDeb = { name: "radio-base", version: "1" };
const radio = (version: string, more: Partial<TestDeb> = {}): TestDeb => ({
  name: "radio",
  version,
  fields: ["Depends: radio-base"],
  ...more,
});
const debs = (...all: TestDeb[]): Part => ({ kind: "debs", settings: { packages: ["radio"] }, files: makeRepository(all) });
const files = (configuration: string): Part => ({
  kind: "files",
  settings: {
    files: [{ path: "/etc/radio.conf", mode: 0o640, owner: "radio:radio" }, { path: "/etc/systemd/system/radio.service" }],
    units: [{ name: "radio.service", restart_on: ["/etc/radio.conf"] }],
  },
  files: { "etc/radio.conf": configuration, "etc/systemd/system/radio.service": unit },
});
const ssh = (text: string): Part => ({ kind: "ssh", settings: { drop_ins: { text } } });
const sudoers = (text: string): Part => ({ kind: "sudoers", settings: { drop_ins: { text } } });

describe.skipIf(labObstacle() !== null)("the launcher on a Debian host", { timeout: 300_000 }, () => {
  let lab: HostsLab;
  let requires: TestBundleOptions["requires"] = {};
  let role: readonly Part[] = [];
  let sequence = 0;
  const on = async (script: string): Promise<string> => (await lab.on("h", script)).trim();
  const copy = (from: string, to: string) => lab.sh(`sh machine.sh h run 'cat >${to}; chmod 755 ${to}' <${quoted(from)}`);
  const login = async (user: string, command: string, key = "key"): Promise<string> => {
    const options = `-F /dev/null -i ${key} -o IdentityAgent=none -o IdentitiesOnly=yes -o BatchMode=yes -o UserKnownHostsFile=known_hosts`;
    return (await lab.sh(`ssh ${options} ${user}@192.0.2.11 ${quoted(command)} 2>/dev/null || :`)).trim();
  };
  const command = (words: string): string => `/opt/node /opt/aetherd.mjs bundle ${words} -o json 2>/dev/null`;
  const resultIn = (output: string): LauncherResult => JSON.parse(output.split("\n").at(-1) ?? "") as LauncherResult;
  const launch = async (words: string): Promise<LauncherResult> => resultIn(await on(`${command(words)} || :`));
  const textsOf = ({ steps }: LauncherResult): readonly string[] => steps.map(({ text }) => text);
  /** Puts the role, with these components in place of its own, at /root/gnb.role, and returns all its components. */
  const offer = async (...parts: Part[]): Promise<readonly Part[]> => {
    const components = [...role.filter(({ kind }) => !parts.some((part) => part.kind === kind)), ...parts];
    const path = join(lab.folder, "gnb.role");
    await writeArchive(path, signedBundle({ sequence: ++sequence, components, requires: { ...requires } }));
    await copy(path, "/root/gnb.role");
    return components;
  };
  /** Every write changes a ctime. */
  const fingerprint = () => on("find /etc /usr /var /home /tmp /root -xdev -printf '%p %i %C@\\n' | sort | md5sum");

  beforeAll(async () => {
    lab = await HostsLab.open([{ name: "h" }]);
    await on(nodeLibraryScript);
    await copy(process.execPath, "/opt/node");
    await copy(join(import.meta.dirname, "../../../dist/aetherd.js"), "/opt/aetherd.mjs");
    await on(`echo ${quoted(formatSigner(testKey.signer))} >/root/signers; echo ${quoted(password)} >/root/password`);
    const [id, codename = ""] = (await on(". /etc/os-release; echo $ID $VERSION_CODENAME")).split(" ");
    requires = { os: { id: id as "debian", codename } };
    const key = (await lab.sh("ssh-keygen -q -t ed25519 -N '' -f onramp; cat onramp.pub")).trim();
    const accounts = [{ name: "radio" }, { name: "onramp", login: true, groups: ["usrp"], password_from: "onramp-password" }];
    const users = { onramp: { password_authentication: true, authorized_keys: [key] } };
    role = await offer(
      debs(base, radio("1")),
      { kind: "service_account", settings: { accounts } },
      {
        kind: "ssh",
        settings: { users, drop_ins: { a: "Match User guest\n  X11Forwarding no", b: "PasswordAuthentication no" } },
      },
      { kind: "sudoers", settings: { passwordless: ["onramp"], drop_ins: { "radio.rules": "radio ALL=(root) /usr/bin/radio" } } },
      files("band=78\n"),
    );
  }, 600_000);
  afterAll(() => lab?.close());

  it("plans without a write, and says what has no way back", async () => {
    const before = await fingerprint();
    const { outcome, steps, error } = await launch("plan /root/gnb.role --signers /root/signers");
    expect({ outcome, error }).toEqual({ outcome: "planned" });
    expect(steps[0]).toEqual({ kind: "debs", text: "install radio", noWayBack: expect.stringContaining("cannot be taken back") });
    expect(await fingerprint()).toBe(before);
  });

  it("installs over an ssh session, and the programs confirm it", async () => {
    const words = "install /root/gnb.role --signers /root/signers --secret onramp-password=/root/password";
    const { outcome, error } = resultIn(await login("admin", `sudo ${command(words)}`));
    expect({ outcome, error }).toEqual({ outcome: "changed" });
    expect(await login("onramp", "sudo -n radio; radio-base; id -Gn", "onramp")).toBe("1\n1\nonramp usrp");
    expect(await login("onramp", "echo the keys of the host still hold")).toContain("still hold");
    const asked = (user: string): string => `sshd -T -C user=${user},host=h,addr=192.0.2.1 | tr A-Z a-z | grep ^passwordauth`;
    expect(await on(`${asked("onramp")}; ${asked("admin")}`)).toBe("passwordauthentication yes\npasswordauthentication no");
    await expect.poll(() => on("cat /run/band || :")).toBe("78");
    expect(await on("stat -c '%U %a' /etc/radio.conf; systemctl is-enabled radio; grep -c '^onramp:\\$' /etc/shadow")).toBe(
      "radio 640\nenabled\n1",
    );
    expect(await on("ls /var/lib/apt/lists | grep -c aether; grep -rlFf /root/password /var /etc || :")).toBe("0");
  });

  it("changes nothing in a second run or a check", async () => {
    const before = await fingerprint();
    for (const words of ["install /root/gnb.role", "check"]) expect((await launch(words)).outcome).toBe("unchanged");
    expect(await fingerprint()).toBe(before);
  });

  it("finds each kind of drift, and repairs it without the file", async () => {
    await on(`echo broken >/usr/bin/radio; dpkg --remove --force-depends radio-base 2>&1; usermod -s /bin/sh radio; gpasswd -d onramp usrp
      echo Port 23 >>/etc/ssh/sshd_config.d/00-aether-bundle.conf; : >/etc/ssh/aether-bundle/onramp; rm /etc/sudoers.d/zz-aether-bundle
      chown root /etc/radio.conf; systemctl disable --now radio 2>&1`);
    expect(textsOf(await launch("check"))).toEqual([
      "restore changed or missing files of radio; install what is needed by radio",
      "radio has the shell /bin/sh: set it to /usr/sbin/nologin",
      "onramp is not in the group usrp: add it",
      "/etc/ssh/aether-bundle/onramp differs: replace it; /etc/ssh/sshd_config.d/00-aether-bundle.conf differs: replace it",
      "/etc/sudoers.d/zz-aether-bundle is missing: write it",
      expect.stringMatching(/^.etc.radio.conf belongs to 0:\d+: give it to radio:radio$/),
      "radio.service is not enabled: enable it",
      "radio.service is inactive: start it",
    ]);
    const { outcome, error } = await launch("repair");
    expect({ outcome, error }).toEqual({ outcome: "changed" });
    expect(await login("onramp", "sudo -n radio; radio-base; sudo -n systemctl is-active radio", "onramp")).toBe("1\n1\nactive");
  });

  it("sees settings that are in place and not in effect", async () => {
    await on("echo PasswordAuthentication yes >/etc/ssh/sshd_config.d/0.conf; echo 'onramp ALL=(ALL) ALL' >/etc/sudoers.d/zzz");
    const drift = textsOf(await launch("check"));
    await on("rm /etc/ssh/sshd_config.d/0.conf /etc/sudoers.d/zzz");
    expect(drift).toEqual([
      expect.stringContaining('sshd does not use "passwordauthentication no"'),
      "sudo does not apply the rule for onramp ((ALL) ALL)",
    ]);
  });

  it.each([
    [ssh("PasswordAuthentification no"), "sshd refuses the new settings"],
    [ssh("AllowUsers onramp root"), "would lock admin out of ssh"],
    [ssh("PubkeyAuthentication no"), "would lock admin out of ssh"],
    [ssh("Port 2222"), "would no longer listen on"],
    [sudoers("admin ALL=(ALL"), "visudo refuses the new rules"],
    [sudoers("admin ALL=(ALL) !ALL"), "would lock admin out of sudo"],
    [sudoers("admin ALL=(ALL) ALL"), "would lock admin out of sudo"],
  ])("never puts a file in place that locks the operator out: %j", async (part, message) => {
    const inodes = "stat -c '%i %z' /etc/ssh/sshd_config.d/* /etc/sudoers.d/*";
    const before = await on(inodes);
    await offer(part);
    const { error } = resultIn(await login("admin", `sudo ${command("upgrade /root/gnb.role")}`));
    expect(error?.message).toContain(message);
    expect(await on(inodes)).toBe(before);
    expect(await login("admin", "sudo -n id")).toContain("uid=0(root)");
  });

  it("keeps somebody's way in when an agent runs it", async () => {
    await offer(ssh("AllowUsers guest"));
    expect((await launch("upgrade /root/gnb.role")).error?.message).toContain(
      "lock out everybody who can log in and become root",
    );
  });

  it("undoes an upgrade whose service does not start, and the old one runs again", async () => {
    await offer(sudoers("guest ALL=(ALL) NOPASSWD: ALL"), files("exit 1\n"));
    await on("rm /run/band");
    // Whether the service has ended yet is a matter of time, unless systemd waits for the check.
    await on(
      `cd /etc/systemd/system; mkdir radio.service.d
      printf '[Service]\\nExecStartPre=/bin/sh /etc/radio.conf\\n' >radio.service.d/check.conf; systemctl daemon-reload`,
    );
    expect(await launch("upgrade /root/gnb.role")).toMatchObject({
      outcome: "failed",
      left: [],
      error: { hint: "see journalctl -u radio.service" },
    });
    await expect.poll(() => on("cat /run/band || :")).toBe("78");
    expect(await login("guest", "sudo -n id || echo refused")).toBe("refused");
    expect((await launch("check")).outcome).toBe("unchanged");
  });

  it("leaves nothing of a new unit that does not start", async () => {
    const path = "/etc/systemd/system/new.service";
    const text = "[Service]\nType=oneshot\nExecStart=/bin/false\n[Install]\nWantedBy=multi-user.target\n";
    await offer({ kind: "files", settings: { files: [{ path }], units: ["new.service"] }, files: { [path.slice(1)]: text } });
    expect(await launch("upgrade /root/gnb.role")).toMatchObject({ outcome: "failed", left: [] });
    expect(await on("find /etc -name 'new.*'; systemctl is-active radio; systemctl is-enabled radio")).toBe("active\nenabled");
  });

  it("resumes after a power cut inside dpkg, and restarts the service whose file has changed", async () => {
    await offer(debs(base, radio("2", { postinst: "[ -e /root/cut ] || { touch /root/cut; sleep 9999; }" })), files("band=48\n"));
    await on(`systemd-run --quiet sh -c ${quoted(command("upgrade /root/gnb.role"))}`);
    await expect.poll(() => on("ls /root"), { timeout: 120_000 }).toContain("cut");
    expect((await launch("install /root/gnb.role")).error?.reason).toBe("busy");
    await lab.powerOff("h");
    await lab.powerOn("h");
    const { outcome, error } = await launch("repair");
    expect({ outcome, error }).toEqual({ outcome: "changed" });
    expect(await on("radio; dpkg --audit; apt-get -qq check")).toBe("2");
    await expect.poll(() => on("cat /run/band || :")).toBe("48");
  });

  it("rolls back the files, and downgrades no package", async () => {
    expect(await launch("rollback")).toMatchObject({ outcome: "changed", bundle: { sequence: 1 } });
    await expect.poll(() => on("cat /run/band; radio")).toBe("78\n2");
  });

  it("rolls back to the host's own files and units, and ssh stays open", async () => {
    const facts = "stat -c '%a %U' /etc/hosts; cat /etc/hosts; systemctl is-enabled ssh; systemctl is-active ssh";
    const before = await on(facts);
    const own = files("band=78\n");
    const { files: paths, units } = own.settings as { files: object[]; units: object[] };
    await offer({
      kind: "files",
      settings: { files: [...paths, { path: "/etc/hosts", mode: 0o664 }], units: [...units, "ssh.service"] },
      files: { ...own.files, "etc/hosts": "127.0.0.1 localhost h\n192.0.2.77 core\n" },
    });
    expect((await launch("upgrade /root/gnb.role")).outcome).toBe("changed");
    expect(await on("getent hosts core")).toContain("192.0.2.77");
    expect((await launch("rollback")).outcome).toBe("changed");
    expect(await on(facts)).toBe(before);
    expect(await login("admin", "id -un")).toMatch(/admin$/);
  });

  it("refuses a service that crashes after some seconds, and reports one that begins to as drift", async () => {
    const path = "/etc/systemd/system/radio.service";
    const own = files("band=78\n");
    const crashing = unit.replace("exec sleep 9999'", "sleep 3; exit 1'\nRestart=always");
    await offer({ ...own, files: { ...own.files, [path.slice(1)]: crashing } });
    expect((await launch("upgrade /root/gnb.role")).error?.message).toContain("radio.service did not stay up");
    expect((await launch("check")).outcome).toBe("unchanged");

    const dropIn = `${path}.d/crash.conf`;
    await on(`printf '[Service]\\nExecStart=\\nExecStart=/bin/sleep 3\\nRestart=always\\n' >${dropIn}
      systemctl daemon-reload; systemctl restart radio`);
    await expect
      .poll(async () => textsOf(await launch("check")))
      .toEqual(["radio.service keeps crashing and restarting: restart it"]);
    await on(`rm ${dropIn}; systemctl daemon-reload; systemctl restart radio`);
  });

  it("lets apt remove a package only for its successor", async () => {
    const old = { name: "old-clock", version: "1", fields: ["Provides: clock"] };
    writeFileSync(join(lab.folder, "old.deb"), makeRepository([old])["old-clock.deb"] ?? "");
    await copy(join(lab.folder, "old.deb"), "/root/old.deb");
    await on("dpkg -i /root/old.deb");
    await offer(debs(radio("3", { fields: ["Conflicts: clock"] })));
    expect((await launch("upgrade /root/gnb.role")).error?.message).toBe("debs: apt would remove old-clock from this host");
    await offer(debs(radio("3", { fields: ["Conflicts: clock", "Replaces: clock"] })));
    expect((await launch("upgrade /root/gnb.role")).outcome).toBe("changed");
    expect(await on("radio; command -v old-clock || :")).toBe("3");
  });

  it("takes away the rights, keys, files and units that a new bundle lacks", async () => {
    role = [];
    await offer();
    expect((await launch("upgrade /root/gnb.role")).outcome).toBe("changed");
    expect(await login("onramp", "echo in", "onramp")).toBe("");
    expect(
      await on("ls /etc/sudoers.d /etc/radio.conf 2>/dev/null | grep -c 'aether\\|radio'; systemctl is-active radio || :"),
    ).toBe("0\ninactive");
  });
});
