import { describe, expect, it } from "vitest";
import { isPersonRole } from "../../kernel/person.ts";
import { registry } from "../../registry.ts";
import { operator } from "../../testing/rules-bench.ts";
import { sealedSample } from "../../workloads/secret/testing/samples.ts";
import { placedKeys } from "../../workloads/spec/keys/places.ts";
import { objectsIn, type Texts } from "../testing/files.ts";
import { listReach, warnOfLeftovers } from "./reach.ts";
import { blueprint, ci, ciScope, imageLine, ScopeBench, secretKeys, volumeKeys, backupKeys } from "./testing/scope-bench.ts";
import { findLogTarget } from "../../workloads/exec/log-sources.ts";
import { logLabelsOf } from "../../workloads/logs/labels.ts";
import { selectsLog } from "../../workloads/logs/search.ts";
import { agents } from "../../cluster/agent/state.ts";
import { ClusterConfigured, FeatureLevelRaised } from "../../cluster/cluster/events.ts";
import { worldFor } from "../../workloads/scope/confined-world.ts";
import { warnOfNetwork } from "./network.ts";
import { applicationKind } from "../object/application.ts";
import { services } from "../../delivery/application/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isOwnSecret } from "./secrets.ts";
import { acmeAccountPath } from "../../delivery/certificate/state.ts";

const forbidden = (text: string) => ({ reason: "forbidden", message: expect.stringContaining(text) });
const mount = 'mounts = [{ source = "/srv/pictures", path = "/pictures", read_only = true }]';

function open(shopKeys = ""): ScopeBench {
  const bench = new ScopeBench();
  const bankKeys = [secretKeys("bank/key"), volumeKeys(), 'peer_group = "bank"'].join("\n");
  bench.run(blueprint("bank", bankKeys));
  bench.run(blueprint("shop", shopKeys));
  return bench;
}

function deploy(bench: ScopeBench, texts: Texts, more: object = {}) {
  const [object] = objectsIn(texts, bench.world, ci);
  return bench.try({ type: "DeployApplication", id: object!.name, ...(object!.spec as object), ...more }, ci);
}

const isAccepted = { events: expect.any(Array) };

