import { once } from "node:events";
import { globSync, readFileSync, statSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { SignInAnswer } from "@aether/core/internal/identity/dashboard-login/protocol";
import type { LinkAnswer } from "@aether/core/internal/identity/dashboard-login/routes";
import type { Found, Moments, Overview, OverviewFrame } from "@aether/core/internal/monitoring/overview/shapes";
import type { Series } from "@aether/core/internal/monitoring/telemetry/routes";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";
import { withApi } from "../../testing/with-api.ts";

interface Asking {
  readonly method?: string;
  readonly token?: string;
  readonly body?: unknown;
  readonly headers?: Record<string, string>;
}

/** Not fetch, which would not send another Host. */
async function open(url: string, { method = "GET", token, body, headers }: Asking = {}): Promise<IncomingMessage> {
  const all = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }), ...headers };
  const [answer] = (await once(request(url, { method, headers: all, agent: false }).end(JSON.stringify(body)), "response")) as [
    IncomingMessage,
  ];
  return answer;
}

async function ask<A = unknown>(url: string, asking?: Asking) {
  const answer = await open(url, asking);
  const text = Buffer.concat((await answer.toArray()) as Buffer[]).toString();
  return { status: answer.statusCode, headers: answer.headers, body: (text.startsWith("{") ? JSON.parse(text) : text) as A };
}

const signIn = (origin: string, code: string) => ask<SignInAnswer>(`${origin}/session`, { method: "POST", body: { code } });
const until = <A>(check: () => A | Promise<A>): Promise<A> => vi.waitFor(check, { timeout: 60_000, interval: 200 });
const saying = (text: string): string => expect.stringContaining(text) as string;

/** Follows the stream as the page does. */
async function follow(origin: string, token: string, after = 0) {
  const answer = await open(`${origin}/v1/overview/stream?after=${after}`, { token });
  const seen = { frames: new Array<OverviewFrame>(), now: {} as Partial<Overview>, ended: false, stop: () => answer.destroy() };
  answer.once("close", () => (seen.ended = true));
  createInterface(answer)
    .on("error", () => undefined)
    .on("line", (line) => {
      seen.frames.push(JSON.parse(line) as OverviewFrame);
      Object.assign(seen.now, seen.frames.at(-1));
    });
  await until(() => expect(seen.frames).not.toEqual([]));
  return seen;
}

