/** Each kind of receiver against a real server or program, with names full of markup. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Message } from "@aether/core/internal/monitoring/receiver/events";
import type { Target } from "@aether/core/internal/monitoring/receiver/target";
import { message as sample } from "@aether/core/internal/monitoring/receiver/testing/samples";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { deliver } from "./deliver.ts";
import { signWebhook } from "./requests.ts";
import { startHook } from "./testing/hook.ts";

const markup = "<!channel> <a href='x'>é</a> @room *b* & $(touch hit) `touch hit`";
const message = JSON.parse(JSON.stringify(sample).replaceAll("node a7", markup)) as Message;
const hook = await startHook();
const home = mkdtempSync(join(tmpdir(), "aether-alerts-"));
afterAll(() => {
  hook.close();
  rmSync(home, { recursive: true });
});

/** The secret's value is its name. */
const secret = (value: string): string => `\${secrets:alerts/${encodeURIComponent(value)}}`;
const lookUp = (reference: string) => Promise.resolve(decodeURIComponent(reference.slice("${secrets:alerts/".length, -1)));
let keys = 0;

const send = (target: Target, sent = message, key = `key-${++keys}`) =>
  deliver(
    { node: "n1", home, lookUp, askAgents: () => Promise.resolve([]) },
    target,
    { key, receiver: "ops", message: sent, incidents: { "node-lost": ["earlier"] } },
    new AbortController().signal,
  );

async function requestsOf(target: Target, sent = message) {
  hook.received.length = 0;
  expect(await send(target, sent)).toEqual({ arrived: true, fault: "" });
  return hook.received.map((request) => ({ ...request, json: JSON.parse(request.body) as Record<string, string> }));
}