describe("through a file, a writer with a scope", () => {
  it.for([
    ["the secret bank/key", secretKeys("bank/key")],
    ["the secret shopping/key", 'files = [{ path = "/key", content = "${secrets:shopping/key}" }]'],
    ["the secret registries/images.invalid", secretKeys("registries/images.invalid")],
    ["a route with the secret bank/key", 'routes = [{ host = "a.preview.example.com", password_secret = "bank/key" }]'],
    ["a route with the secret bank/tls", 'routes = [{ host = "a.preview.example.com", tls_secret = "bank/tls" }]'],
    ["the route www.example.com/", 'routes = [{ host = "www.example.com" }]'],
    ["the route */", 'routes = [{ path = "/" }]'],
    ["the route's port 5432", "routes = [{ port = 5432 }]"],
    ["the service bank/bank-web", 'uses = ["bank-web"]'],
    ["the service later", 'uses = ["later"]'],
    ["the peer group bank", 'peer_group = "bank"'],
    ["the volume data of later", volumeKeys(', from = "later"')],
    ["the storage folder /srv/data", volumeKeys(', location = "/srv/data"')],
    ["mounts of a volume's parts", `${volumeKeys()}\nvolume_mounts = [{ volume = "data", subpath = "a", path = "/a" }]`],
    ["the backup repository /srv/backups", backupKeys("shop/restic")],
    ["the artifact sha256:111", `kind = "container"\nimage = "app:1"`],
    ["a process outside a container", 'command = ["serve"]'],
    ["the node's folder /srv/pictures", mount],
    ["the device /dev/fuse", 'devices = [{ source = "/dev/fuse" }]'],
    ["a cloud's metadata service", "cloud_metadata = true"],
    ["the capability SYS_ADMIN", 'capabilities = ["SYS_ADMIN"]'],
    ["a device by its CDI name", 'cdi_devices = ["nvidia.com/gpu=all"]'],
    ["ulimits", "ulimits = { memlock = -1 }"],
    ["a privileged container", "privileged = true"],
    ["the socket of a node's container engine", 'engine_socket = "/var/run/docker.sock"'],
    ["the fixed port 2222", 'ports = [{ name = "ssh", to = 22, host = 2222 }]'],
    ["the priority 90", "priority = 90"],
  ] as const)("does not gain %s, and keeps it once an operator has deployed it", ([text, keys]) => {
    const bench = open();
    bench.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    bench.must({ type: "GrantHostAccess", id: "shop", access: ["privileged", "engine-socket"] });
    expect(deploy(bench, blueprint("shop", keys))).toMatchObject(forbidden(text));
    expect(bench.plan(blueprint("shop", keys), { as: ci })).toEqual([expect.stringContaining(text)]);
    // A dry run comes before the uploads.
    if (!text.includes("artifact"))
      expect(deploy(bench, blueprint("shop", keys), { dryRun: true })).toMatchObject(forbidden(text));
    bench.run(blueprint("shop", keys));
    expect(deploy(bench, blueprint("shop", `cpu = 0.3\n${keys}`))).toMatchObject(isAccepted);
  });

  it.for([
    secretKeys("shop/new"),
    secretKeys("mail/token"),
    volumeKeys(),
    'peer_group = "shop"',
    'memory_limit = "4GiB"',
    'routes = [{ host = "a.preview.example.com" }]',
  ])("may add %s", (keys) => expect(deploy(open(), blueprint("shop", keys))).toMatchObject(isAccepted));

  it.for([
    ["*.preview.example.com", "admin.preview.example.com"],
    ["admin.preview.example.com", "*.preview.example.com"],
  ])("beside another application's %s, does not gain %s", ([theirs, own]) => {
    const bench = new ScopeBench();
    bench.run(blueprint("blog", `routes = [{ host = "${theirs}" }]`));
    expect(deploy(bench, blueprint("shop", `routes = [{ host = "${own}" }]`))).toMatchObject(forbidden(`the route ${own}/`));
    bench.run(blueprint("shop", `routes = [{ host = "${own}" }]`));
    const withPath = `routes = [{ host = "${own}" }, { host = "${own}", path = "/api" }]`;
    expect(deploy(bench, blueprint("shop", withPath))).toMatchObject(isAccepted);
  });

  it("gains nothing by a job, a new application, or a copy of a foreign one", () => {
    const job = `${imageLine("shop")}\n[[jobs]]\nname = "report"\nschedule = "0 3 * * *"\n${imageLine("shop")}\n${secretKeys("bank/key")}`;
    expect(deploy(open(), blueprint("shop", job))).toMatchObject(forbidden("bank/key"));
    const copy = blueprint("shop-pr-1", secretKeys("bank/key"));
    expect(deploy(open(), copy, { copyOf: "bank", confirm: ["*"] })).toMatchObject(forbidden("bank/key"));
    expect(deploy(open(secretKeys("bank/key")), copy, { copyOf: "shop", confirm: ["*"] })).toMatchObject(isAccepted);
  });

  it("does not take over the data or the id that a removed application has left", () => {
    const bench = open();
    bench.must({ type: "RemoveService", id: "bank-web" });
    bench.settle();
    const adopting = blueprint("shop", volumeKeys(', from = "bank-web"'));
    expect(deploy(bench, adopting, { confirmVolumes: ["bank-web.0.data"] })).toMatchObject(
      forbidden("the volume data of bank-web"),
    );
    bench.run(blueprint("blog"));
    bench.must({ type: "RemoveService", id: "blog-web" });
    bench.settle();
    const namesake = blueprint("shop", `${imageLine("shop")}\n[[services]]\nname = "blog-web"\n${imageLine("shop")}`);
    expect(deploy(bench, namesake)).toMatchObject({ answer: { services: [{}, { name: "shop-blog-web" }] } });
  });

  it("neither widens access to a host, nor takes it to other nodes", () => {
    const bench = open(`${mount}\nconstraints.nodes = ["a1"]`);
    expect(deploy(bench, blueprint("shop", mount))).toMatchObject(forbidden("under other constraints"));
    expect(deploy(open(mount), blueprint("shop", mount.replace("true", "false")))).toMatchObject(forbidden("writing to"));
  });

  it("neither reads nor sets the password of its backups", () => {
    const keys = backupKeys("shop/restic");
    const bench = open(keys);
    expect(deploy(bench, blueprint("shop", `${keys}\n${secretKeys("shop/restic")}`))).toMatchObject(
      forbidden("the secret shop/restic"),
    );
    expect(deploy(bench, blueprint("shop", backupKeys("bank/key")))).toMatchObject(forbidden("other keys"));
    expect(bench.setSecret("shop/restic", ci)).toMatchObject(forbidden("shop/restic"));
  });

  it("pulls with the cluster's login only from the repositories that it runs", () => {
    const bench = open();
    bench.setSecret("registries/images.invalid");
    expect(deploy(bench, blueprint("shop", imageLine("bank")))).toMatchObject(forbidden("images.invalid/bank"));
    expect(deploy(bench, blueprint("shop", imageLine("shop").replace("aaaa", "bbbb")))).toMatchObject(isAccepted);
  });

  it("adds paths only below its own", () => {
    const routes = (path: string) => `routes = [{ host = "example.com", path = "${path}" }]`;
    const bench = open(routes("/shop"));
    expect(deploy(bench, blueprint("shop", routes("/shopping")))).toMatchObject(forbidden("example.com/shopping"));
    expect(deploy(bench, blueprint("shop", routes("/shop/api")))).toMatchObject(isAccepted);
  });

  it("adds no path to a granted host that another application serves", () => {
    const bench = open();
    const theirs = objectsIn(blueprint("bank", 'routes = [{ host = "a.preview.example.com" }]'), bench.world, operator)[0];
    bench.apply(applicationKind.reserve?.(bench.world, theirs?.spec as never, "bank") ?? []);
    const below = blueprint("shop", 'routes = [{ host = "a.preview.example.com", path = "/login" }]');
    expect(deploy(bench, below)).toMatchObject(forbidden("a.preview.example.com/login"));
  });

  it("reaches no other application by a name, a rename, a tenant, a generated secret or an owner", () => {
    const bench = open();
    bench.run(blueprint("blog"), { owner: "platform" });
    expect(deploy(bench, blueprint("shopping"))).toMatchObject(forbidden("application shopping"));
    expect(deploy(bench, blueprint("shop-pr-1", "", 'renamed_from = "bank"'))).toMatchObject(forbidden("application bank"));
    expect(deploy(bench, blueprint("shop-pr-1"), { tenant: "acme" })).toMatchObject(forbidden("tenant acme"));
    expect(deploy(bench, blueprint("shop", secretKeys("mail/key")), { generatedSecrets: ["mail/key"] })).toMatchObject(
      forbidden("mail/key"),
    );
    expect(() => bench.plan(blueprint("blog"), { as: ci })).toThrow("not to the application blog");
    expect(() => bench.plan(blueprint("shop"), { as: ci, owner: "platform", prune: true })).toThrow("the owner platform");
    expect(() => bench.plan({}, { as: ci, prune: true })).toThrow("the fleet");
    expect(bench.tryFiles(blueprint("shop", "cpu = 0.3"), { as: ci, owner: "team", prune: true })).toMatchObject(isAccepted);
  });
});

