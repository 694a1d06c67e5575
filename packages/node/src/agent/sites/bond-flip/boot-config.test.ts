import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { planBootConfig, writeConfigFile } from "./boot-config.ts";

const forth = { bond: "bond0", from: "active-backup", to: "balance-rr", ports: ["eth1", "eth2"], primary: null } as const;
const back = { ...forth, from: "balance-rr", to: "active-backup", primary: "eth1" } as const;
const netdev = "[NetDev]\nName=bond0\nKind=bond\n\n[Bond]\nMIIMonitorSec=1s\nMode=active-backup\n";

/** `prefix` begins the paths of the units. */
function hostWith(prefix: string, more: Readonly<Record<string, string>> = {}): string {
  const root = mkdtempSync(join(tmpdir(), "aether-bond-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const files: Record<string, string> = { [`${prefix}bond0.netdev`]: netdev, "sys/class/net/bond0/ifindex": "9\n" };
  for (const [at, port] of forth.ports.entries()) {
    files[`${prefix}${port}.network`] = `[Match]\nName=${port}\n[Network]\nBond=bond0\n`;
    files[`sys/class/net/${port}/ifindex`] = `${at}\n`;
    files[`run/systemd/netif/links/${at}`] = `ADMIN_STATE=configured\nNETWORK_FILE=/${prefix}${port}.network\n`;
  }
  for (const [path, text] of Object.entries({ ...files, ...more })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

/** The files that it has written, without their comments. */
async function flip(root: string, wanted: Parameters<typeof planBootConfig>[1]): Promise<Record<string, string>> {
  const { files } = await planBootConfig(root, wanted);
  for (const { path, after } of files) await writeConfigFile(path, after);
  return Object.fromEntries(files.map(({ path }) => [relative(root, path), readFileSync(path, "utf8").replace(/^#.*\n/, "")]));
}

const networkd = "etc/systemd/network/";
const netplan = "run/systemd/network/10-netplan-";

describe("the files of a flip", () => {
  it("override the mode for systemd-networkd, also in a unit with CRLF, and name the primary on the way back", async () => {
    const root = hostWith(networkd, { [`${networkd}bond0.netdev`]: netdev.replaceAll("\n", "\r\n").replace("Mode=", "Mode = ") });
    expect(await flip(root, forth)).toEqual({ [`${networkd}bond0.netdev.d/zz-aether-flip.conf`]: "[Bond]\nMode=balance-rr\n" });
    expect(await flip(root, back)).toEqual({
      [`${networkd}bond0.netdev.d/zz-aether-flip.conf`]: "[Bond]\nMode=active-backup\n",
      [`${networkd}eth1.network.d/zz-aether-flip.conf`]: "[Network]\nPrimarySlave=true\nActiveSlave=false\n",
    });
  });

  it.each([networkd, netplan])(
    "take back a primary that the new mode cannot have, or that is another port: %s",
    async (prefix) => {
      const unit = `${prefix}eth2.network`;
      const root = hostWith(prefix, { [unit]: "[Network]\nBond=bond0\nPrimarySlave=yes\n" });
      const dropInOf = (name: string) => `${networkd}${basename(name)}.d/zz-aether-flip.conf`;
      expect((await flip(root, forth))[dropInOf(unit)]).toContain("PrimarySlave=false");
      const written = await flip(root, back);
      expect([written[dropInOf(unit)], written[dropInOf(`${prefix}eth1.network`)]]).toEqual([
        undefined,
        expect.stringContaining("=true"),
      ]);
    },
  );

  it("are one private file for netplan, which counts before a boot has rendered it", async () => {
    const root = hostWith(netplan);
    const path = "etc/netplan/zz-aether-bond0.yaml";
    expect((await flip(root, forth))[path]).toContain('mode: "balance-rr"');
    expect((await flip(root, back))[path]).toContain('mode: "active-backup"');
    expect(statSync(join(root, path)).mode & 0o777).toBe(0o600);
    await writeConfigFile(join(root, path), null);
    expect(existsSync(join(root, path))).toBe(false);
  });

  it.each([
    [networkd, "MIIMonitorSec=100ms\n"],
    [netplan, "        mii-monitor-interval: 100\n"],
  ])("turn link monitoring on where the host's files have none, and keep it at the next flip: %s", async (prefix, line) => {
    const root = hostWith(prefix, {
      [`${prefix}bond0.netdev`]: netdev.replace(/MII.*\n/, "").replace("active-backup", "802.3ad"),
    });
    expect(Object.values(await flip(root, { ...forth, from: "802.3ad" })).join()).toContain(line);
    expect(Object.values(await flip(root, back)).join()).toContain(line);
  });

  it("are refused with a setting that keeps the kernel from making the bond in the new mode", async () => {
    const hostSetting = (lines: string) => hostWith(networkd, { [`${networkd}bond0.netdev`]: `${netdev}${lines}\n` });
    const fromLacp = { ...forth, from: "802.3ad" } as const;
    const toLacp = { ...forth, to: "802.3ad" } as const;
    await expect(flip(hostSetting("Mode=802.3ad\nAdActorSystemPriority=100"), fromLacp)).rejects.toThrow(/sets AdActorSystemPri/);
    await expect(flip(hostSetting("ARPValidate=none"), toLacp)).rejects.toThrow(/sets ARPValidate/);
    await expect(flip(hostSetting("Mode=802.3ad\nLACPTransmitRate=fast"), fromLacp)).resolves.toBeDefined();
    await expect(flip(hostSetting("ARPIntervalSec=1s\nARPValidate=all"), forth)).resolves.toBeDefined();
  });

  it.each([
    [networkd, "run/NetworkManager/devices/9", "[device]\nmanaged=true\n", /NetworkManager configures bond0/],
    [networkd, "etc/network/interfaces.d/storage", "iface bond0 inet static\n", /ifupdown configures bond0/],
    [networkd, `${networkd}bond0.netdev`, "[NetDev]\nName=bond1\n", /no file of systemd-networkd or netplan makes bond0/],
    [networkd, `${networkd}bond0.netdev.d/10.conf`, "[Bond]\nMode=802.3ad\n", /its next boot would make it 802.3ad/],
    [networkd, `${networkd}bond0.netdev.d/zzz.conf`, "", /zzz.conf would override the new mode/],
    [netplan, "etc/netplan/zzz.yaml", "", /zzz.yaml would override the new mode/],
  ])("are refused where the next boot would not keep the mode: %s with %s", async (prefix, path, text, why) => {
    await expect(planBootConfig(hostWith(prefix, { [path]: text }), forth)).rejects.toThrow(why);
  });
});
