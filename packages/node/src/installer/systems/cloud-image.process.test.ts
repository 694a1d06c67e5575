import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { NetworkPlan } from "@aether/core/internal/metal/objects/addresses";
import { describe, expect, it } from "vitest";
import { FakeRoot, has } from "../../host/hardware/testing/fake-root.ts";
import { mib } from "../disk/layout.ts";
import { InstallFault } from "../fault.ts";
import { networkdFiles } from "../network/system-network.ts";
import { FileBox, hasDiskTools, mac, planFor } from "../testing/file-box.ts";
import { agentProgram, seedFiles } from "./cloud-seed.ts";
import { parseQcow2, qcow2Clusters } from "./qcow2.ts";
import { makeHostKey } from "./ssh-host-key.ts";

/** 6 MiB, numbered like Ubuntu's, with a first partition that begins right after the table. */
function diskImage(host: FakeRoot): Buffer {
  host.put("", { image: Buffer.alloc(6 * mib), loader: "cloud system" });
  const table =
    'label: gpt\nfirst-lba: 34\np14 : start=34, size=2014, name="a \\x22b\\x22 ü", attrs="LegacyBIOSBootable GUID:59"\n';
  host.tool(["sfdisk", "-q", "image"], `${table}p15 : start=2048, size=4096, type=U\np1 : start=6144, size=4096\n`);
  host.tool(["mkfs.vfat", "--offset=2048", "image", "2048"]);
  host.tool(["mmd", "-i", `image@@${mib}`, "::EFI", "::EFI/BOOT"]);
  host.tool(["mcopy", "-i", `image@@${mib}`, "loader", "::EFI/BOOT/BOOTX64.EFI"]);
  const image = readFileSync(host.at("image"))
    .fill("root", 3 * mib, 4 * mib)
    .fill("boot", 34 * 512, 20_000);
  randomBytes(100_000).copy(image, 4 * mib);
  writeFileSync(host.at("image"), image);
  return image;
}

function converted(host: FakeRoot, ...options: string[]): Buffer {
  host.tool(["qemu-img", "convert", "-f", "raw", "-O", "qcow2", ...options, "image", "image.qcow2"]);
  return readFileSync(host.at("image.qcow2"));
}

async function unpacked(file: Buffer): Promise<Buffer> {
  const clusters = [];
  const image = parseQcow2(file);
  if (image !== null)
    for await (const each of qcow2Clusters(image, async (at, bytes) => file.subarray(at, at + bytes))) clusters.push(each);
  return Buffer.concat(clusters);
}