it("a rollback brings back what the writer has dropped, and not what an operator has taken away", () => {
  for (const [author, outcome] of [
    [ci, isAccepted],
    [operator, forbidden("/srv/pictures")],
  ] as const) {
    const bench = open(mount);
    bench.run(blueprint("shop"), { as: author });
    expect(bench.try({ type: "RevertService", id: "shop-web" }, ci)).toMatchObject(outcome);
  }
});

it("a secret is set and guessed only in the application's folder, and not while another application uses it", () => {
  const bench = open(secretKeys("mail/token"));
  bench.run(blueprint("blog", secretKeys("shop/shared")));
  expect(bench.setSecret("shop/db", ci)).toMatchObject(isAccepted);
  for (const id of ["bank/key", "shop/shared", "mail/token"]) {
    expect(bench.setSecret(id, ci)).toMatchObject(forbidden(id));
    expect(bench.try({ type: "OfferSecret", id, sealed: sealedSample("G"), dryRun: id !== "mail/token" }, ci)).toMatchObject(
      forbidden(id),
    );
  }
});

it("no command of any noun gets to its rule with a subject outside the scope", () => {
  const { world, now } = open();
  const rules = registry.nouns.flatMap(({ commands }) => commands).filter(({ roles }) => roles.some(isPersonRole));
  for (const { type, decide } of rules.filter((rule) => !/^ApplyObjects$|Proposal$/.test(rule.type)))
    for (const id of ["bank", "bank-web", "bank-web.1", "bank/key"])
      expect(decide(world, { type, id }, { actor: ci, at: now, bits: "" }), type).toMatchObject({
        message: expect.stringMatching(/^your (?:access is to|applications have no)/),
      });
});

