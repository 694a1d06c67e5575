/**
 * The policies in docs/guides/providers/ against what the providers ask: every call that the suites make, and those of a machine with all that
 * a file can give it. Nothing is missing in a policy and nothing is too much.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { seconds } from "effect/Duration";
import { runPromise } from "effect/Effect";
import { describe, expect, it } from "vitest";
import { leaderActions, makingActions, neededActions } from "./azure/permissions.ts";
import type { HttpRequest } from "./http/transport.ts";
import type { CloudProvider, InstanceSpec, MachineSpec } from "./contract/provider.ts";
import { actionsOf } from "./testing/azure/actions.ts";
import { operationOf } from "./testing/azure/call-name.ts";
import { azureModel, pagingNames } from "./testing/azure/fake.ts";
import { azureSpec, preflightCases as azurePreflightCases, makeAzureWorld } from "./testing/azure/world.ts";
import { checkRequest } from "./testing/openapi-check.ts";
import { dependentActions } from "./testing/aws/authorization.ts";
import { actionOf, serviceOf, signingNames } from "./testing/aws/front.ts";
import { awsSpec, makeAwsWorld } from "./testing/aws/world.ts";
import { conformance, type CloudWorld } from "./testing/conformance.ts";
import { diskLifeCycle } from "./testing/disk-conformance.ts";
import { edgeConformance, type EdgeWorld } from "./testing/edge-conformance.ts";
import { checkGcpRequest, seenRequest } from "./testing/gcp/model.ts";
import { preflightCases, gcpSpec, makeGcpWorld, placeOf, tamperWithInfrastructure } from "./testing/gcp/world.ts";
import { hetznerSpec, makeHetznerWorld, networked } from "./testing/hetzner/world.ts";
import { ensureAll, infrastructureLifeCycle, infrastructureOf, testOwner } from "./testing/infrastructure-conformance.ts";
import { openPort } from "./testing/open-port.ts";
import type { FaultPlan } from "./testing/http-fake.ts";
import { callPermissions, machinePermissions as needs } from "./testing/gcp/permissions.ts";

const pageOf = (name: string): string =>
  readFileSync(join(import.meta.dirname, `../../../docs/guides/providers/${name}.md`), "utf8");

/** The one block of that kind on a page. */
function blockOf(page: string, kind: string): string {
  const blocks = [...page.matchAll(new RegExp(`^\`\`\`${kind}\\n(.*?)\\n\`\`\`$`, "gms"))].map(([, block = ""]) => block);
  if (blocks.length !== 1) throw new Error(`${blocks.length} blocks of ${kind}`);
  return blocks[0] ?? "";
}

/** The calls of all that the suites do, and what goes on for as long as tests of this file run. */
class Recorder {
  readonly calls = new Set<string>();
  readonly plan: FaultPlan;
  constructor(nameOf: (request: HttpRequest) => string) {
    this.plan = (request) => void this.calls.add(nameOf(request));
  }

  /** The same place, seen through clients that are listened to. */
  world<W extends CloudWorld & { client(plan?: FaultPlan): CloudProvider }>(world: W): W {
    return { ...world, provider: world.client(this.plan), another: world.client(this.plan) };
  }

  suites(name: string, makeWorld: () => EdgeWorld): void {
    conformance(`${name}, listened to`, () => Promise.resolve(makeWorld()));
    edgeConformance(`${name}, listened to`, () => Promise.resolve(makeWorld()));
  }
}

/** A machine with everything, looked for, made and deleted. */
async function richLifecycle(
  { compute, preflight }: CloudProvider,
  spec: InstanceSpec,
  extra: Partial<MachineSpec>,
): Promise<void> {
  const { machine } = spec;
  if (machine === undefined) throw new Error("a cloud's spec has a machine");
  await runPromise(preflight);
  const { instance } = await runPromise(compute.ensure({ ...spec, machine: { ...machine, ...extra } }));
  await runPromise(compute.awaitState(instance.id, ["running"], seconds(600)));
  await runPromise(compute.delete(instance.id));
}

const sorted = (names: Iterable<string>): readonly string[] => [...names].toSorted();

describe("Hetzner's token", () => {
  const recorder = new Recorder(({ method, url }) => `${method} ${url.pathname.replace(/^\/v1/, "").replaceAll(/\d+/g, "{id}")}`);
  recorder.suites("hetzner", () => recorder.world(makeHetznerWorld()));

  it("is for the calls that the page lists, and needs the right to write", async () => {
    // A snapshot is looked for by its number.
    await runPromise(makeHetznerWorld().client(recorder.plan, { machine: { ...networked, image: "114690387" } }).preflight);
    await openPort(makeHetznerWorld().client(recorder.plan, { machine: { ...networked, networks: [] } }));
    await infrastructureLifeCycle(makeHetznerWorld().client(recorder.plan), hetznerSpec("n1"));
    await diskLifeCycle(makeHetznerWorld().client(recorder.plan), hetznerSpec("n1"));
    await runPromise(makeHetznerWorld().client(recorder.plan).prices!);
    const page = pageOf("hetzner");
    expect(sorted(recorder.calls)).toEqual(sorted(blockOf(page, "calls").split("\n")));
    expect(sorted(recorder.calls).some((call) => !call.startsWith("GET "))).toBe(page.includes("permission **Read & Write**"));
  });
});