describe.skipIf(!hasDiskTools || !has("qemu-img"))("a cloud-init image", () => {
  const machine = (diskBytes = 272 * mib): FileBox => {
    const host = new FileBox(diskBytes);
    host.put("opt/aether", Object.fromEntries(agentProgram.map((name) => [name, name])));
    return host;
  };
  const network = { ...planFor(Buffer.alloc(0)).network, bondMode: "active-backup" as const };
  const install = (host: FileBox, artifact: Buffer, serial = "A", planned = artifact): Promise<void> =>
    host.install(artifact, planFor(planned, serial, { network }, "cloud-init"));

  it.each(["raw", "qcow2"])("is written whole from %s, and boots only once its seed is there", async (format) => {
    const host = machine();
    const image = diskImage(host);
    host.afterEach = () => {
      if (host.calls.at(-1)?.request["step"] !== "boot-loader") expect(host.table("vda").length).toBeLessThanOrEqual(1);
    };
    await install(host, format === "raw" ? image : converted(host, "-c"));
    const partitions = (file: string): string[] => host.tool(["sfdisk", "--dump", file]).match(/\d+ : start.*|label-id.*/g) ?? [];
    expect(partitions("dev/vda").slice(0, -1)).toEqual(partitions("image"));
    expect(host.tool(["sfdisk", "--verify", "dev/vda"])).toContain("No errors detected");
    host.tool(["cmp", "-i", `${34 * 512}`, "-n", `${5 * mib - 34 * 512}`, "image", "dev/vda"]);
    expect(host.bootable()).toEqual(["vda: cloud system", "vda: the installer"]);
    const seed = host.table("vda").at(-1)!;
    const esp = host.table("vda").at(-2)!;
    expect((await host.variables.inOrder())[0]).toMatchObject({ description: "Aether", partition: esp.uuid.toLowerCase() });
    expect(host.tool(["blkid", "-p", "-O", `${seed.start * 512}`, "dev/vda"])).toContain('LABEL="CIDATA"');
    expect(host.fatFile("vda", seed, "user-data")).toContain(`by-partuuid/${seed.uuid.toLowerCase()}`);
    expect(host.fatFile("vda", seed, "network-config")?.match(/"(?:bonds|set-name)"/g)).toEqual(['"bonds"']);
    expect(host.fatFile("vda", seed, "opt/aether/bin/node")).toBe("bin/node");
    await expect(install(host, image, "B")).rejects.toThrow("/dev/vda holds another cloud-init system");
  });

  it("is refused when it is damaged, no UEFI disk, or too large", async () => {
    const host = machine();
    const image = diskImage(host);
    await expect(install(host, randomBytes(mib))).rejects.toThrow("has no GUID partition table");
    await expect(install(machine(260 * mib), image)).rejects.toThrow("needs a disk of 264 MiB");
    await expect(install(host, image.subarray(0, 4 * mib))).rejects.toThrow("is cut short");
    await expect(install(host, Buffer.from(image).fill(1, 4 * mib, 5 * mib), "A", image)).rejects.toThrow(
      "arrived with the digest",
    );
    expect(host.bootable()).toEqual(["vda: the installer"]);
  });

  it.each(["raw", "qcow2"])(
    "without netplan takes no bond of two drivers, which one missing driver would cut off (%s)",
    async (format) => {
      const host = machine();
      const cards = [mac, "52:54:00:00:00:02", "52:54:00:00:00:03"];
      for (const [at, driver] of ["ixgbe", "ixgbe", "ice"].entries()) {
        if (at > 0) host.addCard(`eth${at}`, cards[at]!);
        host.link(`sys/class/net/eth${at}/device/driver`, `sys/bus/pci/drivers/${driver}`);
      }
      const bond = (count: number): Promise<void> => {
        const artifact = format === "raw" ? readFileSync(host.at("image")) : converted(host, "-c");
        return host.install(
          artifact,
          planFor(artifact, "A", { network: { ...network, cards: cards.slice(0, count) } }, "cloud-init"),
        );
      };
      const namedNics = (): number | undefined =>
        host.fatFile("vda", host.table("vda").at(-1)!, "network-config")?.split("set-name").slice(1).length;
      diskImage(host);
      host.tool(["sfdisk", "-q", "--reorder", "image"]);
      await expect(bond(3)).rejects.toThrow("the bond has NICs of several drivers (ixgbe, ice)");
      expect(statSync(host.at("dev/vda")).blocks).toBe(0);
      await bond(2);
      expect(namedNics()).toBe(2);
      diskImage(host);
      await bond(3);
      expect(namedNics()).toBe(0);
    },
  );

  it("is read from qcow2 as qemu-img wrote it, and a damaged one is only ever a fault", async () => {
    const host = new FakeRoot();
    const image = diskImage(host);
    for (const options of [[], ["-c", "-o", "compat=0.10,cluster_size=4096"], ["-c", "-o", "compression_type=zstd"]])
      expect((await unpacked(converted(host, ...options))).equals(image), options.join(" ")).toBe(true);
    await expect(unpacked(converted(host, "-o", "extended_l2=on"))).rejects.toThrow("subclusters");
    converted(host);
    host.tool(["qemu-io", "-c", "write -z 3M 64k", "image.qcow2"]);
    expect((await unpacked(readFileSync(host.at("image.qcow2")))).equals(image.fill(0, 3 * mib, 3 * mib + 65_536))).toBe(true);
    host.tool(["qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", "image", "overlay"]);
    await expect(unpacked(readFileSync(host.at("overlay")))).rejects.toThrow("backing file");

    host.put("", { image: Buffer.alloc(8_192, "text") });
    const small = converted(host, "-c", "-o", "cluster_size=512");
    for (let at = 4; at < small.length; at += at < 112 ? 1 : 7)
      await unpacked(Buffer.from(small).fill((at * 37) & 255, at, at + 1)).catch((error) =>
        expect(error, `byte ${at}`).toBeInstanceOf(InstallFault),
      );
  });
});

/** `npm run test:tools` unpacks Debian's cloud-init and netplan there. */
const validators = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-cloud-init");

