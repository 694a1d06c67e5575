/** Every request that the provider makes, against the vendor's published model; and proof that the model would say no. */
import { runPromise } from "effect/Effect";
import { seconds } from "effect/Duration";
import { make as redact } from "effect/Redacted";
import { beforeAll, describe, expect, it } from "vitest";
import { diskLifeCycle } from "../testing/disk-conformance.ts";
import { infrastructureLifeCycle } from "../testing/infrastructure-conformance.ts";
import { openPort } from "../testing/open-port.ts";
import type { HttpRequest } from "../http/transport.ts";
import { clusterLabels } from "../contract/labels.ts";
import { pagingNames } from "../testing/hetzner/fake.ts";
import { hetznerModel } from "../testing/hetzner/model.ts";
import { hetznerOperations } from "../testing/hetzner/operations.ts";
import { cluster, hetznerSpec, makeHetznerWorld, networked } from "../testing/hetzner/world.ts";
import { checkRequest, checkResponse, type ModelRequest } from "../testing/openapi-check.ts";

const asModelRequest = ({ method, url, body }: HttpRequest): ModelRequest => ({
  method,
  path: url.pathname.replace(/^\/v1/, ""),
  query: [...url.searchParams],
  body: body === null ? undefined : (JSON.parse(Buffer.from(body).toString()) as unknown),
});

/** One of each request that the provider can make. */
async function allRequests(): Promise<readonly ModelRequest[]> {
  const world = makeHetznerWorld();
  const seen: ModelRequest[] = [];
  const {
    compute,
    loadBalancers: lbs,
    certificates,
    preflight,
  } = world.client(
    (request) => {
      seen.push(asModelRequest(request));
      return undefined;
    },
    { machine: networked, machines: [networked, { ...networked, image: "114690387" }] },
  );
  world.fake.addBalancer("edge", [1]);
  await runPromise(preflight);
  const listen = (request: HttpRequest): undefined => void seen.push(asModelRequest(request));
  await openPort(world.client(listen, { machine: { ...networked, networks: [] } }));
  const { instance } = await runPromise(compute.ensure(hetznerSpec("n1", { machine: networked })));
  await runPromise(compute.awaitState(instance.id, ["running"], seconds(60)));
  for (const action of ["reboot", "stop-graceful", "start", "stop-hard"] as const)
    await runPromise(compute.power(instance.id, action));
  await runPromise(compute.label(instance.id, { set: { "aether-ring": "blue" } }));
  await runPromise(compute.list(clusterLabels(cluster.name)));
  if (lbs !== undefined) {
    await runPromise(lbs.reconcile("edge", clusterLabels(cluster.name), [instance.id]));
    await runPromise(lbs.reconcile("edge", clusterLabels(cluster.name), []));
  }
  if (certificates !== undefined) {
    const pem = { chain: "-----BEGIN CERTIFICATE-----", key: redact("-----BEGIN PRIVATE KEY-----") };
    const { ref } = await runPromise(certificates.importPem("edge", pem, clusterLabels(cluster.name)));
    await runPromise(certificates.get(ref));
    await runPromise(certificates.ensure("issued", ["a.example"], clusterLabels(cluster.name)));
    world.edge.terminateTls?.("edge");
    await runPromise(certificates.attach!(ref, "edge", "a.example"));
    await runPromise(certificates.detach!(ref, "edge"));
    await runPromise(certificates.delete(ref));
  }
  await runPromise(compute.delete(instance.id));
  await infrastructureLifeCycle(world.client(listen), hetznerSpec("n2"));
  await diskLifeCycle(world.client(listen), hetznerSpec("n3"));
  await runPromise(world.client(listen).prices!);
  await world.close();
  return seen;
}

