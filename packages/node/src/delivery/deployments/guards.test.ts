/** What releases make of a route's port and guards, and what entrances get of them. */
import { expect, it } from "vitest";
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { RevertService } from "@aether/core/internal/delivery/application/commands";
import { showService } from "@aether/core/internal/delivery/application/show";
import { services } from "@aether/core/internal/delivery/application/state";
import { SetRoutingMaintenance } from "@aether/core/internal/delivery/routing/commands";
import { routePasswordGrant } from "@aether/core/internal/delivery/routing/passwords";
import { routing } from "@aether/core/internal/delivery/routing/routing";
import type { RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { routings } from "@aether/core/internal/delivery/routing/state";
import { byName } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import { SecretSet } from "@aether/core/internal/workloads/secret/events";
import { sealedAt, secrets } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { splitIntoParts } from "../../agent/delivery/ingress/parts.ts";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const routed = (release: number, routes: string, more = ""): string =>
  serviceText(release, more).replace(/routes = .*/, `routes = [${routes}]`);
const web = 'host = "web.example.com"';
const viewOf = ({ world }: Site) => routing.view?.render(world.get(routings, "web")?.row, 8, world) as RoutingView;

it("each release serves a route at its own port", async () => {
  const site = await servingSite();
  const numbers = ["old", "ssh", "web"].map((name, at) => ({ name, port: 21_000 + at }));
  for (const node of ["a1", "a2"]) site.box(node).reports = { ports: numbers };
  const ports = 'ports = [{ name = "old" }, { name = "ssh", protocol = "tcp" }, { name = "web", protocol = "https" }]';
  await site.deploy(routed(2, `{ ${web}, to = "web" }, { port = 2222, to = "ssh" }`, ports), "canary");
  const parts = splitIntoParts("web", site.routing() ?? expect.unreachable()).map(([, { routes, sides }]) => [
    routes.length,
    ...sides.map(({ instances, https }) => `${instances[0]?.port ?? "none"}${https ? " by TLS" : ""}`),
  ]);
  expect(parts).toEqual([
    [0, expect.any(String), "21000"],
    [1, expect.not.stringMatching(/none|TLS/), "21002 by TLS"],
    [1, expect.any(String), "21001"],
  ]);
});

it("a candidate's guard counts from its start", async () => {
  const site = await servingSite();
  expect(viewOf(site).sides).toHaveLength(1);
  await site.deploy(routed(2, `{ ${web}, password_secret = "visitors" }`), "canary");
  expect(viewOf(site)).toMatchObject({ routes: [{ passwordSecret: "visitors" }], sides: [{}, {}] });
  expect(["edge", "a1"].map((node) => routePasswordGrant.pathsFor(site.world, node))).toEqual([["visitors"], []]);
});

it("going back to an earlier release keeps the guards, and so does not end a maintenance", async () => {
  const site = await servingSite();
  await site.deploy(routed(2, `{ ${web}, allow = ["::1"] }, { ${web}, path = "/admin", password_secret = "staff" }`));
  await site.pass(20_000);
  expect(site.refusal(SetRoutingMaintenance.of("web", { maintenance: { retryAfterMs: 60_000 } }))).toBe("accepted");
  expect(site.refusal(RevertService.of("web", {}))).toBe("accepted");
  await site.pass(30_000);
  expect(site.split()).toBe("web-r3 100% ×4");
  expect(showService(site.world, site.world.get(services, "web")!, site.clock.now()).isInMaintenance).toBe(true);
  expect(viewOf(site)).toMatchObject({
    routes: [{ allow: ["::1"] }, { passwordSecret: "staff" }],
    maintenance: { retryAfterMs: 60_000 },
  });
});

it("going back opens no port that the earlier release did not route to", async () => {
  const site = await servingSite();
  await site.deploy(routed(2, `{ ${web}, to = "site" }`, 'ports = [{ name = "debug" }, { name = "site" }]'));
  await site.pass(20_000);
  const routes = `{ ${web} }, { ${web}, path = "/admin", password_secret = "staff" }`;
  await site.deploy(routed(3, routes, 'ports = [{ name = "site" }]'));
  await site.pass(20_000);
  expect(site.refusal(RevertService.of("web", {}))).toBe("accepted");
  await site.pass(30_000);
  expect(site.world.get(services, "web")?.row.stable?.routes).toMatchObject([{ to: "site" }, { path: "/admin", to: "site" }]);
});

it("a tenant cannot put another's service into maintenance", async () => {
  const site = await servingSite();
  const command = SetRoutingMaintenance.of("web", { maintenance: { retryAfterMs: 60_000 } });
  expect(site.refusal(command, { name: "ann@bank", role: "operator" })).toMatch(/^not_found/);
});

it("warns of a password that is missing or unencrypted, and of a route around a guard", async () => {
  const site = await servingSite();
  const routes = `{ ${web} }, { ${web}, path = "/admin", password_secret = "staff" }, { host = "other.example.com" }`;
  expect((await site.deploy(routed(1, routes))).warnings).toEqual([
    expect.stringMatching(/answers 503.*secret set staff/),
    expect.stringMatching(/unencrypted/),
    expect.stringMatching(/other.example.com\/ leads to the same port as web.example.com\/admin/),
  ]);
});

it("a dry run does not miss a secret that its deployment would set", async () => {
  const site = await servingSite();
  const text = routed(1, `{ ${web}, password_secret = "staff", tls_secret = "chain" }`);
  const newSecrets = ["staff", "chain"].map((path) => ({ path, sealed: sealedSample("A") }));
  expect((await site.deploy(text, undefined, { dryRun: true })).warnings).toHaveLength(2);
  expect((await site.deploy(text, undefined, { dryRun: true, newSecrets })).warnings).toEqual([]);
});

it("refuses pages that would overfill the entrances' views", async () => {
  const site = await servingSite();
  const routes = Array.from({ length: 12 }, (_, at) => `{ path = "/${at}", error_html = "${"x".repeat(12_000)}" }`);
  expect(site.refusal(site.command(routed(1, routes.join(", "))))).toMatch(/^too_large: .*pages of a service/);
});

it.for([
  { what: "the same release", release: 1, earlierPasswords: [] },
  { what: "an earlier release and earlier passwords", release: 2, earlierPasswords: ["A"] },
])("a restore to $what keeps the routes' guards and passwords, and its plan says so", async ({ release, earlierPasswords }) => {
  const site = await servingSite();
  site.apply(earlierPasswords.map((value) => SecretSet.of("staff", { sealed: sealedSample(value) })));
  const nouns = [services.name, secrets.name];
  const backup = nouns.flatMap((noun) =>
    Array.from(site.world.all(byName(noun)), ({ id, row }) => ({ noun, id, wanted: registry.noun(noun)?.backup?.wanted(row) })),
  );
  site.apply([SecretSet.of("staff", { sealed: sealedSample("B") })]);
  await site.deploy(
    routed(release, `{ ${web}, tls = "cluster", password_secret = "staff" }, { ${web}, path = "/admin", allow = ["::1"] }`),
  );
  await site.pass(600_000);
  const guarded = site.routing()?.routes;

  const { things, kept } = planRestore(registry, site.world, backup, (noun) => nouns.includes(noun));
  site.apply(things.flatMap(({ events }) => events));
  await site.pass(600_000);

  expect(guarded).toMatchObject([{ passwordSecret: "staff" }, { allow: { length: 1 } }]);
  expect(site.routing()?.routes).toEqual(guarded);
  expect(site.world.get(services, "web")?.row.stable?.spec.template.environment).toMatchObject({ RELEASE: "1" });
  expect(sealedAt(site.world, "staff")).toEqual(sealedSample("B"));
  expect(kept.map(({ why }) => why)).toEqual([
    expect.stringContaining("it holds the passwords of a route of"),
    expect.stringContaining("web.example.com/ keeps its protection (password)"),
    expect.stringContaining("web.example.com/admin keeps its protection (only from ::1"),
  ]);
});
