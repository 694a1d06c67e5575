import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { usualNetwork } from "@aether/node/internal/delivery/compose/for-cluster";
import type { ClusterNetwork } from "@aether/node/internal/delivery/compose/convert/conversion";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function convert(text: string, network: Partial<ClusterNetwork> = {}) {
  const call = { args: { file: projectWith({ "compose.yaml": text }) }, texts: () => [] } as unknown as Invocation;
  const { blueprint, notes } = importProject(call, {}, {}, undefined, undefined, { ...usualNetwork, ...network });
  const templates = Object.fromEntries(
    blueprint.services.map(({ name, workload }) => [name, toSpec(workload.file, {}).template]),
  );
  return { templates, routes: blueprint.services[0]?.content.routes, notes: notes.map(({ message }) => message).join("\n") };
}
const withKeys = (keys: string): string => `services:\n  web: { image: web, ${keys} }\n`;

describe("networks", () => {
  const project = `services:
  proxy: { image: proxy, networks: [front], depends_on: [web, db] }
  web: { image: web, networks: [front, back_end], links: ["db:sql"] }
  db: { image: db, networks: [back_end], ports: ["5432:5432"] }
  batch: { image: batch, network_mode: none }
networks: { front: , back_end: { internal: true } }`;

  it("keep services apart, and an internal one from the internet and from being published", () => {
    const { templates } = convert(project);
    expect(Object.values(templates).map(({ container, internet }) => [container?.networks, internet])).toEqual([
      [["front"], undefined],
      [["front", "back-end"], undefined],
      [["back-end"], false],
      [[], false],
    ]);
    expect(templates["db"]?.ports).toEqual([{ name: "tcp-5432", protocol: "tcp", to: 5_432, private: true }]);
    expect(templates["web"]?.hostAliases).toEqual({ sql: "db" });
    // `web` declares no port.
    expect(templates["proxy"]).toMatchObject({ uses: ["web"], waitFor: ["web", "db"] });
  });

  it("ask for nothing that a cluster without the private network would refuse", () => {
    const { templates, notes } = convert(project, { isEnforcing: false });
    expect([templates["db"]?.internet, templates["proxy"]?.uses]).toEqual([undefined, ["db"]]);
    expect(notes).toMatch(/web declares no port[^]*db reaches the internet/);
  });

  it("with names that differ only in what a blueprint cannot write stay two", () => {
    const { templates } = convert(`${withKeys("networks: [a_b, a-b]")}networks: { a_b: , a-b: }`);
    expect(new Set(templates["web"]?.container?.networks).size).toBe(2);
  });

  it("carry dns and extra_hosts over, but not an address that no service gets", () => {
    const hosts = 'extra_hosts: ["host.docker.internal:host-gateway", "six=[fd00::1]"]';
    const { templates, notes } =
      convert(`${withKeys(`dns: [192.0.2.53, 172.22.1.254], ${hosts}, environment: [DNS=172.22.1.254]`)}
  unbound: { image: unbound, networks: { default: { ipv4_address: 172.22.1.254 } } }`);
    expect(templates["web"]?.container).toMatchObject({
      nameservers: ["192.0.2.53"],
      extraHosts: { "host.docker.internal": "node", six: "fd00::1" },
    });
    expect(notes).toContain("web names 172.22.1.254, which unbound does not get");
  });
});

describe("ports", () => {
  it("of a range are one entry", () => {
    const { templates } = convert(withKeys('ports: ["21:21", "21000-21100:21000-21100", "10000-20000:10000-20000/udp"]'));
    expect(templates["web"]?.ports).toMatchObject([
      { protocol: "tcp", host: 21 },
      { protocol: "tcp", host: 21_000, through: 21_100 },
      { protocol: "udp", host: 10_000, through: 20_000 },
    ]);
  });

  it("of a short range may have other numbers on the node, and those of a long one may not", () => {
    expect(convert(withKeys('ports: ["8000-8002:9000-9002"]')).templates["web"]?.ports).toHaveLength(3);
    expect(() => convert(withKeys('ports: ["8000-8100:9000-9100"]'))).toThrow('write "9000-9100:9000-9100"');
  });

  it("80 and 443 are both the project's own, unless it has a route already", () => {
    const proxy = withKeys('ports: ["80:80", "443:443"]');
    const fresh = convert(proxy);
    expect([fresh.templates["web"]?.ports.map(({ host }) => host), fresh.routes]).toEqual([[80, 443], []]);
    const deployed = convert(proxy, { routes: new Map([["web", [{ host: "*", path: "/" }]]]) });
    expect(deployed.templates["web"]?.ports.map(({ host }) => host)).toEqual([undefined, 443]);
    expect(deployed.routes).toMatchObject([{ host: "*", path: "/" }]);
  });
});
