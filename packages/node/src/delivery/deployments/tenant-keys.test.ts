/** What a tenant's people may write into a file. The manual's table is the list. */
import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, it } from "vitest";
import { scalingKeys } from "@aether/core/internal/delivery/blueprint/scaling";
import * as blueprint from "@aether/core/internal/delivery/blueprint/schema";
import type { Policy } from "@aether/core/internal/workloads/tenant/events";
import { findUngrantedClaims } from "@aether/core/internal/workloads/tenant/grants";
import { sectionsByName, topKeys } from "@aether/core/internal/workloads/file/schema";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { Site } from "./testing/site.ts";

const manual = readFileSync(new URL("../../../../../docs/reference/tenant-keys.md", import.meta.url), "utf8");
const classified = [...manual.slice(manual.indexOf("| table |")).matchAll(/^\| ([a-z_, ]+) \|(.*)\|(.*)\|(.*)\|$/gm)].flatMap(
  ([, tables = "", ...cells]) =>
    tables
      .replace("workload, service, job", "workload")
      .split(", ")
      .flatMap((table) =>
        cells.flatMap((cell, at) =>
          [...cell.matchAll(/`(\w+)`/g)].map(([, key]) => ({ key: `${table}.${key}`, isFree: at === 0 })),
        ),
      ),
);

const ann = { name: "ann@shop", role: "operator" } as const;
const policy: Policy = { kinds: ["process", "container"], pools: ["default"], priorityMax: 50 };
let site: Site;

const grant = (grants: Partial<Policy>, id = "shop") =>
  site.refusal({ type: "SetTenant", id, tenant: { quota: {}, vlan: null, policy: { ...policy, ...grants } } });
const service = (keys: string, name = "web") => `[[services]]\nname = "${name}"\ncommand = ["shop"]\n${keys}\n`;
const http = (host: string) => `routes = [{ host = "${host}" }]`;
const tcp = (port: number) => `ports = [{ protocol = "tcp" }]\nroutes = [{ port = ${port} }]`;
const fixed = (port: number) => `ports = [{ protocol = "tcp", host = ${port} }]`;
const deploy = (text: string, fields: object = { dryRun: true }) => site.refusal(site.command(text, fields), ann);

beforeEach(() => {
  site = new Site();
  grant({});
});