describe("Hetzner's published model", () => {
  let requests: readonly ModelRequest[] = [];
  beforeAll(async () => {
    requests = await allRequests();
  });
  const check = (request: ModelRequest) => checkRequest(hetznerModel, request, pagingNames);

  it("knows every request that the provider makes, and the provider makes every one that is kept", () => {
    const checks = requests.map(check);
    expect(checks.flatMap(({ violations }) => violations)).toEqual([]);
    expect(new Set(checks.map(({ operation }) => operation))).toEqual(new Set(hetznerOperations));
    expect(new Set(Object.keys(hetznerModel.operations))).toEqual(new Set(hetznerOperations));
  });

  const like = (method: string, path: RegExp): ModelRequest => {
    const found = requests.find((request) => request.method === method && path.test(request.path));
    if (found === undefined) throw new Error(`no ${method} ${path.source} was made`);
    return found;
  };
  const create = (): ModelRequest & { body: Record<string, unknown> } => {
    const found = requests.findLast((request) => request.method === "POST" && request.path === "/servers");
    return { ...like("POST", /^\/servers$/), body: found?.body as Record<string, unknown> };
  };

  it.each<[string, () => ModelRequest, string]>([
    [
      "a field called otherwise",
      () => ({ ...create(), body: { ...create().body, userData: "x" } }),
      "body.userData is not known",
    ],
    [
      "a field left out",
      () => ({ ...create(), body: { ...create().body, server_type: undefined } }),
      "body.server_type is missing",
    ],
    [
      "a text for a truth",
      () => ({ ...create(), body: { ...create().body, start_after_create: "true" } }),
      "body.start_after_create is no boolean",
    ],
    ["ids as texts", () => ({ ...create(), body: { ...create().body, networks: ["11"] } }), "body.networks[0] is no integer"],
    [
      "bare ids of firewalls",
      () => ({ ...create(), body: { ...create().body, firewalls: [12] } }),
      "body.firewalls[0] is no object",
    ],
    ["a null", () => ({ ...create(), body: { ...create().body, location: null } }), "body.location is null"],
    ["no body", () => ({ ...create(), body: undefined }), "body is missing"],
    ["a path that is none", () => ({ ...create(), path: "/server" }), "no operation POST /server"],
    ["another method", () => ({ ...like("POST", /poweroff$/), method: "PUT" }), "no operation PUT"],
    ["a name for an id", () => ({ ...like("GET", /^\/servers\/\d+$/), path: "/servers/n1" }), "path.id is no integer"],
    ["a query that is none", () => ({ ...like("GET", /^\/servers$/), query: [["labels", "a=b"]] }), "query.labels is not known"],
    ["an order that is none", () => ({ ...like("GET", /^\/servers$/), query: [["sort", "age"]] }), "query.sort is none of"],
    ["pages of one thing", () => ({ ...like("GET", /^\/servers\/\d+$/), query: [["page", "2"]] }), "query.page is not known"],
    [
      "a target of another kind",
      () => ({ ...like("POST", /add_target$/), body: { type: "instance", server: { id: 1 } } }),
      "body.type is none of",
    ],
    ["a body for a button", () => ({ ...like("POST", /shutdown$/), body: {} }), "a body where none is taken"],
  ])("refuses %s", (_, request, violation) => {
    expect(check(request()).violations.join("; ")).toContain(violation);
  });

  it("refuses answers of a fake that the vendor would not give", () => {
    const answer = (status: number, body: unknown) => checkResponse(hetznerModel, "GET /locations", status, body, "meta");
    const location = { id: 1, name: "a", description: "", country: "", city: "", latitude: 1, longitude: 1, network_zone: "" };
    expect(answer(200, { locations: [location] })).toEqual([]);
    expect(answer(200, { locations: [{ ...location, name: 5 }] })).toEqual(["GET /locations 200.locations[0].name is no string"]);
    expect(answer(200, { locations: [{ ...location, zone: "a" }] })).toEqual([
      "GET /locations 200.locations[0].zone is not known",
    ]);
    expect(answer(200, {})).toEqual(["GET /locations 200.locations is missing"]);
    expect(answer(201, { locations: [] })).toEqual(["GET /locations never answers 201"]);
  });
});
