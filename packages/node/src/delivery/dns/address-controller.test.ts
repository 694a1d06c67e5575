import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import { addresses } from "@aether/core/internal/delivery/discovery/state";
import { describe, expect, it } from "vitest";
import { serviceText, Site } from "../deployments/testing/site.ts";
import { makeLog } from "../../base/process/log.ts";
import { Runner } from "../../cluster/runner/runner.ts";
import { addressController } from "./address-controller.ts";

const port = "ports = [{ service = 8080 }]";
const client = (uses: string): string => `[[services]]\nname = "client"\ncommand = ["client"]\ncpu = 0.1\nuses = [${uses}]\n`;

function openSite() {
  const site = new Site();
  const { store, clock } = site;
  const log = makeLog(
    (line) => site.logged.push(line),
    () => new Date(0),
  );
  void new Runner([addressController], { node: "n1", store, timers: clock, clock, log });
  const row = () => site.world.get(addresses, "web")?.row;
  return { site, row, shares: () => row()?.sides.map(({ workload, weight }) => `${workload} ${weight / 100}%`) };
}

describe("a lasting address", () => {
  it("has its port before any instance runs, and exists only while a workload uses it", async () => {
    const { site, row } = openSite();
    for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
    await site.deploy(serviceText(1, port) + client('"web"'));
    expect(row()).toMatchObject({ ports: [{ name: "http", port: 8080 }], sides: [] });
    expect([...site.world.all(addresses)].map(({ id }) => id)).toEqual(["web"]);
  });

  it("leads to a first release in place before that has its share, as the service's name does", async () => {
    const { site, shares } = openSite();
    for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
    await site.deploy(`[[services]]\nname = "web"\ncommand = ["db"]\nsingleton = true\n${port}\n${client('"web"')}`);
    expect(shares()).toEqual(["web 100%"]);
  });

  it("follows the shares of a deployment, and its rollback", async () => {
    const { site, shares } = openSite();
    await site.deploy(serviceText(1) + client('"web"'));
    expect(shares()).toEqual(["web-r1 100%"]);
    await site.deploy(serviceText(2) + client('"web"'), "canary");
    expect(shares()).toEqual(["web-r1 95%", "web-r2 5%"]);
    site.must("RollBackDeployment", "web.2", { reason: "a test" });
    await site.pass(1_000);
    expect(shares()).toEqual(["web-r1 100%"]);
  });

  it("has each release's own check, without a header that may be a password", async () => {
    const { site, row } = openSite();
    const checked = (release: number, header: string): string =>
      serviceText(release, `readiness = { path = "/r${release}", headers = { ${header} = "a" } }`) + client('"web"');
    await site.deploy(checked(1, "Accept"));
    await site.deploy(checked(2, "Authorization"), "canary");
    expect(row()?.sides.map(({ check }) => [check?.port, check?.path, check?.headers])).toEqual([
      ["http", "/r1", { Host: "web.example.com", Accept: "a" }],
      ["http", undefined, undefined],
    ]);
  });

  it.each([
    [
      [{}, {}],
      [8000, 8001],
    ],
    [
      [{ to: 80 }, { host: 5432 }, { to: 1, host: 2, service: 3 }],
      [80, 5432, 3],
    ],
    [
      [{}, { service: 8000 }, { to: 8000 }],
      [8001, 8000, 8002],
    ],
    [
      [{ to: 53 }, { to: 53, protocol: "udp" as const }],
      [53, 53],
    ],
  ])("gives the ports %j the numbers %j", (ports, numbers) => {
    expect(lastingPorts(ports.map((one) => ({ name: "p", protocol: "tcp", ...one })))).toEqual(numbers);
  });
});