const checkSeeds = `
import glob, json, sys, yaml
from cloudinit.config import schema
from cloudinit.net import extract_physdevs, netplan, network_state
for seed in glob.glob("seed*"):
    user = yaml.safe_load(open(seed + "/user-data"))
    schema.validate_cloudconfig_schema(user, schema.get_schema(), strict=True)
    network = yaml.safe_load(open(seed + "/network-config"))
    assert "bonds" not in network or extract_physdevs(network) == [], "cloud-init would give up without one card of the bond"
    state = network_state.parse_net_config_data(network, skip_broken=False)
    open(seed + "/etc/netplan/50-cloud-init.yaml", "w").write(netplan.Renderer({"features": []})._render_content(state))
json.dump(user, sys.stdout)`;

it.skipIf(!existsSync(join(validators, "usr/libexec/netplan/generate")))(
  "cloud-init and netplan take the seeds, and netplan agrees with our own networkd files",
  () => {
    const host = new FakeRoot();
    const plan = planFor(Buffer.alloc(0));
    const changes: readonly Partial<NetworkPlan>[] = [
      {},
      { vlan: 7, dns: ["192.0.2.53"], search: ["lab.example"] },
      {
        cards: [mac, "52:54:00:00:00:02"],
        bondMode: "802.3ad",
        vlan: 100,
        mtu: 9_000,
        static: { address: "192.0.2.7", prefix: 24, gateway: "192.0.2.1" },
      },
      { bondMode: "active-backup", static: { address: "2001:db8::7", prefix: 64, gateway: "2001:db8::1" } },
    ];
    const networks = changes.map((change) => ({ ...plan.network, ...change }));
    const identity = { hostName: "no", hostKey: makeHostKey(), agentFiles: [] };
    for (const [at, network] of networks.entries()) {
      host.put(`seed${at}`, seedFiles({ ...plan, network }, identity, "uuid", true));
      host.put(`seed${at}/etc/netplan`, {});
    }
    const read = host.tool([
      "env",
      `PYTHONPATH=${validators}/usr/lib/python3/dist-packages`,
      "/usr/bin/python3",
      "-c",
      checkSeeds,
    ]);
    expect(JSON.parse(read)).toMatchObject({ hostname: "no", ssh_authorized_keys: plan.sshKeys });
    host.tool(["sh", "-n", "seed0/first-boot.sh"]);

    const shared =
      /^(?:\w*Address|Gateway|DNS|Domains|DHCP|ClientIdentifier|UseDNS|VLAN|Id|Kind|Bond|Mode|MIIMonitorSec|MTUBytes)=.*/gm;
    const settings = (texts: readonly string[]): string[] =>
      [...new Set(texts.join("").toLowerCase().match(new RegExp(shared, "gim")))].toSorted();
    for (const [at, network] of networks.entries()) {
      // Without a PATH it finds no udevadm to tell.
      const libraries = `LD_LIBRARY_PATH=${validators}/usr/lib/x86_64-linux-gnu`;
      host.tool([
        "env",
        libraries,
        "PATH=/nonexistent",
        `${validators}/usr/libexec/netplan/generate`,
        "--root-dir",
        host.at(`seed${at}`),
      ]);
      const folder = host.at(`seed${at}/run/systemd/network`);
      const theirs = readdirSync(folder).map((name) => readFileSync(join(folder, name), "utf8"));
      expect(settings(Object.values(networkdFiles(network)))).toEqual(settings(theirs));
    }
  },
);

const readVendorData = `
import json, sys
from cloudinit import helpers, user_data
parts = user_data.UserDataProcessor(helpers.Paths({})).process(open("seed/vendor-data").read())
json.dump({part.get_content_type(): part.get_payload(decode=True).decode() for part in parts.get_payload()}, sys.stdout)`;

it.skipIf(!existsSync(validators))(
  "a claim's user data is passed on unchanged, and cloud-init finds our own setup beside it",
  () => {
    const host = new FakeRoot();
    const userData = Buffer.from("## template: jinja\n#cloud-config\nbootcmd: [ä]\n");
    const identity = { hostName: "no", hostKey: makeHostKey(), agentFiles: [], userData };
    const files = seedFiles(planFor(Buffer.alloc(0)), identity, "uuid");
    expect(files["user-data"]).toEqual(userData);
    host.put("seed", files);
    const python = ["env", `PYTHONPATH=${validators}/usr/lib/python3/dist-packages`, "/usr/bin/python3"];
    expect(JSON.parse(host.tool([...python, "-c", readVendorData]))).toEqual({
      "text/cloud-boothook": expect.stringMatching(/^#!\/bin\/sh\n.*aether-first-boot/),
      "text/cloud-config": expect.stringContaining('"hostname": "no"'),
    });
  },
);
