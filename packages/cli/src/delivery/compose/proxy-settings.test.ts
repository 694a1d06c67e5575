/** Labels are read together with the settings of the project's proxy. traefik.process.test.ts compares with the real Traefik. */
import { parse } from "smol-toml";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

type Files = Readonly<Record<string, string>>;

function importing(proxy: object, labels: readonly string[], files: Files = {}, top: object = {}) {
  const services = { web: { image: "web", labels, depends_on: ["proxy"] }, proxy };
  const folder = projectWith({ "compose.yaml": JSON.stringify({ services, ...top }), ...files });
  const { text, notes } = importProject({ args: { file: folder }, texts: () => [] } as unknown as Invocation, {});
  const converted = parse(text)["services"] as { name: string; routes?: object[] }[];
  const told = notes.map(({ message, remedy }) => `${message}; ${remedy}`).join("\n");
  return { routes: converted[0]?.routes, names: converted.map(({ name }) => name), told };
}

const socket = "/var/run/docker.sock:/var/run/docker.sock:ro";
const plain = { host: "shop.example.com", path: "/" };
const secure = { ...plain, tls: "acme" };

describe("with the project's Traefik", () => {
  const router = "traefik.http.routers.web";
  const site = [`${router}.rule=Host(\`shop.example.com\`)`];
  const login = "traefik.http.middlewares.login.basicauth.users=ann:hush";
  const flags = [
    "--providers.docker",
    "--entrypoints.web.address=:80",
    "--entrypoints.web.http.redirections.entrypoint.to=websecure",
    "--entryPoints.websecure.address",
    ":443",
    "--entrypoints.websecure.http.tls.certresolver=le",
    "--certificatesresolvers.le.acme.tlschallenge=true",
  ];
  const traefik = (more: readonly string[] = [], keys: object = {}) => ({
    image: "traefik:v3.7",
    command: [...flags, ...more],
    ports: ["80:80", "443:443"],
    volumes: [socket],
    ...keys,
  });
  const binding = (...binds: string[]) => ({ volumes: [socket, ...binds] });
  const yaml = (http: string) => `providers:\n  docker:\nentryPoints:\n  websecure:\n    address: ":443"\n    http: ${http}\n`;
  const guardedYaml = yaml("{ tls: {}, middlewares: [login@docker] }");
  const guardedToml =
    '[providers.docker]\n[entryPoints.websecure]\naddress = ":443"\nhttp = { tls = {}, middlewares = ["login@docker"] }';
  const guardedVariables = [
    "TRAEFIK_PROVIDERS_DOCKER=true",
    "TRAEFIK_ENTRYPOINTS_WEB_ADDRESS=:80",
    "TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES=login@docker",
  ];

  it("a router inherits TLS and the redirect of its entry points, and the entrances take Traefik's place", () => {
    const { routes, names, told } = importing(traefik(), site);
    expect([names, routes]).toEqual([["web"], [secure]]);
    expect(told).toContain("proxy is left out");
    expect(told).not.toMatch(/no route|does not contain|profile/);
  });

  it.each<[string, object, Files?, object?]>([
    ["its command", traefik(["--entrypoints.websecure.http.middlewares=login@docker"])],
    ["its variables", traefik([], { command: null, environment: guardedVariables })],
    ["an env file", traefik([], { command: null, env_file: "proxy.env" }), { "proxy.env": guardedVariables.join("\n") }],
    ["a bound file", traefik([], binding("./t.yml:/etc/traefik/traefik.yml")), { "t.yml": guardedYaml }],
    ["a bound folder", traefik([], binding("./conf:/etc/traefik")), { "conf/traefik.toml": guardedToml }],
    ["the file that a flag names", traefik(["--configFile=/my.yml"], binding("./t.yml:/my.yml")), { "t.yml": guardedYaml }],
    [
      "a config",
      traefik([], { configs: [{ source: "own", target: "/traefik.yaml" }] }),
      {},
      { configs: { own: { content: guardedYaml } } },
    ],
  ])("a login of an entry point in %s gives no route", (_, proxy, files, top) => {
    const { routes, told } = importing(proxy, [...site, login], files, top);
    expect(routes).toBeUndefined();
    expect(told).toMatch(/gets no route, because the login of .*login\.basicauth.* write its routes yourself.*password_secret/);
    expect(told).not.toContain("hush");
  });

  it("a service that shares Traefik's env file is not taken for a proxy", () => {
    const services = { web: { image: "web", labels: site, env_file: "all.env" }, proxy: traefik([], { env_file: "all.env" }) };
    expect(importing({}, [], { "all.env": "TRAEFIK_PROVIDERS_DOCKER=true" }, { services }).routes).toEqual([secure]);
  });

  it("a file takes the place of all flags, and flags take that of all variables", () => {
    const withFile = traefik(["--providers.docker.exposedbydefault=false"], binding("./t.yml:/traefik.yml"));
    expect(importing(withFile, site, { "t.yml": yaml("{ tls: {} }") }).routes).toEqual([secure]);
    expect(importing(traefik([], { environment: guardedVariables }), site).routes).toEqual([secure]);
  });

  it.each([
    [[], undefined],
    [["traefik.enable=0"], undefined],
    [["traefik.enable=F"], undefined],
    [["traefik.enable=1"], [secure]],
    [["traefik.Enable=True"], [secure]],
  ])("and exposedByDefault=false, %j decides without a warning", (labels, expected) => {
    const { routes, told } = importing(traefik(["--providers.docker.exposedByDefault=false"]), [...site, ...labels]);
    expect(routes).toEqual(expected);
    expect(told).not.toMatch(/no route|loses|web\.labels/);
  });

  it("a service must meet the constraints", () => {
    const proxy = traefik(["--providers.docker.constraints=Label(`com.docker.compose.project`,`shop`) && !Label(`zone`,`lan`)"]);
    expect(importing(proxy, site).routes).toEqual([secure]);
    expect(importing(proxy, [...site, "zone=lan"]).told).toContain("it does not meet Traefik's constraints");
  });

  it.each<[object, string, Files?]>([
    [traefik([], { ports: ["127.0.0.1:443:443"] }), "on no entry point that proxy publishes"],
    [traefik([], { ports: [] }), "on no entry point that proxy publishes"],
    [traefik(["--entrypoints.websecure.address=10.0.0.1:443"], { ports: ["443:443"] }), "on no entry point"],
    [traefik(["--entrypoints.lan.address=:81", "--entrypoints.lan.asDefault"], { ports: ["81:81", "443:443"] }), "on no entry"],
    [traefik(["--entrypoints.websecure.http.newGuard=on"]), "entrypoints.websecure.http.newGuard"],
    [traefik(["--providers.redis.endpoints=redis:6379"]), "providers.redis.endpoints"],
    [traefik([], { command: ["--entrypoints.web.address=:80"] }), "proxy does not read its labels"],
    [traefik([], { image: "example.org/own/traefik" }), "the image of proxy may hold settings"],
    [traefik(["--providers.file.directory=$${secrets:shop/FOLDER}"]), "providers.file.directory of proxy uses a secret"],
    [traefik([], { entrypoint: "/start.sh" }), "services.proxy.entrypoint"],
    [traefik([], binding("/srv/nowhere/traefik.yml:/traefik.yml")), "/traefik.yml of proxy may hold settings"],
    [traefik([], binding("./t.yml:/traefik.yml")), "/traefik.yml of proxy is no valid YAML", { "t.yml": "a: [" }],
    [traefik(["--providers.file.filename=/more.yml"]), "proxy reads /more.yml, which the project does not have"],
  ])("a host that is hidden, or may be, gets no route: %j", (proxy, why, files) => {
    const { routes, told } = importing(proxy, site, files);
    expect(routes).toBeUndefined();
    expect(told).toContain(why);
  });

  describe("and its file provider", () => {
    const proxy = traefik(["--providers.file.directory=/dynamic"], binding("./dynamic:/dynamic"));
    const importWith = (text: string, labels: readonly string[] = []) =>
      importing(proxy, [...site, ...labels], { "dynamic/more/a.yml": text });

    it("a chain of known middlewares is carried over", () => {
      const text = `http: { middlewares: {
        safe: { chain: { middlewares: [hsts, office] } },
        hsts: { headers: { stsSeconds: 300 } },
        office: { ipAllowList: { sourceRange: [192.0.2.0/24] } } } }`;
      expect(importWith(text, [`${router}.middlewares=safe@file`]).routes).toEqual([{ ...secure, allow: ["192.0.2.0/24"] }]);
    });

    it.each([
      ["tls: { options: { default: { clientAuth: { clientAuthType: RequireAnyClientCert } } } }", "clientAuth"],
      ['http: { routers: { admin: { rule: "Host(`shop.example.com`) && Path(`/admin`)" } } }', "http.routers.admin in Traefik's"],
      ['http: {{ env "MORE" }}', "is a template"],
    ])("%s gives no route", (text, why) => {
      expect(importWith(text)).toMatchObject({ routes: undefined, told: expect.stringContaining(why) });
    });
  });
});

