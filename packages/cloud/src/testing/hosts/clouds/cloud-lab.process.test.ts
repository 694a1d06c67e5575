/** The lab must be as strict as a vendor, or the journeys on it prove nothing. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { VendorFake } from "../../http-fake.ts";
import type { BalancedPort, InboundRule, MachineNetwork } from "../../machines.ts";
import { CloudLab, cloudLabObstacle } from "./cloud-lab.ts";
import type { LabCloud } from "./lab-cloud.ts";

const networks = {
  translated: { publicAddress: "nat", hasPrivateAddress: true, hasDefaultRoute: true },
  direct: { publicAddress: "direct", hasPrivateAddress: true, hasDefaultRoute: true },
  hidden: { publicAddress: "none", hasPrivateAddress: true, hasDefaultRoute: false },
} as const satisfies Record<string, MachineNetwork>;
type Id = keyof typeof networks;

const userData = "#cloud-config\nruncmd: [[systemd-run, python3, -m, http.server, -d, /etc, '80']]\n";
const soon = { timeout: 15_000, interval: 300 };
const booted = { timeout: 90_000, interval: 500 };
const traffic = { firewalls: new Map<string, InboundRule[][]>(), balancedPorts: [] as BalancedPort[] };
let lab: CloudLab;
let cloud: LabCloud;

function answering(text: string): VendorFake {
  const answer = () => ({ status: 200, headers: {}, body: Buffer.from(text) });
  return { handle: answer, refusal: answer };
}

const curl = (place: string | null): string => `curl -sf --max-time 2 ${place}/hostname || echo nothing`;
const on = async (id: Id, script: string): Promise<string> =>
  (await lab.hosts.on(cloud.machines.get(id)?.name ?? "", script)).trim();
const visit = async (place: string | null): Promise<string> => (await lab.hosts.sh(curl(place))).trim();

describe.skipIf(cloudLabObstacle() !== null)("a cloud of the lab", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    lab = await CloudLab.open();
    cloud = await lab.addCloud();
    await cloud.serve({ api: answering("api"), prefix: "", metadataOf: answering, machineEnv: {}, traffic: () => traffic });
    for (const [id, network] of Object.entries(networks)) cloud.boot({ id, name: id, userData, diskGiB: 7, network });
    await cloud.settled();
    if (cloud.faults.size > 0) throw new Error(await lab.describe());
  }, 600_000);
  afterAll(() => lab.close());

  it("boots bare machines with the ordered disk, which run their user data", async () => {
    for (const id of Object.keys(networks) as Id[]) await expect.poll(() => on(id, curl("127.0.0.1")), booted).toBe(id);
    expect(await on("direct", "df -h --output=size /var/lib")).toContain("7.0G");
    expect(await on("direct", "which podman docker nft restic rsync haproxy java || true")).toBe("");
  });

  it("keeps a translated address off the machine, and private addresses from outsiders", async () => {
    const { publicIp, privateIp } = cloud.addressesOf("translated");
    expect(await visit(publicIp)).toBe("translated");
    expect(await on("translated", "ip address")).not.toContain(publicIp);
    expect(await visit(privateIp)).toBe("nothing");
  });

  it("answers API and metadata on loopback", async () => {
    expect(await visit(cloud.apiOrigin)).toBe("api");
    expect(await on("translated", curl(cloud.apiOrigin))).toBe("api");
    expect(await on("translated", curl(cloud.metadataOrigin))).toBe("translated");
    expect(await visit(cloud.metadataOrigin)).toBe("nothing");
  });

  it("gives a private machine packages only after it has set a route and a name server", async () => {
    const install = "apt-get -o Acquire::Retries=0 update && apt-get install --yes rsync && rsync --version";
    await expect(on("hidden", install)).rejects.toThrow("packages.lab");
    await on("hidden", "ip route add default via 10.0.0.1; echo nameserver 192.0.2.53 >/etc/resolv.conf");
    expect(await on("hidden", install)).toContain("protocol version");
  });

  it("enforces a firewall, also between neighbours", async () => {
    const { publicIp, privateIp } = cloud.addressesOf("translated");
    const denyHidden: InboundRule = { action: "deny", protocol: "any", sources: [cloud.addressesOf("hidden").privateIp ?? ""] };
    const allowPrivate: InboundRule = { action: "allow", protocol: "tcp", ports: [80, 80], sources: ["10.0.0.0/24", "::/0"] };
    traffic.firewalls.set("translated", [[denyHidden, allowPrivate]]);
    await expect.poll(() => visit(publicIp), soon).toBe("nothing");
    expect(await on("direct", curl(privateIp))).toBe("translated");
    expect(await on("direct", curl(publicIp))).toBe("nothing");
    expect(await on("hidden", curl(privateIp))).toBe("nothing");
    expect(await on("translated", curl(cloud.addressesOf("direct").publicIp))).toBe("direct");
    traffic.firewalls.clear();
  });

  it("balances without changing the destination", async () => {
    const address = cloud.reserveAddress();
    traffic.balancedPorts = [{ address, port: 80, targets: ["translated"], targetPort: 80, keepsDestination: true }];
    await expect.poll(() => visit(address), soon).toBe("translated");
  });

  it("balances among the healthy targets", async () => {
    const address = cloud.reserveAddress();
    const visitThrice = async () =>
      new Set([await visit(`${address}:81`), await visit(`${address}:81`), await visit(`${address}:81`)]);
    traffic.balancedPorts = [{ address, port: 81, targets: Object.keys(networks), targetPort: 80, keepsDestination: false }];
    await expect.poll(visitThrice, soon).toEqual(new Set(Object.keys(networks)));
    await on("direct", "systemctl stop 'run-*.service'");
    await expect.poll(visitThrice, soon).toEqual(new Set(["translated", "hidden"]));
  });

  it("gives a machine a disk that grows, outlives it, and loses in a power cut what was not flushed", async () => {
    const device = "/dev/disk/by-id/data";
    cloud.devices.setSize("data", 1);
    cloud.devices.plug("data", "translated", device);
    cloud.devices.setSize("data", 2);
    await cloud.settled();
    expect(await on("translated", `blockdev --getsize64 ${device}`)).toBe(String(2 * 2 ** 30));
    await lab.hosts.sh(`mkfs.xfs -q machines/${cloud.machines.get("translated")?.name}/devices/*-disk0`);
    await on("translated", `mount ${device} /mnt; echo >/mnt/flushed; sync -f /mnt; echo >/mnt/unflushed`);

    cloud.stop("translated", "hard");
    cloud.start("translated");
    await cloud.settled();
    await expect.poll(() => on("translated", `mount ${device} /mnt; ls /mnt`), booted).toBe("flushed");

    await on("translated", "umount /mnt");
    cloud.devices.unplug("data");
    cloud.devices.plug("data", "hidden", device, 1_000);
    await cloud.settled();
    for (const id of ["translated", "hidden"] as const) expect(await on(id, "ls /dev/disk/by-id 2>/dev/null || true")).toBe("");
    await expect.poll(() => on("hidden", `mount ${device} /mnt; ls /mnt; umount /mnt`), soon).toBe("flushed");

    cloud.devices.destroy("data");
    await cloud.settled();
    await expect.poll(() => lab.hosts.sh("losetup --list"), soon).not.toContain("-disk0");
  });

  it("keeps the disk of a stopped machine, but not its routes", async () => {
    cloud.stop("hidden", "graceful");
    cloud.start("hidden");
    cloud.destroy("direct");
    await cloud.settled();
    await expect.poll(() => on("hidden", "which rsync; ip route show default"), booted).toBe("/usr/bin/rsync");
    expect([...cloud.faults]).toEqual([]);
  });
});
