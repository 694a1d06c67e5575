/** A rotation of three members with agents, one of the previous release, a singleton and a secret, under writes. The tests build on each other. */
import { once } from "node:events";
import { globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type TLSSocket } from "node:tls";
import { afterAll, describe, expect, it } from "vitest";
import { caPin, casIn } from "@aether/node/internal/base/pki/ca-bundle";
import type { SettingsAnswer } from "../../base/context/api.ts";
import { Operator, type Running } from "../../testing/operator.ts";
import { previousFixture } from "../../testing/release-fixtures.ts";
import { installRelease } from "../../testing/releases.ts";
import { lostWrites, startStream, type StreamOfWrites } from "../../testing/stream-of-writes.ts";
import { withApi } from "../../testing/with-api.ts";
import { readRotation } from "./read.ts";

const start = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const patiently = { timeout: 60_000, interval: 200 };
const rotate = ["cluster", "rotate-secret"];

describe("aether cluster rotate-secret", { timeout: 200_000 }, () => {
  const operator = new Operator("local", `${start}\n[raft]\ntick_ms = 25\n`);
  const at = (...path: string[]): string => join(operator.folder, ...path);
  const read = (...path: string[]): string => readFileSync(join(operator.clusterFolder, ...path), "utf8");
  const as = (person: string, ...words: string[]) => operator.begin(words, { AETHER_HOME: at(person) }).ended;
  async function aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }
  async function invite(person: string): Promise<void> {
    await aether("operator", "add", person, "--file", at(`${person}.pem`));
    expect(await as(person, "context", "import", at(`${person}.pem`))).toMatchObject({ code: 0 });
  }
  const rotation = async () => (await withApi(operator.home, readRotation)) ?? expect.unreachable();
  const leader = async () => (await operator.json<{ leader: string }>("cluster", "status")).leader;
  /** With bootstrap's operator as it was before. It believes any server, so that only the member can refuse. */
  function dialWithOld(): TLSSocket {
    const [host, port] = (operator.journal().identity?.nodes[0]?.address ?? "").split(":");
    const socket = connect({ host, port: Number(port), ...old.tls, rejectUnauthorized: false });
    socket.write("GET /v1/events?from=1 HTTP/1.1\r\nhost: member\r\n\r\n");
    return socket.on("error", () => undefined);
  }
  let old: { secret: string; pin: string; tls: { cert: string; key: string } };
  const box = new Operator("none", "");
  let oldAgent: Running | undefined;
  let stream: StreamOfWrites | undefined;
  afterAll(async () => {
    await stream?.stop();
    oldAgent?.process.kill();
    await oldAgent?.ended;
    await Promise.all([operator.dispose(), box.dispose()]);
  });

  it("waits for a member that is down, names it, and can be aborted", async () => {
    await aether("cluster", "bootstrap", "--config", operator.file);
    old = {
      secret: read("secret"),
      pin: caPin(read("pki/ca.pem")),
      tls: { cert: read("pki/operator.pem"), key: read("pki/operator.key") },
    };
    stream = await startStream(operator.home, 0);
    writeFileSync(at("word"), "open sesame");
    await Promise.all([aether("secret", "set", "word", `@${at("word")}`), invite("alice"), invite("bob")]);
    writeFileSync(
      at("one.toml"),
      `name = "one"\nsingleton = true\ncommand = ["sh", "-c", "echo started >> ${at("starts")}; exec sleep 600"]\n`,
    );
    await aether("run", at("one.toml"));
    const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>("agent", "token", "create");
    box.command = installRelease(previousFixture, join(box.folder, "release")).command;
    const place = ["--name", "old", "--data-dir", join(operator.clusterFolder, "agents/old/data"), "--foreground"];
    oldAgent = box.begin(["agent", "join", addresses.join(), "--token", token, ...place]);
    await operator.killMember("n3");
    const held = await operator.run(...rotate, "--yes", "--timeout", "1s");
    expect(held).toMatchObject({ code: 5, stdout: expect.stringContaining("waiting for member n3") });
    expect(await aether(...rotate, "--abort")).toContain("aborted");
    await expect.poll(() => globSync(join(operator.clusterFolder, "pki/*.rotation")), patiently).toEqual([]);
    expect([read("secret"), casIn(read("pki/ca.pem")).map(caPin)]).toEqual([old.secret, [old.pin]]);
  });

  it("goes on without its command and its leader, until only people hold it up", async () => {
    const command = operator.begin([...rotate, "--yes"]);
    await expect.poll(() => command.stderr(), patiently).toMatch(/waiting for member n3( \(absent\))?\n/);
    command.process.kill("SIGKILL");
    await aether("cluster", "start");
    await expect.poll(async () => (await rotation()).phase, patiently).toBe("reissuing");
    await operator.killMember(await leader());
    await aether("cluster", "start");
    await Promise.all([invite("carol"), aether("cluster", "scale", "--agents", "1")]);
    expect(await Promise.all(["alice", "carol"].map((person) => as(person, "workload", "list")))).toMatchObject([
      { code: 0 },
      { code: 0 },
    ]);
    await expect.poll(async () => (await rotation()).holders.first.map(({ name }) => name), patiently).toEqual(["bob"]);
    const [aborted, ...statuses] = await Promise.all([
      operator.run(...rotate, "--abort"),
      aether("cluster", "status"),
      aether(...rotate, "--status"),
    ]);
    for (const status of statuses) expect(status).toContain("waiting for person bob");
    expect(aborted).toMatchObject({ code: 4, stderr: expect.stringContaining("cannot be aborted") });
  });

  it("ends early, closes the old CA's connections, and refuses its certificates", async () => {
    const feed = dialWithOld();
    expect(String(await once(feed, "data"))).toContain("200 OK");
    const closed = new Promise((resolve) => feed.resume().once("close", resolve));
    expect(await aether(...rotate, "--finish", "--yes")).toContain("left behind: person bob");
    await closed;
    const again = dialWithOld();
    await new Promise((resolve) => again.resume().once("close", resolve));
    expect(again.bytesRead).toBe(0);
    const [alice, bob] = await Promise.all([as("alice", "workload", "list"), as("bob", "workload", "list")]);
    expect([alice.code, bob.code === 0, bob.stderr]).toEqual([0, false, expect.stringContaining("rotation")]);
    const { next } = await rotation();
    for (const file of [join(operator.clusterFolder, "pki/ca.pem"), at("alice/contexts/local/ca.pem")])
      expect(casIn(readFileSync(file, "utf8")).map(caPin)).toEqual([next.pin]);
  });

  it("has failed no write, restarted no singleton, and written the new secret nowhere in the cluster", async () => {
    const writes = await (stream ?? expect.unreachable()).stop();
    expect(writes.refused.map(({ message }) => message)).toEqual([]);
    expect(lostWrites(writes, await operator.json<SettingsAnswer>("setting", "list"))).toEqual([]);
    expect(readFileSync(at("starts"), "utf8")).toBe("started\n");
    const secret = read("secret");
    expect(secret).not.toBe(old.secret);
    expect(globSync(join(operator.home, "secrets/local/*")).map((file) => readFileSync(file, "utf8"))).toEqual(
      expect.arrayContaining([secret, old.secret]),
    );
    const files = globSync(join(operator.clusterFolder, "{nodes,agents,pki}/**")).filter((file) =>
      statSync(file, { throwIfNoEntry: false })?.isFile(),
    );
    expect(files.filter((file) => readFileSync(file).includes(secret.trim()))).toEqual([]);
    expect(await aether("events", "--from-index", "1", "-o", "json")).not.toContain(secret.trim());
  });

  it("leaves a cluster whose agents forget the old CA, and that proves its past, restarts and grows", async () => {
    const { next } = await rotation();
    const trusted = (agent: string) =>
      casIn((JSON.parse(read("agents", agent, "data/agent.json")) as { content: { ca: string } }).content.ca).map(caPin);
    await operator.killMember("n2");
    await aether("cluster", "start");
    await aether("cluster", "scale", "--nodes", "4");
    await expect.poll(() => ["n1", "n2", "n3", "a1", "old"].flatMap(trusted), patiently).toEqual(Array(5).fill(next.pin));
    expect(await operator.json("cluster", "audit", "verify")).toMatchObject({
      verified: true,
      from: 1,
      signedUpTo: expect.any(Number),
    });
    writeFileSync(
      at("reader.toml"),
      `name = "reader"\ntype = "job"\ncommand = ["sh", "-c", "echo $WORD > ${at("seen")}"]\nenvironment = { WORD = "\${secrets:word}" }\n`,
    );
    await aether("run", at("reader.toml"));
    await expect.poll(() => readFileSync(at("seen"), "utf8"), patiently).toBe("open sesame\n");
  });
});
