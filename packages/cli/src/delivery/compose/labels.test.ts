import { parse } from "smol-toml";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function importing(labels: readonly string[], others: object = {}, keys: object = {}) {
  const folder = projectWith({
    "compose.yaml": JSON.stringify({ services: { web: { image: "web", labels, ...keys }, ...others } }),
  });
  const { text, notes } = importProject({ args: { file: folder }, texts: () => [] } as unknown as Invocation, {});
  const services = parse(text)["services"] as { name: string; routes?: object[]; ports?: object[] }[];
  return { ...services[0], names: services.map(({ name }) => name), told: notes.map(({ message }) => message).join("\n") };
}

const enable = "traefik.enable=true";
const router = "traefik.http.routers.web";
const site = [enable, `${router}.rule=Host(\`shop.example.com\`)`, `${router}.tls.certresolver=le`];
const secure = { host: "shop.example.com", path: "/", tls: "acme" };

describe("Traefik's labels", () => {
  it("become a route to a private port, with a note", () => {
    const { routes, ports, told } = importing([...site, "traefik.http.services.web.loadBalancer.server.port=3000"]);
    expect(routes).toEqual([secure]);
    expect(ports).toEqual([{ name: "tcp-3000", protocol: "tcp", to: 3_000, private: true }]);
    expect(told).toContain("shop.example.com becomes a route to port 3000 of web");
  });

  it("have several hosts, a prefix that is stripped, and allowed addresses", () => {
    const { routes } = importing(
      [
        enable,
        `${router}.rule=(Host(\`a.example.com\`) || Host(\`b.example.com\`)) && PathPrefix(\`/api/\`)`,
        `${router}.middlewares=strip@docker, office`,
        "traefik.http.middlewares.strip.stripprefix.prefixes=/api",
        "traefik.http.middlewares.office.ipallowlist.sourcerange=192.0.2.0/24",
      ],
      {},
      { expose: [9_000, 8_080] },
    );
    const shared = { path: "/api", strip_prefix: true, allow: ["192.0.2.0/24"], to: "tcp-8080" };
    expect(routes).toEqual(["a", "b"].map((name) => ({ host: `${name}.example.com`, ...shared })));
  });

  it.each([
    [[enable, `${router}.rule=Host(\`a_b\`)`], {}, "is no DNS name"],
    [[enable, `${router}.rule=PathPrefix(\`/a/../b\`)`], {}, "is no plain path"],
    [[...site, `${router}.middlewares=m`, "traefik.http.middlewares.m.ipallowlist.sourcerange="], {}, "allowed addresses"],
    [site, { old: { image: "old", expose: [80], "x-aether": { routes: [{ host: secure.host }] } } }, "services.old asks for"],
    [
      site,
      { twin: { image: "twin", labels: site.map((label) => label.replace(".web.", ".twin.")) } },
      "services.twin gets no route",
    ],
  ])("that no blueprint could have refuse no project: %j", (labels, others, why) => {
    expect(importing(labels, others).told).toContain(why);
  });

  it("for HTTP and HTTPS are one route", () => {
    const plain = "traefik.http.routers.plain.rule=Host(`shop.example.com`)";
    expect(importing([...site, plain]).routes).toEqual([{ ...secure, redirect_https: false }]);
    const redirect = ["traefik.http.routers.plain.middlewares=up", "traefik.http.middlewares.up.redirectscheme.scheme=https"];
    expect(importing([...site, plain, ...redirect]).routes).toEqual([secure]);
  });

  const admin = "traefik.http.routers.admin";
  it.each([
    [[`${admin}.rule=PathPrefix(\`/admin\`)`, `${admin}.middlewares=login@file`], "the middleware login@file"],
    [[`${router}.middlewares=login`, "traefik.http.middlewares.login.basicauth.users=ann:x"], "login.basicauth"],
    [[`${admin}.rule=Host(\`a.example.com\`) && ClientIP(\`10.0.0.0/8\`)`], `${admin}.rule`],
    [[`${admin}.rule=Host(\`a.example.com\`) && !PathPrefix(\`/admin\`)`], `${admin}.rule`],
    [[`${router}.entrypoints=vpn`], `${router}.entrypoints`],
    [[`${router}.tls.options=clients@file`], `${router}.tls.options`],
  ])("open nothing that Traefik would guard: %j", (labels, obstacle) => {
    const { routes, told } = importing([...site, ...labels]);
    expect(routes).toBeUndefined();
    expect(told).toMatch(new RegExp(`gets no route, because .*${obstacle}`));
  });

  it("give way to traefik.enable=false, and to routes below x-aether", () => {
    expect(importing([...site, "traefik.enable=false"]).routes).toBeUndefined();
    const own = { expose: [80], "x-aether": { routes: [{ host: "own.test" }] } };
    expect(importing(site, {}, own).routes).toEqual([{ host: "own.test" }]);
  });

  it("need traefik.enable=true, since the project does not say what Traefik exposes", () => {
    const { routes, told } = importing(site.filter((label) => label !== enable));
    expect(routes).toBeUndefined();
    expect(told).toContain("the project does not contain Traefik");
  });

  it("say where a route's path is narrower than PathPrefix", () => {
    expect(importing([enable, `${router}.rule=PathPrefix(\`/api\`)`]).told).toContain("takes /api/… and not /api2");
    expect(importing([enable, `${router}.rule=PathPrefix(\`/api/\`)`]).told).not.toContain("PathPrefix");
  });

  it("give no route to a host whose guarded part belongs to another service", () => {
    const guarded = (rule: string) => ({
      tool: { image: "tool", labels: [enable, `${admin}.rule=${rule}`, `${admin}.middlewares=login@file`] },
    });
    const { routes, told } = importing(site, guarded("Host(`shop.example.com`) && PathPrefix(`/admin`)"));
    expect(routes).toBeUndefined();
    expect(told).toContain(`shop.example.com/ would also take the requests of ${admin} of tool`);
    expect(importing(site, guarded("HostRegexp(`^.+\\.tools\\.example\\.com$`)")).routes).toEqual([secure]);
    const { tool } = guarded("Host(`shop.example.com`) && PathPrefix(`/admin`)");
    const withRoute = (route: object) => ({ tool: { ...tool, expose: [80], "x-aether": { routes: [route] } } });
    expect(importing(site, withRoute({ host: secure.host, path: "/admin", tls: "acme" })).routes).toEqual([secure]);
    expect(importing(site, withRoute({ host: "tool.example.com" })).routes).toBeUndefined();
  });
});

describe("the labels of caddy-docker-proxy", () => {
  it("become routes, with TLS as Caddy has it", () => {
    const labels = [
      "caddy_1=shop.example.com, http://plain.example.com shop.localhost",
      "caddy_1.reverse_proxy={{upstreams 8080}}",
    ];
    expect(importing([...labels, "caddy_1.encode=gzip"]).routes).toEqual([
      secure,
      { host: "plain.example.com", path: "/" },
      { ...secure, host: "shop.localhost", tls: "cluster" },
    ]);
  });

  it("open nothing behind a login", () => {
    const { routes, told } = importing(["caddy=shop.example.com", "caddy.reverse_proxy={{upstreams}}", "caddy.basic_auth.ann=x"]);
    expect(routes).toBeUndefined();
    expect(told).toContain("the login of caddy.basic_auth.ann");
  });
});
