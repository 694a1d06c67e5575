import { expect, it } from "vitest";
import { memberOf, readyCluster } from "../../testing/rules-bench.ts";
import { SetRouting } from "../routing/commands.ts";
import { canary } from "../routing/testing/samples.ts";
import { chooseChallenge } from "./challenge-choice.ts";
import { SetAcmeZone, SyncCertificate } from "./commands.ts";
import { zone } from "./testing/samples.ts";

function start() {
  const bench = readyCluster(1);
  bench.try(SetAcmeZone.of("example.com", { zone }));
  bench.try(SetAcmeZone.of("lan.example.com", { zone: { ...zone, delegated: [], allHosts: true } }));
  const chosen = (host: string, tenant: string | null = null): string => {
    const choice = chooseChallenge(bench.world, host, tenant);
    return choice.kind === "dns" ? `${choice.recordName} in ${choice.zoneName}` : choice.kind;
  };
  return { bench, chosen };
}

it("takes the DNS challenge for a wildcard and its apex, in the nearest zone", () => {
  const { bench, chosen } = start();
  expect(
    ["*.example.com", "*.eu.example.org", "wiki.lan.example.com", "example.com", "*.notexample.com"].map((host) => chosen(host)),
  ).toEqual([
    "_acme-challenge.example.com in example.com",
    "eu.example.org.example.com in example.com",
    "_acme-challenge.wiki.lan.example.com in lan.example.com",
    "http",
    "none",
  ]);
  bench.try(SetRouting.of("shop", { routing: { ...canary, routes: [{ host: "*.example.com", path: "/", tls: "acme" }] } }));
  bench.try(SyncCertificate.of("*.example.com", {}), memberOf("n1"));
  expect(chosen("example.com")).toBe("_acme-challenge.example.com in example.com");
});

it("proves for a tenant only the hosts that it is granted", () => {
  const { bench, chosen } = start();
  bench.try({
    type: "SetTenant",
    id: "shop",
    tenant: { quota: {}, vlan: null, policy: { kinds: ["container"], pools: [], priorityMax: 0, hosts: ["*.shop.example.com"] } },
  });
  expect(["*.shop.example.com", "*.example.com", "wiki.lan.example.com"].map((host) => chosen(host, "shop"))).toEqual([
    "_acme-challenge.shop.example.com in example.com",
    "none",
    "http",
  ]);
});