describe("the policy for AWS", () => {
  const recorder = new Recorder((request) => `${signingNames[serviceOf(request)]}:${actionOf(request)}`);
  recorder.suites("aws", () => recorder.world(makeAwsWorld()));
  /** What the vendor evaluates beside the call itself. */
  const implied: Readonly<Record<string, readonly string[]>> = {
    "ec2:RunInstances": ["ec2:CreateTags", "iam:PassRole"],
    "acm:RequestCertificate": ["acm:AddTagsToCertificate"],
  };
  const withImplied = (call: string) => [call, ...(implied[call] ?? []), ...(dependentActions[call.split(":")[1] ?? ""] ?? [])];
  /** Everybody may ask who he is. */
  const free = new Set(["sts:GetCallerIdentity"]);
  interface Statement {
    readonly Effect: string;
    readonly Action: string | readonly string[];
    readonly Condition?: Readonly<Record<string, unknown>>;
  }
  const statements = (JSON.parse(blockOf(pageOf("aws"), "json")) as { readonly Statement: readonly Statement[] }).Statement;

  it("allows what the provider asks, and nothing else", async () => {
    const { machine } = awsSpec("n1");
    const rich = { image: "debian-12", zone: "eu-central-1a", placementGroup: "spread", spot: true, identity: "aether-node" };
    const clients = [{ image: "ami-0123456789abcdef0" }, { networks: [] }].map((other) => {
      if (machine === undefined) throw new Error("awsSpec has a machine");
      return makeAwsWorld().client(recorder.plan, { machine: { ...machine, ...other } });
    });
    for (const client of clients) await richLifecycle(client, awsSpec("n1"), rich);
    await diskLifeCycle(makeAwsWorld().client(recorder.plan), awsSpec("n1"));
    const needed = [...recorder.calls].flatMap(withImplied).filter((call) => !free.has(call));
    expect(statements.every(({ Effect }) => Effect === "Allow")).toBe(true);
    expect(sorted(new Set(statements.flatMap(({ Action }) => Action)))).toEqual(sorted(new Set(needed)));
  });

  it("is completed by the page's list for the firewall, the identity and the load balancer", async () => {
    const making = new Recorder((request) => `${signingNames[serviceOf(request)]}:${actionOf(request)}`);
    const world = makeAwsWorld();
    const provider = world.client(making.plan);
    await runPromise(infrastructureOf(provider).ensureIdentity!({ owner: testOwner, networks: [] }));
    world.fake.iam.addPoliciesToRoles();

    await runPromise(infrastructureOf(provider).ensureLoadBalancer({ owner: testOwner, networks: ["subnet-0a1b2c3d"] }, [80]));
    await infrastructureLifeCycle(provider, awsSpec("n1"));
    const allowed = new Set(statements.flatMap(({ Action }) => Action));
    const byCreation = [
      "ec2:CreateTags",
      "elasticloadbalancing:AddTags",
      "iam:CreateServiceLinkedRole",
      "iam:PassRole",
      "iam:TagInstanceProfile",
      "iam:TagRole",
    ];
    const further = [...new Set([...making.calls].flatMap(withImplied))].filter((call) => !allowed.has(call));
    expect(sorted(blockOf(pageOf("aws"), "text").split(/\s+/))).toEqual(sorted([...further, ...byCreation]));
  });

  it("lets nobody end what is not ours", () => {
    const ends = statements.filter(({ Action }) =>
      [Action].flat().some((action) => /Terminate|Stop|Reboot|DeleteTags|(Attach|Detach|Modify|Delete)Volume/.test(action)),
    );
    expect(ends.map(({ Condition }) => Condition)).toEqual([{ StringEquals: { "aws:ResourceTag/aether-managed": "true" } }]);
  });
});