it("a search of logs selects only those that carry the name of an own application", () => {
  const { world } = open();
  const selects = (name: string, scope: string, application: string | null): boolean => {
    const labels = { ...logLabelsOf({ workload: scope, slot: "0", tenant: null }), application };
    return selectsLog(findLogTarget(world, ci, name, false).selector, { placement: `${scope}.0.1`, labels, isLabelled: true });
  };
  expect([selects("shop", "shop-web", "shop"), selects("shop-web", "shop-web", "shop")]).toEqual([true, true]);
  expect([selects("bank", "bank-web", "bank"), selects("bank-web", "bank-web", "bank")]).toEqual([false, false]);
  expect([selects("shop-web", "shop-web", "bank"), selects("shop-web", "shop-web", null)], "an id's earlier holder").toEqual([
    false,
    false,
  ]);
});

it("the grant names what the application has beyond its own", () => {
  const { world } = open([mount, secretKeys("bank/key"), 'uses = ["bank-web"]'].join("\n"));
  expect(listReach(registry, world, ciScope)).toEqual([
    {
      application: "shop",
      hostAccess: ["the node's folder /srv/pictures"],
      shared: ["the secret bank/key", "the service bank/bank-web"],
    },
  ]);
});

it("each key that a tenant may use only in part has been decided for scopes", () => {
  const limited = placedKeys.filter(
    ({ tenants, storedPath }) =>
      tenants?.kind === "withinPolicy" || (tenants?.kind === "operatorsOnly" && storedPath[0] !== "template"),
  );
  expect(
    limited
      .map(({ name }) => name)
      .toSorted()
      .join(" "),
    "decide the new key in host-access.ts",
  ).toMatchInlineSnapshot(
    `"capabilities cpu devices.source kind memory network.address network.name on_drain pool ports.host priority stay sysctls when_cut_off"`,
  );
});