describe("the keys of files", () => {
  const volume = (keys = "") => `volumes = [{ name = "data", path = "data", size = "1GiB"${keys} }]`;
  const backup = (keys: string) => `${volume()}\nbackup = { password = "\${secrets:p}", ${keys} }`;
  const container = (keys: string) => service(`image = "registry.test/a@sha256:${"0".repeat(64)}"\n${keys}`);
  const restricted: Readonly<Record<string, string>> = {
    "workload.capabilities": container('capabilities = ["NET_ADMIN"]'),
    "workload.sysctls": container('sysctls = { "net.core.somaxconn" = 9 }'),
    "workload.ulimits": container("ulimits = { memlock = -1 }"),
    "workload.cdi_devices": container('cdi_devices = ["nvidia.com/gpu=all"]'),
    "workload.privileged": container("privileged = true"),
    "workload.host_network": container("host_network = true"),
    "workload.engine_socket": container('engine_socket = "/var/run/docker.sock"'),
    "workload.cloud_metadata": service("cloud_metadata = true"),
    "workload.cpu_limit": service('cpu_limit = "none"'),
    "workload.memory_limit": service('memory_limit = "8GiB"'),
    "devices.source": container('devices = [{ source = "/dev/net/tun" }]'),
    "workload.kind": service('kind = "vm"\nimage = "debian"').replace('command = ["shop"]', ""),
    "workload.pool": service('pool = "gpu"'),
    "workload.priority": service("priority = 51"),
    "workload.stay": service("stay = true"),
    "workload.when_cut_off": service('singleton = true\nwhen_cut_off = "run"'),
    "workload.user": service('user = "root"'),
    "ports.host": service(fixed(15_433)),
    "ports.through": container('ports = [{ protocol = "udp", host = 15000, through = 15100 }]'),
    "volumes.location": service(volume(', location = "/srv"')),
    "volumes.driver volumes.options": service(volume(', driver = "nfs", location = "files:/", options = "vers=4"')),
    "backup.repository backup.password backup.access_key backup.secret_key backup.region": service(
      backup('repository = "s3:https://s3.test/b", access_key = "${secrets:a}", secret_key = "${secrets:s}", region = "eu"'),
    ),
    "backup.ssh_key backup.host_key": service(
      backup('repository = "sftp:a@b:c", ssh_key = "${secrets:k}", host_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA"'),
    ),
    "mounts.source mounts.path mounts.read_only": service(
      'image = "registry.test/a:1"\nmounts = [{ source = "/srv", path = "/srv", read_only = true }]',
    ),
    "volume_mounts.volume volume_mounts.subpath volume_mounts.path volume_mounts.file_mode volume_mounts.read_only": service(
      'image = "registry.test/a:1"\nvolumes = [{ name = "a", size = "1MiB" }]\n' +
        'volume_mounts = [{ volume = "a", subpath = "b", path = "/b", file_mode = "600", read_only = true }]',
    ),
    "routes.host": service(http("bank.example.com")),
    "routes.port": service(tcp(15_433)),
  };
  /** See the test of machines below, and workloads/scheduler/networks.test.ts. */
  const networkKeys = [
    "workload.mac",
    "nics.network",
    "nics.mac",
    "nics.model",
    "network.name",
    "network.address",
    "network.mac",
  ];
  /** No blueprint here says these: workloads/scheduler/tenancy.test.ts, migration.test.ts and services.test.ts send them as commands. */
  const sentAsCommands = [
    "workload.on_drain",
    "workload.cpu",
    "workload.memory",
    "workload.tenant",
    "blueprint.tenant",
    ...networkKeys,
  ];

  it("are all classified in docs/reference/tenant-keys.md: could a tenant take or disturb something of others with a new one?", () => {
    const { applicationKeys, serviceKeys, jobKeys, routeKeys, deploymentKeys, stepKeys } = blueprint;
    const tables = {
      workload: topKeys,
      ...Object.fromEntries([...sectionsByName].map(([name, { keys }]) => [name, keys])),
      blueprint: applicationKeys,
      services: serviceKeys,
      jobs: jobKeys,
      routes: routeKeys,
      deployment: deploymentKeys,
      steps: stepKeys,
      scaling: scalingKeys,
    };
    const keys = Object.entries(tables).flatMap(([table, each]) => Object.keys(each).map((key) => `${table}.${key}`));
    expect(classified.map(({ key }) => key).toSorted()).toEqual(keys.toSorted());
    expect(classified.flatMap(({ key, isFree }) => (isFree ? [] : key)).toSorted()).toEqual(
      [...Object.keys(restricted).flatMap((each) => each.split(" ")), ...sentAsCommands].toSorted(),
    );
  });

  it.each(Object.entries(restricted))("refuse %s", (keys, text) => {
    expect(deploy(text), keys).toMatch(/^forbidden/);
  });

  it.each([
    ['mac = "02:00:00:00:00:01"', "a MAC address of its choice"],
    ['nics = [{ network = "dmz" }]', "further NICs"],
  ])("refuse %s also to a tenant that may run machines", (keys, refusal) => {
    grant({ kinds: ["vm"] });
    expect(deploy(service(`image = "debian"\n${keys}`))).toMatch(new RegExp(`^forbidden.*${refusal}`));
  });

  it("give a container the capabilities, devices and sysctls that are granted, and no others", () => {
    grant({ capabilities: ["NET_ADMIN"], devices: ["/dev/net/tun"], sysctls: ["net.core.somaxconn"] });
    for (const key of ["workload.capabilities", "workload.sysctls", "devices.source"])
      expect(deploy(restricted[key] ?? "")).toBe("accepted");
    const others = 'capabilities = ["CHOWN", "SYS_ADMIN"]\ndevices = [{ source = "/dev/sda", path = "/dev/net/tun" }]';
    expect(deploy(container(others))).toMatch(/may not use the capability SYS_ADMIN, or the device \/dev\/sda/);
  });

  it.each(["stay = true", fixed(15_433)])("refuse in a job what they refuse in a service: %s", (keys) => {
    const job = `[[jobs]]\nname = "nightly"\ncommand = ["shop"]\nschedule = "@daily"\n${keys}`;
    expect(deploy(service("") + job)).toMatch(/^forbidden: tenant shop has no grant/);
  });
});

