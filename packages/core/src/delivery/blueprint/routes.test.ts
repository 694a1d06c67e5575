import { expect, it } from "vitest";
import { toSpec } from "../../workloads/file/to-spec.ts";
import { parseBlueprint } from "./parse.ts";
import { declaredService } from "./service.ts";
import { writeBlueprint } from "./write.ts";

const parse = (text: string) =>
  parseBlueprint(`name = "shop"\n[[services]]\ncommand = ["shop"]\n${text}`, {
    env: {},
    isFile: () => false,
    readText: () => "",
  });
const errorsOf = (text: string): readonly string[] =>
  [parse(text)].flatMap((parsed) => ("errors" in parsed ? parsed.errors.map((each) => `${each.message}; ${each.expected}`) : []));

it("writes the escapes of a path in upper case, as browsers send them", () => {
  expect(parse('routes = [{ path = "/%c3%bcber/..a" }]')).toMatchObject({
    ok: { services: [{ content: { routes: [{ path: "/%C3%BCber/..a" }] } }] },
  });
});

it("keeps what a route asks of the entrances, and leaves defaults out", () => {
  const routesOf = (keys: string) =>
    [parse(`routes = [{ ${keys} }]`)].flatMap((parsed) => ("ok" in parsed ? parsed.ok.services[0]?.content.routes : []));
  expect(
    routesOf('host = "*.Shop.test", redirect_https = true, redirect_host = "shop.test", strip_prefix = true, protocol = "grpc"'),
  ).toEqual([
    { host: "*.shop.test", path: "/", redirectHttps: true, redirectHost: "shop.test", stripPrefix: true, protocol: "grpc" },
  ]);
  expect(routesOf('redirect_https = false, strip_prefix = false, protocol = "http"')).toEqual([{ host: "*", path: "/" }]);
});

it.each([
  ['path = "/a/../b"', /segment/],
  ['path = "/a/%2e"', /segment/],
  ['path = "/100%"', /%25/],
  ['host = "shop-*.localhost"', /whole first label.*"\*.example.com"/],
  ['to = "ssh"', /no port ssh.*to = "http"/],
  ["to = 22", /name of a port/],
  ['allow = ["10.0.0.0/33"]', /IP addresses or networks/],
  ["allow = []", /1 to 64/],
  ['password_secret = "${secrets:a}"', /secret/],
  ['preflight_origins = ["https://a.test"]', /no password_secret/],
  ['password_secret = "a", preflight_origins = ["https://a.test/"]', /without a path/],
  ['password_secret = "a", preflight_origins = ["https://a.test:443"]', /default port/],
  ['port = 22, password_secret = "a"', /TCP route has only/],
  ['error_page = "./empty.html"', /empty.html is empty/],
  ['redirect_host = "https://shop.test"', /without scheme/],
  ['host = "a.test", protocol = "grpc" }, { host = "b.test"', /each route that protocol/],
  ['host = "shop.localhost:8080", tls = "cluster"', /port.*host = "shop.localhost"/],
  ['host = "Bücher.localhost"', /punycode.*host = "xn--bcher-kva.localhost"/],
])("has one remedy for %s", (keys, remedy) => {
  expect(errorsOf(`routes = [{ ${keys} }]`)).toEqual([expect.stringMatching(remedy)]);
});

it.each(["[[services.route]]", "[services.routes]"])("reports %s alone, and no fault of the health check", (header) => {
  expect(errorsOf(`[services.health]\npath = "/up"\n${header}\nhost = "shop.localhost"`)).toEqual([
    expect.stringMatching(/routes/),
  ]);
});

it("refuses a route that would lead to the first port although only another is of its kind", () => {
  const errorsWith = (routes: string) =>
    errorsOf(`ports = [{ name = "web" }, { name = "mqtt", protocol = "tcp" }]\nroutes = [${routes}]`);
  expect(errorsWith("{}, { port = 1883 }")).toEqual([expect.stringMatching(/first port, web, .*to = "mqtt"/)]);
  expect(errorsWith('{ path = "/a", to = "mqtt" }, { port = 1883, to = "mqtt" }, { port = 8080, to = "web" }')).toEqual([]);
});

it("writes guards and pages back as they were written", () => {
  const parsed = parse(
    `routes = [{ to = "http", allow = ["::1"], password_secret = "staff", preflight_origins = ["http://a:81"], error_html = "<p>$\${env:A}" }]`,
  );
  const services = "ok" in parsed ? parsed.ok.services.map((one) => declaredService(one, toSpec(one.workload.file, {}))) : [];
  expect(writeBlueprint({ services }, { nameOf: () => "" })).toMatchObject({
    services: [
      {
        routes: [
          {
            to: "http",
            allow: ["::1"],
            password_secret: "staff",
            preflight_origins: ["http://a:81"],
            error_html: "<p>$${env:A}",
          },
        ],
      },
    ],
  });
});