describe("the dashboard of three members", { timeout: 120_000 }, () => {
  const admin = new Operator(
    "seen",
    '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n',
  );
  const linkOf = (home: string, body = {}) =>
    withApi(home, (api) => api.call<LinkAnswer>("POST", "/v1/dashboard/links", { body }));
  let origin = "";
  let code = "";
  let token = "";
  let origins: readonly string[] = [];
  const sessionOf = async (home: string, body = {}): Promise<string> =>
    (await signIn(origin, (await linkOf(home, body)).code)).body.token;

  const set = async (key: string, value: string): Promise<number> =>
    (await withApi(admin.home, (api) => api.call<{ index: number }>("PUT", `/v1/settings/${key}`, { body: { value } }))).index;

  async function homeOf(name: string, ...more: string[]): Promise<string> {
    const home = join(admin.folder, name);
    const file = join(admin.folder, `${name}.pem`);
    await admin.json("operator", "add", name, "--file", file, ...more);
    expect(await admin.begin(["context", "import", file], { AETHER_HOME: home }).ended).toMatchObject({ code: exit.done });
    return home;
  }

  beforeAll(async () => {
    expect(await admin.bootstrap()).toMatchObject({ code: exit.done });
    const { stdout } = await admin.run("dashboard", "--print");
    [, origin = "", code = ""] = /^(http:\/\/127\.0\.0\.1:\d+)\/#code=(\S+)\n$/.exec(stdout) ?? [];
  }, 300_000);
  afterAll(() => admin.dispose());

  it("serves the page to anybody, under a strict policy, and nothing else", async () => {
    const page = await ask(`${origin}/`);
    expect(page).toMatchObject({
      status: 200,
      body: saying("<script"),
      headers: { "x-frame-options": "DENY", "referrer-policy": "no-referrer" },
    });
    const policy = String(page.headers["content-security-policy"]);
    expect(policy).toMatch(/^default-src 'none'; script-src 'self'; (?!.*unsafe).*frame-ancestors 'none'/);
    origins = policy.match(/http:[^ ;]+/g) ?? [];
    expect(origins).toHaveLength(3);
    expect(await ask(`${origin}/v1/nodes`)).toMatchObject({ status: 401, body: { hint: saying("aether dashboard") } });
    expect(await ask(`${origin}/v1/nodes`, { token: code })).toMatchObject({ status: 401 });
    expect(await ask(`${origin}/metrics`)).toMatchObject({ status: 404 });
    expect(await ask(`${origin}/`, { headers: { host: "rebound.example" } })).toMatchObject({ status: 403 });
  });

  it("lets one browser in when three use the link at three members, and stores neither secret", async () => {
    await until(() => Promise.all(origins.map((one) => ask(`${one}/`))));
    const answers = await Promise.all(origins.map((one) => signIn(one, code)));
    expect(answers.map(({ status }) => status ?? 0).toSorted((a, b) => a - b)).toEqual([200, 401, 401]);
    const session = answers.find(({ status }) => status === 200)?.body;
    expect(session).toMatchObject({ name: "admin", role: "operator", cluster: "seen", origins });
    token = session?.token ?? "";
    const files = globSync(join(admin.folder, "**")).filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
    const holding = (text: string) => files.filter((path) => readFileSync(path).includes(text));
    expect(holding("DashboardSessionOpened")).not.toEqual([]);
    expect([code, token].flatMap((secret) => holding(secret.slice(-43)))).toEqual([]);
  });

  it("takes calls from the members' pages only", async () => {
    const [first = "", second = ""] = origins;
    const sibling = await ask(`${second}/v1/nodes`, { token, headers: { origin: first } });
    expect(sibling).toMatchObject({ status: 200, headers: { "access-control-allow-origin": first } });
    for (const method of ["OPTIONS", "PUT"]) {
      const foreign = await ask(`${second}/v1/settings/a`, { method, token, headers: { origin: "http://127.0.0.1:3000" } });
      expect([foreign.status, foreign.headers["access-control-allow-origin"]]).toEqual([403, undefined]);
    }
  });

  it("writes under the person's name, streams the change, finds it, and shows the world before it", async () => {
    const stream = await follow(origin, token);
    expect(stream.now).toMatchObject({ nodes: { length: 3 }, status: { stale: false } });
    const red = await set("colour", "Red");
    const blue = await set("colour", "blue");
    await withApi(admin.home, (api) => api.call("POST", "/v1/nodes/n2/label", { body: { labels: { rack: "r7" } } }));
    const silence = await ask<{ index: number }>(`${origin}/v1/silences/node-lost:n9`, {
      method: "PUT",
      token,
      body: { forMs: 60_000, because: "test" },
    });
    await until(() => expect(stream.now.nodes).toEqual([["n2", "default", "", "r7", expect.any(String)]]));
    await until(() =>
      expect(stream.frames.flatMap(({ entries = [] }) => entries)).toContainEqual(
        expect.objectContaining({ index: silence.body.index, actor: "operator:admin" }),
      ),
    );
    stream.stop();
    const get = async <A>(path: string) => (await ask<A>(origin + path, { token })).body;
    expect((await get<Found>("/v1/events/search?q=RED&noun=setting&actor=admin")).entries).toMatchObject([{ index: red }]);
    expect(await get(`/v1/settings/colour?at=${red}`)).toMatchObject({ value: "Red" });
    expect(await get(`/v1/settings?at=${red - 1}&prefix=col`)).toEqual({ index: red - 1, settings: [] });
    const then = await get<Overview>(`/v1/overview?at=${blue}`);
    expect([then.nodes.map((line) => line[3]), then.entries.at(-1)?.index]).toEqual([["", "", ""], blue]);
    expect((await get<Moments>(`/v1/moments?time=${then.now}`)).found?.at).toBe(then.now);
    expect(await get(`/v1/member?at=${red}`)).toMatchObject({ reason: "invalid" });
  });

  it("gives at most the person's role, no lasting credential, and a tenant no open port", async () => {
    const viewer = await sessionOf(admin.home, { role: "viewer" });
    expect(await ask(`${origin}/v1/settings/colour`, { token: viewer })).toMatchObject({ status: 200 });
    expect(await ask(`${origin}/v1/nodes/n3/drain`, { method: "POST", token: viewer, body: {} })).toMatchObject({ status: 403 });
    for (const path of ["/v1/dashboard/links", "/v1/operators", "/v1/image-tokens", "/v1/commands", "/v1/peer/agents/ask"])
      expect(await ask(origin + path, { method: "POST", token, body: {} })).toMatchObject({ status: 403 });
    await admin.json("tenant", "set", "shop");
    const bob = await homeOf("bob", "--tenant", "shop");
    await expect(linkOf(bob, { direct: true })).rejects.toThrow("cannot have the members open a port");
    const end = (id: string) => withApi(bob, (api) => api.call("POST", `/v1/dashboard/sessions/${id}/end`));
    expect(await end(viewer.slice(0, 12))).toEqual({ ended: false });
    const forwarder = admin.begin(["dashboard", "--forward", "--print"], { AETHER_HOME: bob });
    await forwarder.sees("until Ctrl-C");
    const [, near = "", link = ""] = /(\S+)\/#code=(\S+)/.exec(forwarder.stdout()) ?? [];
    const { body } = await signIn(near, link).finally(() => forwarder.process.kill("SIGINT"));
    expect([body.name, body.tenant, (await forwarder.ended).code]).toEqual(["bob@shop", "shop", exit.interrupted]);
    await until(async () => expect(await ask(`${origin}/session`, { token: body.token })).toMatchObject({ status: 401 }));
  });

  it("closes open streams when the session runs out, is signed out or revoked, or the person is", async () => {
    const ann = await homeOf("ann", "--role", "viewer");
    await expect(linkOf(ann, { role: "operator" })).rejects.toThrow("is a viewer");
    await expect(linkOf(ann, { direct: true })).rejects.toThrow("cannot have the members open a port");
    const tokens = await Promise.all([sessionOf(ann), sessionOf(admin.home), sessionOf(admin.home)]);
    const [anns, leaving, revoked] = tokens;
    const streams = await Promise.all([...tokens, token].map((one) => follow(origins[2] ?? "", one)));
    const dial = (path: string) => new WebSocket(origin + path, ["aether", `bearer.${anns}`]);
    await expect(once(dial("/v1/stream"), "open")).rejects.toThrow("403");
    const socket = dial("/v1/workloads/none/logs");
    await once(socket, "open");
    expect(socket.protocol).toBe("aether");
    const closed = once(socket, "close");
    await withApi(admin.home, (api) => api.call("POST", "/v1/operators/ann/revoke", { body: {} }));
    await ask(`${origin}/session`, { method: "DELETE", token: leaving });
    await admin.json("dashboard", "session", "revoke", revoked.slice(0, 12));
    await until(() => expect(streams.map(({ ended }) => ended)).toEqual([true, true, true, false]));
    // It was cut, and did not end for want of its request.
    expect((await closed)[0]).toBe(1_006);
    streams[3]?.stop();
    for (const one of [...tokens, await sessionOf(admin.home, { ttlMs: 1_000 })])
      await until(async () => expect(await ask(`${origins[2]}/session`, { token: one })).toMatchObject({ status: 401 }));
    expect((await admin.run("dashboard", "session", "list")).stdout.match(/signed in/g)).toHaveLength(2);
  });

  it("has every node's series at every member", async () => {
    for (const [member, node] of origins.flatMap((one) => ["n1", "n2", "n3"].map((name) => [one, name] as const)))
      await until(async () => {
        const { body } = await ask<Series>(`${member}/v1/nodes/${node}/series?own=true`, { token });
        expect(body.memory.some((percent) => (percent ?? 0) > 0)).toBe(true);
      });
    expect((await admin.run("node", "top", "n2", "--history")).stdout).toMatch(/^memory +[▁-█ ]+ +\d+\.\d%/m);
  });

  it("ends a forwarded session with the command, whose port anybody may take then", async () => {
    const forwarder = admin.begin(["dashboard", "--forward", "--print"]);
    await forwarder.sees("until Ctrl-C");
    const [, near = "", link = ""] = /(\S+)\/#code=(\S+)/.exec(forwarder.stdout()) ?? [];
    const { body } = await signIn(near, link).finally(() => forwarder.process.kill("SIGINT"));
    expect([body.role, (await forwarder.ended).code]).toEqual(["operator", exit.interrupted]);
    await until(async () => expect(await ask(`${origin}/session`, { token: body.token })).toMatchObject({ status: 401 }));
  });

  it("goes on when members die, directly and forwarded, and is stale without a quorum", async () => {
    const forwarder = admin.begin(["dashboard", "--forward"], { BROWSER: "", DISPLAY: "", WAYLAND_DISPLAY: "" });
    try {
      await forwarder.sees("until Ctrl-C");
      const [, near = "", link = ""] = /(\S+)\/#code=(\S+)/.exec(forwarder.stdout()) ?? [];
      const forwarded = (await signIn(near, link)).body;
      expect(forwarded.origins).toEqual([]);
      for (const key of "abcde") await set(`big/${key}`, "x".repeat(60_000));
      expect(await ask(`${near}/v1/settings?prefix=big`, { token: forwarded.token })).toMatchObject({
        body: { settings: { length: 5 } },
      });
      const [first = "", , last = ""] = origins;
      const before = await follow(first, token);
      await admin.killMember("n1");
      await until(() => expect(before.ended).toBe(true));
      const after = await follow(last, token, before.now.index);
      expect(after.frames[0]?.entries?.filter(({ index }) => index <= (before.now.index ?? 0))).toEqual([]);
      await until(() => expect(after.now).toMatchObject({ members: [{ heard: false }, {}, {}], status: { stale: false } }));
      await admin.killMember("n2");
      await until(() => expect(after.now).toMatchObject({ status: { stale: true, leader: null }, verdict: { status: "down" } }));
      after.stop();
      expect(await ask(`${near}/v1/overview`, { token: forwarded.token })).toMatchObject({
        body: { status: { member: "n3", stale: true } },
      });
      expect(await ask(`${last}/v1/nodes/n1/series`, { token })).toMatchObject({ status: 200 });
      expect(await admin.run("dashboard", "--print")).toMatchObject({ code: exit.notReady, stderr: saying("needs a quorum") });
    } finally {
      forwarder.process.kill("SIGKILL");
    }
  });
});