describe("a grant", () => {
  it("gives a name, or all below a domain, and nothing beside it", () => {
    grant({ hosts: ["shop.test", "*.shop.example.com"] });
    const isGiven = (host: string) => deploy(service(http(host))) === "accepted";
    const given = ["shop.test", "a.shop.example.com", "a.b.shop.example.com", "*.shop.example.com", "*.b.shop.example.com"];
    const others = ["a.shop.test", "*.shop.test", "shop.example.com", "myshop.example.com", "*.example.com", "*"];
    expect([...given, ...others].filter(isGiven)).toEqual(given);
  });

  it("gives ports and stay", () => {
    grant({ ports: [{ from: 9_000, to: 9_001 }], stay: true });
    for (const keys of [tcp, fixed])
      expect([8_999, 9_000, 9_001, 9_002].filter((port) => deploy(service(keys(port))) === "accepted")).toEqual([9_000, 9_001]);
    expect(deploy(service("stay = true"))).toBe("accepted");
  });

  it("gives no port that another's workload or route, a member or the resolver has", async () => {
    grant({ ports: [{ from: 1_024, to: 19_999 }] });
    const ports = [{ name: "pg", protocol: "tcp", host: 15_433 }] as const;
    site.must("DeclareWorkload", "pg", { spec: specOf({}, { ports }) });
    site.must("StopWorkload", "pg");
    await site.deploy(`name = "theirs"\n${service(tcp(15_434), "theirs")}`);
    for (const keys of [tcp, fixed])
      for (const port of [15_433, 15_434, 7_401, 8_401, 10_053])
        expect(deploy(service(keys(port)))).toBe(`conflict: port ${port} is taken`);
  });

  it("goes to one tenant", () => {
    grant({ hosts: ["*.shop.test"], ports: [{ from: 9_000, to: 9_099 }] });
    for (const hosts of [["a.shop.test"], ["*.test"]]) expect(grant({ hosts }, "bank")).toMatch(/shop has \*\.shop\.test/);
    expect(grant({ ports: [{ from: 9_099, to: 9_100 }] }, "bank")).toMatch(/shop has the ports 9000-9099/);
    expect(grant({ hosts: ["shop.test"], ports: [{ from: 9_100, to: 9_100 }] }, "bank")).toBe("accepted");
  });
});

it("a tenant deploys again what it has without a grant, until it gives that up", async () => {
  const has = (release: number, host = http("old.test")) =>
    service(`${host}\nlabels = { r = "${release}" }`) +
    service(tcp(9_000), "db") +
    service(`${fixed(9_001)}\nstay = true\nenvironment = { R = "${release}" }`, "edge");
  await site.deploy(has(1), undefined, { tenant: "shop" });
  site.must("DeclareWorkload", "later", { spec: specOf({}, { ports: [{ name: "a", protocol: "tcp", host: 9_000 }] }) });
  expect(findUngrantedClaims(site.world, "shop")).toEqual([
    "stay",
    "the fixed port 9001/tcp",
    "the host old.test",
    "the route's port 9000",
  ]);
  expect(deploy(has(2))).toBe("accepted");
  expect(deploy(service("stay = true", "second"))).toMatch(/no grant for stay/);
  expect(deploy(has(1, "ports = [{}]"), { replace: true })).toBe("accepted");
  await site.pass(30_000);
  expect(deploy(has(1))).toMatch(/no grant for the host old\.test/);
});

it("a tenant gets no id that a workload of the cluster uses", () => {
  site.must("DeclareWorkload", "api", { spec: specOf({}, { uses: ["db"] }) });
  const planned = site.try(site.command(service("", "db"), { dryRun: true }), ann);
  expect(planned).toMatchObject({ answer: { services: [{ name: "shop-db", fullName: "shop/db" }] } });
  expect(site.refusal({ type: "DeclareWorkload", id: "db", spec: specOf() }, ann)).toBe("conflict: the name db is taken");
});
