import { hash } from "node:crypto";
import { expect, it } from "vitest";
import { FeatureLevelRaised } from "../../cluster/cluster/events.ts";
import { ScaleService } from "../../delivery/application/commands.ts";
import { ServiceDeclared } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { AddOperator } from "../../identity/operator/commands.ts";
import { ArtifactTagged } from "../../workloads/artifact/events.ts";
import { SecretSet } from "../../workloads/secret/events.ts";
import { sealedSample } from "../../workloads/secret/testing/samples.ts";
import { objectsIn } from "../testing/files.ts";
import { uploadQuotaRefusal } from "./quotas.ts";
import { blueprint, ci, ciScope, ScopeBench, secretKeys } from "./testing/scope-bench.ts";

const times = <T>(length: number, make: (number: number) => T): T[] => Array.from({ length }, (_, number) => make(number));
const refusedFor = (text: string) => ({ reason: "forbidden", message: expect.stringContaining(text) });
const isAccepted = { events: expect.any(Array) };

it.for([
  ["shop", 2_499, "allows 2500 secrets"],
  ["bank", 22_499, "near its limit of 25000 secrets"],
] as const)("beside the secrets of %s, a scope adds one to %i, and then only changes its own", ([folder, count, text]) => {
  const bench = new ScopeBench();
  for (const event of times(count, (number) => SecretSet.of(`${folder}/${number}`, { sealed: sealedSample("A") })))
    bench.apply([event]);
  expect(bench.setSecret("shop/last", ci)).toMatchObject(isAccepted);
  expect(bench.setSecret("shop-pr-1/more", ci)).toMatchObject(refusedFor(text));
  expect(bench.try({ type: "OfferSecret", id: "shop/more", sealed: sealedSample("A"), dryRun: false }, ci)).toMatchObject(
    refusedFor(text),
  );
  const [object] = objectsIn(blueprint("shop", secretKeys("shop/more")), bench.world, ci);
  const generating = { type: "DeployApplication", id: "shop", ...(object!.spec as object), generatedSecrets: ["shop/more"] };
  expect(bench.try(generating, ci)).toMatchObject(refusedFor(text));
  expect([bench.setSecret("shop/more"), bench.setSecret("shop/more", ci)]).toMatchObject([isAccepted, isAccepted]);
});

it("a scope with 250 services deploys those that it has, and adds none", () => {
  const bench = new ScopeBench();
  bench.run(blueprint("shop"), { as: ci });
  const { tenant, stage, settings } = bench.world.get(services, "shop-web")!.row;
  bench.apply(
    times(249, (number) => ServiceDeclared.of(`web${number}`, { application: `shop-pr-${number}`, tenant, stage, settings })),
  );
  expect(bench.plan(blueprint("shop-pr-new"), { as: ci })).toEqual([expect.stringContaining("allows 250 services")]);
  expect(bench.tryFiles(blueprint("shop", "cpu = 0.3"), { as: ci })).toMatchObject(isAccepted);
});

it("the hosts with a certificate count over all applications of a scope", () => {
  const bench = new ScopeBench();
  const site = (number: number) =>
    blueprint(
      `shop-pr-${number}`,
      `routes = [${times(16, (host) => `{ host = "h${host}-${number}.preview.example.com", tls = "cluster" }`).join()}]`,
    );
  for (let number = 0; number < 31; number++) bench.applyFiles(site(number));
  expect(bench.plan(site(31), { as: ci })).toEqual([expect.stringContaining("allows 500 hosts with a certificate")]);
});

it("a scope with 2,000 artifacts uploads no other", () => {
  const bench = new ScopeBench();
  const digestOf = (number: number): string => `sha256:${hash("sha256", String(number))}`;
  const tag = { name: "shop", file: "a", temporary: false, uploaded: 1, by: "operator:ci", bytes: 1 };
  bench.apply(times(2_000, (number) => ArtifactTagged.of(digestOf(number), { ...tag, version: String(number) })));
  expect(uploadQuotaRefusal(bench.world, ciScope, digestOf(2_000))).toMatchObject(refusedFor("allows 2000 artifacts"));
  expect(uploadQuotaRefusal(bench.world, ciScope, digestOf(0))).toBeNull();
  expect(uploadQuotaRefusal(bench.world, { applications: ["bank"] }, digestOf(2_000))).toBeNull();
});

const volumeOf = (size: string): string => `volumes = [{ name = "data", path = "/data", size = "${size}" }]`;

it.for([
  ["cpu = 3\ninstances = 3", "allows 8 cores, and your applications would reserve 9 cores"],
  ['memory = "45GiB"', "allows 16 GiB of memory"],
  ["cpu = 1\nscaling = { max_instances = 9 }", "allows 8 cores"],
  [volumeOf("201GiB"), "allows 200 GiB of disk"],
] as const)("a scope is refused %s, unless an operator has deployed that", ([keys, text]) => {
  const bench = new ScopeBench();
  expect(bench.plan(blueprint("shop", keys), { as: ci })).toEqual([expect.stringContaining(text)]);
  bench.run(blueprint("shop", keys));
  expect(bench.tryFiles(blueprint("shop", `environment = { A = "1" }\n${keys}`), { as: ci })).toMatchObject(isAccepted);
});

it("the quota holds over all applications of a scope, for scaling by hand, and for the volumes of removed services", () => {
  const bench = new ScopeBench();
  bench.run(blueprint("shop", "cpu = 2"), { as: ci });
  bench.run(blueprint("shop-pr-1", `cpu = 2\n${volumeOf("150GiB")}`), { as: ci });
  const scale = (total: number) => bench.try(ScaleService.of("shop-web", { total, floor: total, cause: "a test" }), ci);
  expect([scale(4), scale(3)]).toMatchObject([refusedFor("reserve 10 cores"), isAccepted]);
  bench.must({ type: "RemoveService", id: "shop-pr-1-web" });
  bench.settle();
  expect(bench.plan(blueprint("shop-pr-2", volumeOf("150GiB")), { as: ci })).toEqual([
    expect.stringContaining("300 GiB of disk"),
  ]);
});

it("a grant can have a larger quota, once all members can store it", () => {
  const bench = new ScopeBench();
  const grant = AddOperator.of("big", { role: "operator", scope: { applications: ["shop"], quota: { memoryBytes: 2 ** 36 } } });
  expect(bench.try(grant)).toMatchObject({ message: expect.stringContaining("level 9") });
  bench.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
  bench.must(grant);
  expect(bench.tryFiles(blueprint("shop", 'memory = "45GiB"'), { as: { ...ci, name: "big" } })).toMatchObject(isAccepted);
});