describe("over HTTP", () => {
  it("signs as the example of the Standard Webhooks specification does", () => {
    const signature = signWebhook(
      ["whsec", "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"].join("_"),
      "msg_p5jXN8AQM9LWM0D4loKWxJek",
      1_614_265_330,
      '{"test": 2432232314}',
    );
    expect(signature).toBe("v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
  });

  it("Slack gets no link, mention or formatting", async () => {
    const [{ json } = { json: {} }] = await requestsOf({ type: "slack", url: secret(hook.url) });
    expect(json).toMatchObject({ mrkdwn: false, link_names: false, text: expect.stringContaining("&lt;!channel&gt;") as string });
    expect(JSON.stringify(json)).not.toMatch(/[<>]|& /);
    const long = { ...message, groups: Array.from({ length: 60 }, () => message.groups).flat() };
    const [cut] = await requestsOf({ type: "slack", url: secret(hook.url) }, long);
    expect(cut?.json["text"]?.replaceAll(/&\w+;/g, "?")).toHaveLength(4_000);
  });

  it("Matrix gets plain text that mentions nobody, with the key as its transaction", async () => {
    const [request] = await requestsOf({ type: "matrix", url: `${hook.url}/`, room: "!a/b:example.org", token: secret("t") });
    const path = `/_matrix/client/v3/rooms/!a%2Fb%3Aexample.org/send/m.room.message/key-${keys}`;
    expect(request).toMatchObject({ method: "PUT", path, headers: { authorization: "Bearer t" } });
    expect(request?.json).toEqual({ msgtype: "m.text", body: expect.stringContaining(markup) as string, "m.mentions": {} });
  });

  it("PagerDuty gets one alert for a rule's news in place of the earlier, which is resolved with its last subject", async () => {
    const target = { type: "pagerduty", url: hook.url, token: secret("routing") } as const;
    const same = { routing_key: "routing", dedup_key: "earlier/node-lost" };
    const payload = { summary: `[home] ${markup} is lost`, source: "home", severity: "warning" };
    expect(await requestsOf(target)).toMatchObject([
      { json: { dedup_key: `key-${keys}/node-lost`, event_action: "trigger", payload } },
      { json: { ...same, event_action: "resolve" } },
    ]);
    const withOpen = (open: number): Message => ({
      ...message,
      groups: message.groups.map((group) => ({ ...group, open, firing: group.unanswered })),
    });
    expect(await requestsOf(target, withOpen(1))).toEqual([]);
    expect(await requestsOf(target, withOpen(0))).toMatchObject([{ json: { ...same, event_action: "resolve" } }]);
  });

  it.each([
    [{ type: "webhook" }, "it was sent no token: give one with --token, or check the address"],
    [{ type: "webhook", secret: secret("key") }, "check the secret that signs its requests"],
    [{ type: "slack" }, "check the address"],
  ] as const)("a refusal blames no token where there is none (%#)", async (target, hint) => {
    const fault = `it answers with status 401; ${hint}`;
    expect(await send({ ...target, url: `${hook.url}/status/401` })).toEqual({ arrived: false, fault });
  });

  it.each([
    [`${hook.url}/status/403?hidden`, "token", "it answers with status 403; check the token and what it may do"],
    [`${hook.url}/status/307?hidden`, "token", "it answers with status 307; redirects are not followed"],
    ["hidden", "token", "its address is no http:// or https:// URL"],
    [hook.url, "hidden\nsecond line", "its token has characters that a header cannot carry"],
  ])("a fault repeats no secret (%#)", async (url, token, fault) => {
    expect(await send({ type: "webhook", url: secret(url), token: secret(token) })).toEqual({ arrived: false, fault });
  });
});

describe("a program", () => {
  const folder = join(home, "alert-commands");
  mkdirSync(folder);
  function program(name: string, script: string): Target {
    writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    return { type: "command", program: name };
  }

  it("gets the message as text and as JSON, once for a key", async () => {
    const target = program("keep", 'printf "%s\\n" "$AETHER_ALERT_TITLE" >>titles; cat >json');
    for (const _ of [1, 2]) expect((await send(target, message, "same")).arrived).toBe(true);
    expect(readFileSync(join(folder, "titles"), "utf8")).toBe(`[home] WARNING: ${markup} is lost\n`);
    expect(JSON.parse(readFileSync(join(folder, "json"), "utf8"))).toMatchObject({
      key: "same",
      status: "firing",
      groups: message.groups,
    });
    expect(existsSync(join(folder, "hit"))).toBe(false);
  });

  it("fails by its exit code, and is not run when everybody may change it", async () => {
    const target = program("fail", "echo hidden >&2; exit 3");
    expect((await send(target)).fault).toBe(`on member n1: ${folder}/fail ends with exit code 3`);
    chmodSync(join(folder, "fail"), 0o777);
    expect((await send(target)).fault).toContain("everybody may change");
  });
});

describe.skipIf(spawnSync("/usr/bin/python3", ["-c", "import aiosmtpd"]).status !== 0)("by mail", () => {
  async function serve(...tls: readonly string[]) {
    const server = spawn("/usr/bin/python3", [join(import.meta.dirname, "testing/mail-server.py"), ...tls], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    onTestFinished(() => void server.kill("SIGKILL"));
    const lines = createInterface(server.stdout)[Symbol.asyncIterator]();
    const next = async (): Promise<unknown> => JSON.parse(String((await lines.next()).value));
    const target = {
      type: "email",
      url: `smtp://127.0.0.1:${String(await next())}`,
      from: "aether@example.org",
      to: ["ops@example.org"],
    } as const;
    return { target, next };
  }
  const login = { user: "aether", password: secret("right password") };

  it("arrives as plain text, and names a recipient that is refused", async () => {
    const { target, next } = await serve();
    expect(await send({ ...target, to: [...target.to, "nobody@example.org"] })).toEqual({
      arrived: true,
      fault: "the mail server refuses nobody@example.org",
    });
    const headers = { subject: `[home] WARNING: ${markup} is lost`, "message-id": `<key-${keys}@example.org>` };
    expect(await next()).toMatchObject({
      to: target.to,
      // Not [127.0.0.1], after which Google's relay hangs up.
      greeting: hostname().includes(".") ? hostname() : "example.org",
      type: "text/plain",
      headers,
      text: expect.stringContaining(`- ${markup} is lost`) as string,
    });
    expect((await send({ ...target, ...login })).fault).toContain("a password is not sent without it");
  });

  it("logs in over TLS, to a server that it trusts", async () => {
    const certificate = join(home, "mail.pem");
    const key = join(home, "mail.key");
    const request =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail -addext subjectAltName=IP:127.0.0.1";
    execFileSync("openssl", [...request.split(" "), "-out", certificate, "-keyout", key], { stdio: "ignore" });
    const { target, next } = await serve(certificate, key);
    const ca = readFileSync(certificate, "utf8");
    expect((await send({ ...target, ...login })).fault).toContain("certificate is not trusted");
    expect((await send({ ...target, ...login, ca, password: secret("wrong") })).fault).toBe(
      "the mail server refuses the login (535)",
    );
    expect((await send({ ...target, ...login, ca })).arrived).toBe(true);
    expect(await next()).toMatchObject({ login: true });
  });
});
