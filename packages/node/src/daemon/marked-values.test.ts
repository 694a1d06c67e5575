/** Marked values stand in every private place of some files, and change once. Those who may not change them ask a real member for everything. */
import { hash } from "node:crypto";
import { once } from "node:events";
import { unpack, pack } from "msgpackr";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { registry } from "@aether/core/internal/registry";
import { objectsIn, type Texts } from "@aether/core/internal/sources/testing/files";
import { markedFiles, markPattern } from "@aether/core/internal/sources/testing/marked-files";
import { operator, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { makeKeyPair } from "../agent/link/keys.ts";
import { clientTls } from "../base/pki/tls.ts";
import { eventually } from "../testing/cluster-harness.ts";
import { makeTestClient, type TestClient } from "../testing/test-client.ts";
import { readAllAnswers, type Subjects } from "../testing/viewer-answers.ts";
import { startOwnMember } from "./testing/own-member.ts";

const seed = process.env["SEED"] ?? "1";
/** The digest of the text "1". */
const image = `sha256:${hash("sha256", "1")}`;
/** In each version after the first, the seed chooses about half of the values to change. */
const filesOf = (version: number): Texts =>
  markedFiles((place) => {
    const isChanged = place === "variable" || hash("sha256", `${seed} ${place}`) < "8";
    return `marked-${place}-${isChanged ? version : 1}`;
  }, image);
const objectsOf = (texts: Texts) => objectsIn(texts, new RulesBench().world, operator);
const findMarks = (text: string): readonly string[] => [...new Set(text.match(markPattern))].toSorted();
const findLeaks = (answers: ReadonlyMap<string, string>): readonly string[] =>
  [...answers].flatMap(([path, text]) => (findMarks(text).length === 0 ? [] : `${path}: ${findMarks(text).join(" ")}`));

describe(`marked values, seed ${seed}`, { timeout: 240_000 }, () => {
  const cleanups: (() => unknown)[] = [];
  let member: Awaited<ReturnType<typeof startOwnMember>>;
  let viewer: TestClient;
  let subjects: Subjects;
  let proposal = "";

  async function addPerson(grant: object): Promise<TestClient> {
    const { publicKey, privateKey: key } = makeKeyPair();
    const { certificate } = await member.must<{ certificate: string }>("POST", "/v1/operators", { ...grant, publicKey });
    const tls = clientTls({ ca: member.cluster.ca.certificate, certificate, key }, { clusterId: member.cluster.clusterId });
    const client = makeTestClient(tls, () => [member.address]);
    cleanups.push(() => client.close());
    return client;
  }

  async function apply(texts: Texts): Promise<number> {
    const request = { objects: objectsOf(texts), replace: true };
    const { revision, faults } = await member.must<{ revision: string; faults: object[] }>("POST", "/v1/objects/plan", request);
    expect(faults).toEqual([]);
    return (await member.must<{ index: number }>("PUT", "/v1/objects", { ...request, revision })).index;
  }

  beforeAll(async () => {
    member = await startOwnMember(cleanups);
    const { must } = member;
    await must("POST", "/v1/commands", { type: "RecordCertificate", id: "ops", role: "operator", issue: 0, until: 1e13 });
    viewer = await addPerson({ name: "eve", role: "viewer", proposes: true });
    await must("PUT", "/v1/secrets/shop/key", { base64: btoa("marked-secret") });
    const upload = () =>
      must<{ state: string }>("POST", `/v1/artifacts/${image}/upload`, {
        bytes: 1,
        tag: { name: "pc", version: "1", file: "local", temporary: false },
      });
    await upload();
    await must("PUT", `/v1/artifacts/${image}/bytes?offset=0&bytes=1`, 1);
    await eventually("the upload", 30_000, async () => (await upload()).state === "stored" || undefined);
    const first = await apply(filesOf(1));
    await eventually("the workload", 60_000, () => must("GET", "/v1/workloads/web"));
    const { commit } = await must<{ commit: string }>("POST", "/v1/backups", {});
    const since = Date.now();
    await apply(filesOf(2));
    const request = {
      objects: objectsOf({ "db.toml": filesOf(3)["db.toml"] ?? "", "shop.toml": filesOf(3)["shop.toml"] ?? "" }),
      replace: true,
    };
    proposal = (await must<{ answer: { id: string } }>("POST", "/v1/proposals", { request, reason: "a test" })).answer.id;
    const ids = ["shop", "web", "web.1", "report", "db", "pc", "all", proposal];
    subjects = { ids, moments: [first], commit, since };
  }, 240_000);

  afterAll(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  });

  it("are all there for an operator, and in no answer to a viewer", async () => {
    const ofOperator = await readAllAnswers(member.admin, member.address, subjects);
    expect(findMarks(ofOperator.get("/v1/objects") ?? "")).toEqual(findMarks(JSON.stringify(filesOf(2))));
    const ofViewer = await readAllAnswers(viewer, member.address, subjects);
    expect(findLeaks(ofViewer)).toEqual([]);
    // The viewer is answered wherever an operator finds a value, so no refusal has hidden it.
    const revealing = findLeaks(ofOperator).map((leak) => leak.split(": ")[0] ?? "");
    expect(revealing.filter((path) => ofViewer.get(path)?.startsWith("200") !== true)).toEqual([]);
    for (const part of ["/audit", "/events/search", "/history/", "/diff", "/changes", "/proposals/", "/file", "?at="])
      expect.soft(revealing.join(), part).toContain(part);
  });

  it("are in no answer to an operator of another application", async () => {
    const other = await addPerson({ name: "ci", role: "operator", scope: { applications: ["bank"] } });
    const few = { ...subjects, ids: ["shop", "web"], moments: [] };
    expect(findLeaks(await readAllAnswers(other, member.address, few))).toEqual([]);
  });

  it("are in no line of the feeds that a viewer follows, of the cluster or of a tenant", async () => {
    await member.must("PUT", "/v1/objects", { objects: objectsOf({ "fleet.toml": "[tenants.acme]" }), revision: "new" });
    const ofTenant = await addPerson({ name: "ann@acme", role: "viewer" });
    const hasVariable = (lines: readonly unknown[]): boolean => JSON.stringify(lines).includes("TENANT_KEY");
    let isDone = false;
    const feeds = Promise.all(
      [viewer, ofTenant].map((client) => client.lines(member.address, "/v1/events?follow=true", hasVariable)),
    ).finally(() => (isDone = true));
    let version = 0;
    await eventually("both feeds have a line", 60_000, async () => {
      await apply({ "own.toml": `tenant = "acme"\ncommand = ["serve"]\nenvironment.TENANT_KEY = "marked-tenant-${++version}"` });
      return isDone || undefined;
    });
    expect((await feeds).map(hasVariable)).toEqual([true, true]);
    expect(findMarks(JSON.stringify(await feeds))).toEqual([]);
    const answers = await readAllAnswers(ofTenant, member.address, { ...subjects, ids: ["own"], moments: [] });
    expect(answers.get("/v1/history/workload/own")).toContain("TENANT_KEY");
    expect(findLeaks(answers)).toEqual([]);
  });

  it("are in no row that a viewer reads from the stream", async () => {
    const gets = registry.nouns.flatMap(({ name }) => subjects.ids.map((id) => ({ type: "get", noun: name, id })));
    async function readRows({ tls }: TestClient): Promise<readonly string[]> {
      const socket = new WebSocket(`wss://${member.address}/v1/stream`, tls as object);
      cleanups.push(() => socket.terminate());
      const frames: unknown[] = [];
      socket.on("message", (data: Buffer) => frames.push(...(unpack(data) as unknown[])));
      await once(socket, "open");
      socket.send(pack(gets.map((get, seq) => [seq + 1, get])));
      await expect.poll(() => frames.length, { timeout: 30_000 }).toBe(gets.length + 1);
      return findMarks(JSON.stringify(frames));
    }
    expect(await readRows(member.admin)).not.toEqual([]);
    expect(await readRows(viewer)).toEqual([]);
  });

  it("are confirmed by no search and no plan, and a plan still names the variable", async () => {
    expect((await viewer.any("GET", "/v1/events/search?q=marked-variable")).body).toMatchObject({ entries: [] });
    async function plan(version: number): Promise<string> {
      const { body } = await viewer.any("POST", "/v1/objects/plan", { objects: objectsOf(filesOf(version)), fit: false });
      return JSON.stringify({ ...(body as object), revision: "" });
    }
    const right = await plan(2);
    expect(await plan(9)).toBe(right);
    expect(right).toContain('"DSN":"(hidden, not compared)"');
    expect(findMarks(right)).toEqual([]);
    const command = { type: "DeclareWorkload", id: "db", spec: objectsOf(filesOf(2)).find(({ name }) => name === "db")?.spec };
    expect((await viewer.any("POST", "/v1/stakes", { command })).status).toBe(403);
    const changed = { key: "services.web.environment.DSN", before: '"(hidden)"', after: '"(hidden, changed)"' };
    expect(JSON.stringify((await viewer.any("GET", `/v1/proposals/${proposal}`)).body)).toContain(JSON.stringify(changed));
  });
});