describe("the role for GCP", () => {
  const asked = new Set<string>();
  const recorder = new Recorder((request) => {
    // Tokens are fetched in forms, and need no permission.
    if (request.headers["content-type"]?.includes("form") === true || request.url.pathname === "/token") return "a token";
    const seen = seenRequest(request);
    const { permissions = [] } = (seen.body ?? {}) as { readonly permissions?: readonly string[] };
    for (const permission of permissions) asked.add(permission);
    return checkGcpRequest(seen).operation ?? `${seen.method} ${seen.path}`;
  });
  recorder.suites("gcp", () => recorder.world(makeGcpWorld()));
  it("allows what the provider asks, and nothing else", async () => {
    const world = makeGcpWorld();
    const extra = { identity: "aether-node@fleet-production.iam.gserviceaccount.com", spot: true, firewalls: ["aether"] };
    await richLifecycle(world.client(recorder.plan), gcpSpec("n1"), extra);
    for (const options of preflightCases) await runPromise(world.client(recorder.plan, options).preflight);
    await diskLifeCycle(world.client(recorder.plan), gcpSpec("n3"));
    // A person has suspended it, and Aether starts it.
    const { compute } = world.client(recorder.plan);
    const { instance: asleep } = await runPromise(compute.ensure(gcpSpec("n2")));
    await runPromise(compute.awaitState(asleep.id, ["running"], seconds(600)));
    world.fake.machines.get(...placeOf(asleep)).status = "SUSPENDED";
    await runPromise(compute.power(asleep.id, "start"));
    expect([...recorder.calls].filter((call) => needs[call] === undefined)).toEqual([]);
    expect(Object.keys(needs).filter((call) => !recorder.calls.has(call))).toEqual([]);
    const permissions = new Set([...recorder.calls].flatMap((call) => needs[call] ?? []));
    const role = [...blockOf(pageOf("gcp"), "yaml").matchAll(/^ {2}- ([\w.]+)$/gm)].map(([, permission = ""]) => permission);
    // Given for one account alone, by a role of the vendor's.
    expect(pageOf("gcp")).toContain("--role roles/iam.serviceAccountUser");
    expect(sorted([...role, "iam.serviceAccounts.actAs"])).toEqual(sorted(permissions));
    expect([...asked].filter((permission) => !permissions.has(permission))).toEqual([]);
    expect(asked.size).toBeGreaterThan(10);
  });

  it("is completed by the page's list for the firewall, the identity and the load balancer", async () => {
    const making = new Recorder((request) =>
      request.url.pathname === "/token" ? "a token" : String(checkGcpRequest(seenRequest(request)).operation),
    );
    const world = makeGcpWorld();
    const provider = world.client(making.plan);
    await infrastructureLifeCycle(provider, gcpSpec("n1"));
    await ensureAll(provider);
    tamperWithInfrastructure(world.fake);
    await ensureAll(provider);
    const role = new Set(blockOf(pageOf("gcp"), "yaml").split(/\s+/));
    const further = [...making.calls]
      .flatMap((call) => callPermissions[call] ?? call)
      .filter((permission) => !role.has(permission));
    expect(sorted(blockOf(pageOf("gcp"), "text").split(/\s+/))).toEqual(sorted(new Set(further)));
  });
});

describe("the role for Azure", () => {
  const recorder = new Recorder(({ method, url }) => {
    if (url.pathname.endsWith("/token")) return "a token";
    const polled = operationOf(url.pathname);
    if (polled !== null) return polled;
    const seen = { method, path: url.pathname, query: [...url.searchParams], body: undefined };
    return checkRequest(azureModel, seen, pagingNames).operation ?? `${method} ${url.pathname}`;
  });
  recorder.suites("azure", () => recorder.world(makeAzureWorld()));
  /** As the vendor's command reads it. */
  interface Role {
    readonly Actions: readonly string[];
    readonly DataActions: readonly string[];
  }

  it("allows what the provider asks, and nothing else", async () => {
    const world = makeAzureWorld();
    for (const options of azurePreflightCases) await runPromise(world.client(recorder.plan, options).preflight);
    await richLifecycle(world.client(recorder.plan), azureSpec("n1"), { zone: "2", spot: true, identity: "aether-node" });
    await diskLifeCycle(world.client(recorder.plan), azureSpec("n2"));
    const unseen = makeAzureWorld({ showsMaking: false });
    await richLifecycle(unseen.client(recorder.plan), azureSpec("n1"), {});
    const needed = new Set([...recorder.calls].flatMap(actionsOf));
    const role = JSON.parse(blockOf(pageOf("azure"), "json")) as Role;
    expect(sorted([...role.Actions, ...role.DataActions])).toEqual(sorted(needed));
    // What `cloud check` looks for is what the page gives.
    expect(neededActions.filter((action) => !role.Actions.includes(action))).toEqual([]);
    expect(role.DataActions.every((action) => action.startsWith("Microsoft.KeyVault/vaults/"))).toBe(true);
    expect(role.Actions.some((action) => action.startsWith("Microsoft.KeyVault/"))).toBe(false);
  });

  it("is completed by the further actions that the page lists for what Aether makes", async () => {
    await infrastructureLifeCycle(makeAzureWorld().client(recorder.plan, { resourceGroup: "new" }), azureSpec("n1"));
    const role = JSON.parse(blockOf(pageOf("azure"), "json")) as Role;
    const listed = [...role.Actions, ...role.DataActions, ...blockOf(pageOf("azure"), "actions").split("\n")];
    expect(sorted(listed)).toEqual(sorted(new Set([...recorder.calls].flatMap(actionsOf))));
    const checked = [...leaderActions, ...Object.values(makingActions).flat()];
    // A machine may name a gallery's image without a version.
    expect(checked.filter((action) => !listed.includes(action))).toEqual(["Microsoft.Compute/galleries/images/read"]);
  });
});