it("what a removed application has left goes to the scope that covers its name, and to no other", () => {
  const bench = open();
  const keys = (name: string): string => `${volumeKeys()}\n${secretKeys(`${name}/db`)}`;
  for (const name of ["shop-pr-1", "shop-old"]) {
    bench.setSecret(`${name}/db`);
    bench.run(blueprint(name, keys(name)));
    bench.must({ type: "RemoveService", id: `${name}-web` });
    bench.settle();
  }
  const owns = (noun: string, id: string) => worldFor(bench.world, ci).confinement?.owns(noun, id);
  const ownsLeftovers = (name: string) => [
    owns("volume", `${name}-web.0.data`),
    owns("volume-backup", `${name}-web.0.data`),
    owns("secret", `${name}/db`),
  ];
  expect([ownsLeftovers("shop-pr-1"), ownsLeftovers("shop-old")]).toEqual([
    [true, true, true],
    [false, false, false],
  ]);
  bench.setSecret("shop/db");
  bench.run(blueprint("shop", keys("shop")));
  for (const name of ["shop", "shop-pr-1"]) bench.setSecret(`${name}/.env`);
  expect(warnOfLeftovers(registry, bench.world, ciScope)).toEqual([
    "this access includes the data that removed services have left in shop-pr-1-web.0.data",
    "this access includes the unused secrets shop-pr-1/.env, shop-pr-1/db",
  ]);
  expect(deploy(bench, blueprint("shop-pr-2", keys("shop-old")))).toMatchObject(forbidden("shop-old/db"));
  expect(deploy(bench, blueprint("shop-pr-2", volumeKeys(', from = "shop-old/shop-old-web"')))).toMatchObject(
    forbidden("the volume data"),
  );
  expect(deploy(bench, blueprint("shop-pr-1", keys("shop-pr-1")))).toMatchObject({
    answer: { services: [{ name: "shop-pr-1-web" }] },
  });
});

it("nothing is deployed while allow_from lets the instances of a node past the private network", () => {
  const bench = open();
  expect(warnOfNetwork(bench.world)).toEqual([expect.stringContaining("no private network")]);
  const admit = (subnet: string) =>
    bench.apply([ClusterConfigured.of("home", { configuration: { network: { mode: "enforcing", allow_from: [subnet] } } })]);
  const { key, profile } = bench.world.get(agents, "a1")!.row;
  bench.apply([{ type: "AgentJoined", v: 1, id: "a3", key, profile, token: "0a0b0c0d0e0f", address: "10.7.0.3" }]);
  admit("10.7.0.0/24");
  expect(deploy(bench, blueprint("shop"))).toMatchObject(forbidden("10.7.0.0/24: that covers the node a3"));
  admit("10.8.0.0/24");
  expect(deploy(bench, blueprint("shop"))).toMatchObject(isAccepted);
});

it("an application with the name of the entrances' folder does not get their keys", () => {
  expect(isOwnSecret(registry, open().world, { applications: ["e*"] }, acmeAccountPath)).toBe(false);
});

it("the hint for a revoked access file gives the same scope again", () => {
  const bench = open();
  bench.must({ type: "RevokeOperator", id: ci.name });
  expect(deploy(bench, blueprint("shop"))).toMatchObject({
    hint: expect.stringContaining("add ci --app shop --app 'shop-pr-*' --host '*.preview.example.com' --secret 'mail/*'"),
  });
});

it("an id that an operator gives to the application does not show the releases of its earlier holder", () => {
  const bench = open();
  bench.run(blueprint("blog"));
  bench.must({ type: "RemoveService", id: "blog-web" });
  bench.settle();
  bench.run(blueprint("shop", `cpu = 0.3\n${imageLine("shop")}\n[[services]]\nname = "blog-web"\n${imageLine("shop")}`));
  const releases = ["blog-web-r1", "blog-web-r2", "shop-web-r1"];
  expect(releases.filter((id) => bench.world.get(workloads, id))).toEqual(releases);
  expect(releases.filter((id) => worldFor(bench.world, ci).get(workloads, id))).toEqual(["blog-web-r2", "shop-web-r1"]);
});

it("a rollback does not bring back a route that an operator has removed without a new release", () => {
  const own = '{ host = "a.preview.example.com" }';
  const both = `routes = [${own}, { host = "www.example.com" }]`;
  const bench = open(both);
  bench.run(blueprint("shop", `cpu = 0.3\n${both}`), { as: ci });
  bench.run(blueprint("shop", `cpu = 0.3\nroutes = [${own}]`));
  expect(bench.world.get(services, "shop-web")?.row).toMatchObject({ stable: { number: 2 } });
  expect(bench.try({ type: "RevertService", id: "shop-web" }, ci)).toMatchObject(forbidden("www.example.com"));
});
