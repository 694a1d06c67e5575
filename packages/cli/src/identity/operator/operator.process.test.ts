import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openStreamClient } from "@aether/node/internal/cluster/client/stream-client";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { renderAccess } from "../../base/context/access-file.ts";
import type { OperatorsAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { ReleasedCluster } from "../../testing/released-cluster.ts";

const patiently = { timeout: 60_000, interval: 300 };
const saying = (text: string): string => expect.stringContaining(text) as string;

describe("people on a cluster that commit 6fca4e5 made", { timeout: 120_000 }, () => {
  let cluster: ReleasedCluster;
  const endpoints = [19_431, 19_432, 19_433].map((port) => `127.0.0.1:${port}`);
  const file = (name: string): string => join(cluster.folder, `${name}.pem`);
  const beginAt = (computer: string, ...words: string[]) => cluster.begin(words, { AETHER_HOME: join(cluster.folder, computer) });
  const at = (computer: string, ...words: string[]) => beginAt(computer, ...words).ended;
  const add = (name: string, to: string, ...flags: string[]) =>
    cluster.run("operator", "add", name, "--file", file(to), ...flags);
  const curl = (name: string, endpoint: string, path: string, ...more: string[]): unknown => {
    const words = ["-sS", "--noproxy", "*", "--cert", file(name), "--cacert", file(name), `https://${endpoint}${path}`, ...more];
    return JSON.parse(execFileSync("curl", words, { encoding: "utf8" }));
  };

  beforeAll(async () => {
    cluster = await ReleasedCluster.open();
    await cluster.json("cluster", "start");
  }, 400_000);
  afterAll(() => cluster?.dispose());

  it("have a member renew their certificate", async () => {
    const ca = await deriveCa(readFileSync(join(cluster.clusterFolder, "secret"), "utf8").trim(), cluster.cluster);
    const clusterId = cluster.journal().identity?.clusterId ?? "";
    vi.setSystemTime(Date.now() - 300 * 86_400_000);
    const due = await ca
      .issue({ clusterId, role: "viewer", name: "viewer", hosts: [], days: 365 })
      .finally(() => vi.useRealTimers());
    writeFileSync(file("due"), renderAccess({ ...due, ca: ca.certificate, endpoints }));
    await at("desk", "context", "import", file("due"));
    await expect.poll(() => at("desk", "node", "list"), patiently).toMatchObject({ code: exit.done, stderr: saying("renewed") });
  });

  it("get a file that works on another computer after Windows has saved it, and the log names them", async () => {
    expect(await add("oncall", "oncall")).toMatchObject({ code: exit.done });
    expect(statSync(file("oncall")).mode & 0o777).toBe(0o600);
    writeFileSync(file("windows"), `\uFEFF${readFileSync(file("oncall"), "utf8").replaceAll("\n", "\r\n")}`, "utf16le");
    expect(await at("laptop", "context", "import", file("windows"))).toMatchObject({ code: exit.done });
    expect(await at("laptop", "setting", "set", "greeting", "1")).toMatchObject({ code: exit.done });
    expect((await cluster.run("cluster", "history", "setting/greeting")).stdout).toContain("operator:oncall");
    const { operators } = JSON.parse((await at("laptop", "operator", "list", "-o", "json")).stdout) as OperatorsAnswer;
    expect(operators.map(({ name }) => name)).toEqual(["oncall", "operator", "viewer"]);
  });

  it("are not added when the file cannot be written or the key is none, and a refusal leaves no file", async () => {
    expect(await add("second", "oncall")).toMatchObject({ code: exit.failed, stderr: saying("exists already") });
    const body = ["--json", JSON.stringify({ name: "second", role: "viewer", publicKey: "none" })];
    expect(curl("oncall", endpoints[0] ?? "", "/v1/operators", ...body)).toMatchObject({ reason: "invalid" });
    expect((await cluster.run("operator", "list")).stdout).not.toContain("second");
    expect(await add("oncall", "twice")).toMatchObject({ code: exit.rejected });
    expect(existsSync(file("twice"))).toBe(false);
  });

  it("are refused at every member once revoked, on open feeds and streams too", async ({ onTestFinished }) => {
    const pem = readFileSync(file("oncall"), "utf8");
    const tls = clientTls({ ca: pem, certificate: pem, key: pem }, { clusterId: cluster.journal().identity?.clusterId ?? "" });
    const stream = openStreamClient({ endpoints, tls });
    onTestFinished(() => stream.close());
    const set = (value: number) =>
      new Promise((done) => stream.submit({ type: "SetSetting", id: "greeting", value }, null, done));
    expect(await set(2)).toMatchObject({ ok: true });
    const feeds = endpoints.map((one) => beginAt("laptop", "events", "--follow", "--from-index", "1000", "--endpoint", one));
    for (const feed of feeds) await expect.poll(() => feed.stdout(), patiently).toContain("OperatorAdded oncall");
    const logs = beginAt("laptop", "node", "logs", "--follow");
    await expect.poll(() => logs.stdout(), patiently).not.toBe("");
    expect(await at("laptop", "agent", "token", "create")).toMatchObject({ code: exit.done });
    expect(await cluster.json("operator", "revoke", "oncall")).toMatchObject({ agentTokens: [expect.any(String)] });
    await cluster.json("setting", "set", "afterwards", "1");
    const refused = { code: exit.failed, stderr: saying("the certificate of oncall was revoked by operator") };
    for (const feed of [...feeds, logs]) {
      expect(await feed.ended).toMatchObject(refused);
      expect(feed.stdout()).not.toContain("afterwards");
    }
    expect(await set(3)).toMatchObject({ rejection: { reason: "unauthenticated" } });
    expect(await at("laptop", "cluster", "status")).toMatchObject({ ...refused, stdout: "" });
  });

  it("stay refused with the old file after the name is added again and the members have restarted", async () => {
    await add("oncall", "again", "--role", "viewer");
    await cluster.json("cluster", "stop");
    await cluster.json("cluster", "start");
    for (const one of endpoints) expect(curl("oncall", one, "/v1/member")).toMatchObject({ message: saying("was replaced") });
    await at("laptop", "context", "import", file("again"));
    expect(await at("laptop", "context", "import", file("oncall"))).toMatchObject({ stderr: saying("has a newer certificate") });
    expect(await at("laptop", "setting", "show", "greeting")).toMatchObject({ code: exit.done });
    expect(await at("laptop", "operator", "revoke", "viewer")).toMatchObject({
      code: exit.rejected,
      stderr: saying("role viewer"),
    });
  });

  it("keep an imported context when they try to destroy its cluster, or to make one of the same name", async () => {
    writeFileSync(cluster.file, '[cluster]\nname = "released"\nsize = 1\n[cloud]\nprovider = "local"\n');
    expect(await at("laptop", "cluster", "destroy", "--yes")).toMatchObject({ code: exit.notFound });
    expect(await at("laptop", "cluster", "bootstrap", "--config", cluster.file)).toMatchObject({
      stderr: saying("was imported here"),
    });
    expect(await at("laptop", "context", "remove", "released", "--yes")).toMatchObject({ code: exit.done });
    expect(existsSync(join(cluster.folder, "laptop", "contexts", "released"))).toBe(false);
  });

  it("replace the nameless certificate of that version with their own", async () => {
    await add("admin", "admin");
    expect(await cluster.json("context", "import", file("admin"))).toMatchObject({ current: "admin@released" });
    expect(await cluster.json("context", "import", file("admin"), "--replace")).toMatchObject({ current: "released" });
    await cluster.json("operator", "revoke", "operator");
    expect((await cluster.run("cluster", "history", "operator/operator")).stdout).toMatch(/operator:admin +OperatorRevoked/);
    await cluster.json("cluster", "destroy", "--yes", "--volumes");
    expect(await cluster.json("context", "list")).toMatchObject({ contexts: [] });
  });
});