describe("with the project's caddy-docker-proxy", () => {
  const site = ["caddy=shop.example.com", "caddy.reverse_proxy={{upstreams 80}}"];
  const caddy = (keys: object = {}) => ({
    image: "lucaslorentz/caddy-docker-proxy:ci-alpine",
    ports: ["80:80", "443:443"],
    environment: ["CADDY_INGRESS_NETWORKS=caddy"],
    labels: ["caddy.email=ann@example.com"],
    volumes: [socket],
    ...keys,
  });
  const withFile = caddy({ environment: ["CADDY_DOCKER_CADDYFILE_PATH=/Caddyfile"], volumes: ["./Caddyfile:/Caddyfile"] });

  it("an ordinary site becomes a route", () => {
    expect(importing(caddy(), site)).toMatchObject({ routes: [secure], names: ["web"] });
    const Caddyfile = "# Options\n{\n  email ann@example.com\n  servers {\n    protocols h1 h2\n  }\n}\n";
    expect(importing(withFile, site, { Caddyfile }).routes).toEqual([secure]);
  });

  it.each<[object, string, Files?]>([
    [withFile, "line 1 of /Caddyfile", { Caddyfile: "shop.example.com {\n  basic_auth {\n    ann hush\n  }\n}\n" }],
    [caddy({ labels: ["caddy=shop.example.com", "caddy.basic_auth.ann=hush"] }), "the requests of caddy of proxy"],
    [caddy({ labels: ["caddy.default_bind=10.0.0.1"] }), "caddy.default_bind"],
    [caddy({ ports: ["80:80", "127.0.0.1:443:443"] }), "does not publish port 443"],
    [caddy({ command: "docker-proxy --label-prefix inner" }), "the setting label-prefix"],
  ])("a host that is guarded, or may be, gets no route: %j", (proxy, why, files) => {
    expect(importing(proxy, site, files)).toMatchObject({ routes: undefined, told: expect.stringContaining(why) });
  });
});
