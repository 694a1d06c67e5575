/** Somebody with access to the application shop asks a real member, which runs in this process, for everything. */
import { hash, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import { allRoutes, routeGroups } from "@aether/core/internal/api/routes";
import { isPersonRole } from "@aether/core/internal/kernel/person";
import { fillPath, type RoutePolicy } from "@aether/core/internal/kernel/route";
import { registry } from "@aether/core/internal/registry";
import { commandDecisions } from "@aether/core/internal/sources/scope/command-decisions";
import {
  blueprint,
  ci,
  ciScope,
  secretKeys,
  volumeKeys,
  backupKeys,
} from "@aether/core/internal/sources/scope/testing/scope-bench";
import { objectsIn } from "@aether/core/internal/sources/testing/files";
import { operator, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { makeKeyPair } from "../agent/link/keys.ts";
import { reissue } from "../base/pki/reissue.ts";
import { clientTls, type TlsMaterial } from "../base/pki/tls.ts";
import { scopedRoutes } from "../cluster/server/scoped-routes.ts";
import { eventually, type ClusterHarness } from "../testing/cluster-harness.ts";
import { makeTestClient, type TestClient } from "../testing/test-client.ts";
import { startOwnMember } from "./testing/own-member.ts";
import { ArtifactFolder, NoRoom } from "../agent/workloads/artifacts/folder.ts";
import { secretRoutes } from "@aether/core/internal/workloads/secret/routes";
import { TenantShares } from "../base/http/tenant-shares.ts";
import { apiPaths } from "@aether/core/internal/api/client-paths";

const isForPeople = ({ roles }: { readonly roles: readonly string[] }): boolean => roles.some(isPersonRole);
const peoplesRoutes = allRoutes.filter(isForPeople);

it("each route, stream and command has one decision for a scope", () => {
  const lines = readFileSync(new URL("testing/closed-to-scopes.txt", import.meta.url), "utf8").split("\n");
  const closed = new Set(
    lines.flatMap((line) => {
      const [group, keys = ""] = line.split(": ");
      return keys.split(" ").map((key) => `${group}.${key}`);
    }),
  );
  const all = [
    ...routeGroups.flatMap(({ name, routes }) =>
      Object.entries(routes).flatMap(([key, route]) =>
        isForPeople(route) ? { name: `routes ${name}.${key}`, isOpen: scopedRoutes.has(route) } : [],
      ),
    ),
    ...registry.nouns.flatMap(({ name, commands }) =>
      commands.filter(isForPeople).map(({ type }) => ({ name: `commands ${name}.${type}`, isOpen: commandDecisions.has(type) })),
    ),
  ];
  const undecided = all.filter(({ name, isOpen }) => isOpen === closed.has(name)).map(({ name }) => name);
  expect(undecided, "add each to testing/closed-to-scopes.txt, or else to scoped-routes.ts or command-decisions.ts").toEqual([]);
});

describe("a member", { timeout: 240_000 }, () => {
  let cluster: ClusterHarness;
  let admin: TestClient;
  let scoped: TestClient;
  let scopedTls: TlsMaterial;
  let address = "";
  let must: Awaited<ReturnType<typeof startOwnMember>>["must"];
  const cleanups: (() => unknown)[] = [];

  function connect(tls: TlsMaterial): TestClient {
    const client = makeTestClient(clientTls(tls, { clusterId: cluster.clusterId }), () => [address]);
    cleanups.push(() => client.close());
    return client;
  }

  beforeAll(async () => {
    ({ cluster, admin, address, must } = await startOwnMember(cleanups));
    for (const name of ["shop", "bank"]) {
      const keys = [secretKeys(`${name}/key`), volumeKeys(), `routes = [{ host = "${name}.example.com", tls = "cluster" }]`];
      const objects = objectsIn(blueprint(name, keys.join("\n")), new RulesBench().world, operator);
      await must("PUT", `/v1/secrets/${name}/key`, { base64: btoa("value") });
      await must("PUT", "/v1/objects", { objects, owner: name, revision: "new" });
      await must("POST", `/v1/host-grants/${name}/grant`, { access: ["privileged"] });
      await eventually(`the workload of ${name}`, 60_000, () => must("GET", `/v1/workloads/${name}-web`));
    }
    const { publicKey, privateKey } = makeKeyPair();
    const { certificate } = await must<{ certificate: string }>("POST", "/v1/operators", { ...ci, scope: ciScope, publicKey });
    scopedTls = { ca: cluster.ca.certificate, certificate, key: privateKey };
    scoped = connect(scopedTls);
  }, 240_000);

  afterAll(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  });

  const upgrade = (path: string): Promise<number | undefined> =>
    new Promise((resolve) => {
      const socket = new WebSocket(`wss://${address}${path}`, clientTls(scopedTls, { clusterId: cluster.clusterId }) as object);
      socket.on("error", () => resolve(undefined));
      socket.on("open", () => resolve(101));
      socket.on("unexpected-response", (_request, response) => resolve(response.statusCode));
      cleanups.push(() => socket.terminate());
    });

  it("refuses every closed route and stream, and the past", async () => {
    for (const route of peoplesRoutes.filter((each) => !scopedRoutes.has(each))) {
      const path = fillPath(route.path, () => "shop-web");
      const status = route.raw === "websocket" ? await upgrade(path) : (await scoped.any(route.method, path)).status;
      expect.soft(status, `${route.method} ${route.path}`).toBe(403);
    }
    expect((await scoped.any("GET", "/v1/app-services?at=5")).status).toBe(403);
    expect(await upgrade("/v1/workloads/shop-web/logs")).toBe(101);
  });

  /** Requests of the route for the things of one application. */
  function listPaths({ path }: RoutePolicy, name: string): readonly string[] {
    const fixed: Record<string, string> = { kind: "application", noun: "workload" };
    return [name, `${name}-web`, `${name}-web.1`, `${name}-web.0.data`, `${name}/key`].map((id) => {
      const filled = fillPath(path, (parameter) => fixed[parameter] ?? id);
      return `${filled}?names=${id}&ids=${id}&placements=${id}${path === "/v1/why" ? `&thing=${id}` : ""}`;
    });
  }

  async function read(client: TestClient, path: string): Promise<string> {
    const { status, body } = await client.any("GET", path);
    expect.soft(status, path).toBeLessThan(500);
    return `${status} ${JSON.stringify(body)}`;
  }

  it("answers each open read about another application as about one that does not exist", async () => {
    const reads = peoplesRoutes.filter(
      (route) => scopedRoutes.has(route) && route.method === "GET" && !/websocket|ndjson/.test(route.raw ?? ""),
    );
    const revealing = new Set<string>();
    for (const route of reads)
      for (const path of listPaths(route, "bank")) {
        const ofMissing = await read(scoped, path.replaceAll("bank", "none"));
        const ofForeign = await read(scoped, path);
        expect.soft(ofMissing, path).not.toContain("bank");
        expect.soft(ofForeign.slice(0, 3), path).toBe(ofMissing.slice(0, 3));
        const namesIt = route.path.includes("{") || /names|why/.test(route.path);
        if (namesIt)
          expect.soft(ofForeign.replaceAll("bank", "none").replaceAll(/\d+/g, "0"), path).toBe(ofMissing.replaceAll(/\d+/g, "0"));
        if (/^200 .*bank/.test(await read(admin, path))) revealing.add(route.path);
        const own = path.replaceAll("bank", "shop");
        const ofOwn = await read(scoped, own);
        expect.soft(ofOwn, own).not.toContain("bank");
        if (/^200 .*shop/.test(await read(admin, own))) expect.soft(ofOwn, own).toMatch(/^200 .*shop/);
      }
    expect(revealing.size, "routes that show bank to an operator").toBeGreaterThan(15);
  });

  it("streams only what happens to the own applications", async () => {
    const hasOwn = (lines: readonly unknown[]): boolean =>
      lines.slice(1).some((line) => JSON.stringify(line).includes("shop-web"));
    let isDone = false;
    const streams = Promise.all(
      ["/v1/events?follow=true", "/v1/overview/stream"].map((path) => scoped.lines(address, path, hasOwn)),
    ).finally(() => (isDone = true));
    let total = 1;
    await eventually("both streams have a line", 120_000, async () => {
      total = (total % 5) + 1;
      for (const name of ["bank", "shop"])
        await must("POST", `/v1/app-services/${name}-web/scale`, { total, floor: 1, cause: "a test" });
      return isDone || undefined;
    });
    expect((await streams).map(hasOwn)).toEqual([true, true]);
    expect(JSON.stringify(await streams)).not.toContain("bank");
  });

  it("shows only the own applications' proposals, and tells a proposer how to propose", async () => {
    const { publicKey, privateKey } = makeKeyPair();
    const grant = { name: "kim", role: "viewer", proposes: true, publicKey };
    const { certificate } = await must<{ certificate: string }>("POST", "/v1/operators", grant);
    const proposer = connect({ ca: cluster.ca.certificate, certificate, key: privateKey });
    expect((await proposer.any("PUT", "/v1/objects", {})).body).toMatchObject({
      hint: expect.stringContaining("proposal create"),
    });
    for (const [name, status] of [
      ["bank-pr-1", 404],
      ["shop-pr-1", 200],
    ] as const) {
      const request = { objects: objectsIn(blueprint(name), new RulesBench().world, operator) };
      const { body } = await proposer.any("POST", "/v1/proposals", { request, reason: "a test" });
      expect(body).toMatchObject({ changed: true });
      const { id } = (body as { answer: { id: string } }).answer;
      expect(await scoped.any("GET", `/v1/proposals/${id}`)).toMatchObject({ status });
      expect(await scoped.any("POST", `/v1/proposals/${id}/approve`, {})).toMatchObject({ status });
    }
    const listed = await scoped.any("GET", "/v1/proposals");
    expect(listed.body).toMatchObject({ proposals: [{ author: "kim", state: "approved", changes: [{ name: "shop-pr-1" }] }] });
  });

  it("gives an artifact only to who has its content, and only under an own name", async () => {
    const content = "the ledger";
    const path = `/v1/artifacts/sha256:${hash("sha256", content)}`;
    const upload = async (client: TestClient, name: string, proof?: string) => {
      const body = { bytes: content.length, tag: { name, version: "1", file: "a.txt", temporary: false }, proof };
      return eventually("the upload ends", 60_000, async () => {
        const answer = await client.any("POST", `${path}/upload`, body);
        return answer.status !== 200 || JSON.stringify(answer.body).includes("stored") ? answer.status : undefined;
      });
    };
    await admin.any("PUT", `${path}/bytes?offset=0&bytes=${content.length}`, content);
    expect(await upload(admin, "bank")).toBe(200);
    expect((await scoped.any("GET", path)).status).toBe(404);
    const proof = `sha256:${hash("sha256", `ci\n${content}`)}`;
    expect([await upload(scoped, "shop"), await upload(scoped, "blog", proof), await upload(scoped, "shop", proof)]).toEqual([
      403, 403, 200,
    ]);
  });

  it("takes an upload only while twice the disk's reserve is free", async () => {
    const expectRoom = vi.spyOn(ArtifactFolder.prototype, "expectRoom");
    onTestFinished(() => expectRoom.mockRestore());
    expectRoom.mockImplementation(async (_bytes, reserves = 1) =>
      reserves > 1 ? Promise.reject(new NoRoom("no room")) : undefined,
    );
    const path = `/v1/artifacts/sha256:${hash("sha256", "large")}/bytes?offset=0&bytes=5`;
    expect([await scoped.any("PUT", path, "large"), await admin.any("PUT", path, "large")]).toMatchObject([
      { status: 413 },
      { status: 200 },
    ]);
  });

  it("compares any number of values for who can read a secret, and none for a backup's key", async () => {
    const compare = (client: TestClient, name: string, value: string) =>
      client.any(
        "POST",
        fillPath(secretRoutes.routes.offer.path, () => name),
        { base64: btoa(value), dryRun: true },
      );
    for (let count = 0; count < 12; count++) await compare(scoped, "shop/key", String(count));
    expect((await compare(admin, "shop/key", "value")).body).toMatchObject({ answer: { outcome: "unchanged" } });
    const objects = objectsIn(blueprint("blog", backupKeys("shop/restic")), new RulesBench().world, operator);
    await must("PUT", "/v1/objects", { objects, revision: "new" });
    await expect.poll(() => read(admin, "/v1/events"), { timeout: 60_000, interval: 500 }).toContain("BackupKeyRecorded");
    expect(await compare(scoped, "shop/restic", "value")).toMatchObject({ status: 403 });
  });

  it("gives no feed, stream or tunnel to a grant that has 128", async () => {
    const count = vi.spyOn(TenantShares.prototype, "count").mockReturnValue(128);
    onTestFinished(() => count.mockRestore());
    expect(await scoped.any("GET", "/v1/app-services")).toMatchObject({ status: 200 });
    expect(await scoped.any("GET", "/v1/events?follow=true")).toMatchObject({ status: 429 });
    expect([await upgrade("/v1/workloads/shop-web/logs"), await upgrade(apiPaths.dashboard.tunnel)]).toEqual([429, 429]);
  });

  it("issues a certificate whose role earlier releases refuse, also when it is renewed", async () => {
    const renewed = await reissue(cluster.ca, new X509Certificate(scopedTls.certificate));
    for (const pem of [scopedTls.certificate, renewed])
      expect(new X509Certificate(pem).subjectAltName).toContain("/scoped-operator/ci");
  });

  it("refuses such a certificate until it has applied the scope", async () => {
    const issued = await cluster.ca.issue({
      clusterId: cluster.clusterId,
      name: "new",
      role: "operator",
      hosts: [],
      days: 1,
      issue: 1,
      isScoped: true,
    });
    const answer = await connect({ ca: cluster.ca.certificate, ...issued }).any("GET", "/v1/operators");
    expect(answer.body).toMatchObject({ reason: "not_ready" });
  });
});
