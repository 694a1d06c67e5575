import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { parse } from "smol-toml";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { readAsCommit, thisComputer } from "./computer.ts";
import { convertProject } from "@aether/node/internal/delivery/compose/convert/blueprint";
import { readProxies } from "@aether/node/internal/delivery/compose/convert/labels/proxies";
import { importProject, readInput } from "./load.ts";
import { toBlueprint } from "@aether/node/internal/delivery/compose/to-blueprint";
import { readProject } from "@aether/node/internal/delivery/compose/read/project";
import { projectWith } from "./testing/folder.ts";

type Files = Parameters<typeof projectWith>[0];

function importFolder(folder: string, file = "") {
  const call = { args: { file: join(folder, file) }, texts: () => [] } as unknown as Invocation;
  const imported = importProject(call, { HOME: "/home/ann" });
  const { services, jobs = [] } = imported.blueprint;
  const templates = Object.fromEntries(
    [...services, ...jobs].map(({ name, workload }) => [name, toSpec(workload.file, {}).template]),
  );
  return { ...imported, templates, told: imported.notes.map(({ line, message }) => `${line}: ${message}`) };
}
const importing = (services: string, files: Files = {}) =>
  importFolder(projectWith({ "compose.yaml": `services:\n${services}`, ...files }));
/** The keys begin on line 4. */
const web = (keys: string): string => `  web:\n    image: web\n${keys.replaceAll(/^/gm, "    ")}\n`;

it.each([65, 97, 3_000])("a project of %i services is refused with the limit", (count) => {
  const services = Array.from({ length: count }, (_, at) => `  web${at}:\n    image: web\n    expose: [80]\n`);
  expect(() => importing(services.join(""))).toThrow(
    count > 96 ? `has ${count} services, and an application has at most 64` : "64",
  );
});

describe("a service", () => {
  it.each([
    ["redis:7", "docker.io/library/redis:7"],
    ["team/web", "docker.io/team/web"],
    ["localhost:5000/web", "localhost:5000/web"],
  ])("finds the image %s at %s", (image, text) => {
    expect(importing(`  web: { image: "${image}" }`).blueprint.services[0]?.workload.sources).toEqual([
      { key: "image", from: "registry", text },
    ]);
  });

  it("keeps the image's entrypoint unless it has its own", () => {
    expect(importing(web("command: --port 80")).templates["web"]).toMatchObject({
      command: [],
      container: { args: ["--port", "80"] },
    });
    expect(importing(web("entrypoint: [run]\ncommand: [now]")).templates["web"]?.command).toEqual(["run", "now"]);
    expect(importing(web("entrypoint: []\ncommand: [now]")).templates["web"]?.command).toEqual(["now"]);
  });

  it("has the limits of its file", () => {
    const { templates } = importing(
      web("mem_limit: 512m\ndeploy: { resources: { limits: { cpus: '1.5' } } }\nrestart: on-failure:3"),
    );
    expect(templates["web"]).toMatchObject({ resources: { cpuMillis: 1_500, memoryBytes: 2 ** 29 }, restart: { attempts: 3 } });
  });

  it("is not restarted by a check, as in Compose", () => {
    const { templates } = importing(
      `${web("expose: [80]\nhealthcheck: { test: wget localhost, retries: 5 }")}  db: { image: redis }`,
    );
    expect([templates["web"]?.health, templates["db"]?.health]).toEqual([undefined, undefined]);
    expect(templates["web"]?.readiness).toMatchObject({ command: ["/bin/sh", "-c", "wget localhost"], failures: 5 });
    expect(templates["db"]?.readiness).toMatchObject({ type: "tcp" });
  });

  it("has its privileges", () => {
    const keys = `cap_add: [cap_net_admin]\ncap_drop: [all]\nread_only: true\nsysctls: [net.a.b=1]\ndevices: ["/dev/a:/dev/b:r"]
tmpfs: ["/run:size=1m"]\nshm_size: 64m`;
    expect(importing(web(keys)).templates["web"]?.container).toEqual({
      capabilities: ["NET_ADMIN"],
      dropCapabilities: ["ALL"],
      readOnlyRoot: true,
      requireVolumes: true,
      peerGroup: "shop",
      networks: ["default"],
      sysctls: { "net.a.b": "1" },
      devices: [{ source: "/dev/a", path: "/dev/b", readOnly: true }],
      tmpfs: [
        { path: "/run", sizeBytes: 2 ** 20 },
        { path: "/dev/shm", sizeBytes: 2 ** 26 },
      ],
    });
  });

  it("gets its text as it is, and nothing of the importer's shell", () => {
    const text = "$${env:HOME} $$$${a} $${ports:x} $${PATH}";
    const { container, environment } =
      importing(web(`command: ["${text}"]\nenvironment: { A: "${text}", B: "$\${secrets:b}" }`)).templates["web"] ?? {};
    expect(container?.args).toEqual(["${env:HOME} $${a} ${ports:x} ${PATH}"]);
    // As the spec has it, where the node takes one $ from each $${.
    expect(environment).toEqual({ A: "$${env:HOME} $$${a} $${ports:x} $${PATH}", B: "${secrets:b}" });
  });

  it("keeps the passwords of env files, secrets and keys out of the blueprint", () => {
    const keys = "env_file: web.env\nsecrets: [token]\nvolumes: [./tls.pem:/tls.pem:ro]";
    const files = {
      ".env": "HOST=h",
      "web.env": "PASSWORD=hush\nURL=$HOST",
      token: "hush",
      "tls.pem": "-----BEGIN PRIVATE KEY-----\nhush",
    };
    const { text, templates, secrets, told } = importing(`${web(keys)}secrets: { token: { file: token } }`, files);
    expect(text + told.join()).not.toContain("hush");
    expect(templates["web"]).toMatchObject({
      environment: { PASSWORD: "${secrets:shop/web.PASSWORD}", URL: "${secrets:shop/web.URL}" },
      files: [
        { path: "/run/secrets/token", content: "${secrets:shop/token}", mode: 0o444 },
        { path: "/tls.pem", content: expect.stringMatching(/^\$\{secrets:shop\/tls.pem-\w{8}\}$/) },
      ],
    });
    expect(secrets.map(({ name }) => name)).toEqual([
      "shop/token",
      expect.stringContaining("shop/tls.pem-"),
      "shop/web.PASSWORD",
      "shop/web.URL",
    ]);
  });

  it("makes a secret of the password in a URL, and of no setting that only has such a name", () => {
    const settings = { ALLOW_EMPTY_PASSWORD: "yes", PASSWORD_MIN_LENGTH: "12", TLS_KEY: "/etc/tls.key", PWD: "/app" };
    const { templates, values } = importing(
      web(`environment: ${JSON.stringify({ ...settings, DB: "pg://shop:hu:sh@db/shop" })}`),
    );
    expect(templates["web"]?.environment).toEqual({ ...settings, DB: "pg://shop:${secrets:shop/web.DB.password}@db/shop" });
    expect([...values]).toEqual([["shop/web.DB.password", "hu:sh"]]);
  });

  it("pulls an image that it could also build from a URL, and takes an empty platform for none", () => {
    const { services } = importing(
      "  web: { build: 'https://git.test/web.git', image: web }\n  own: { build: ., platform: '' }",
    ).blueprint;
    expect(services.map(({ workload }) => workload.sources[0]?.from)).toEqual(["registry", "build"]);
  });

  it("in a commit pulls the image that it would build, if that names its registry", async () => {
    async function convertCommit(image: string) {
      const folder = projectWith({ "compose.yaml": `services: { web: { build: ., image: "${image}" } }`, Dockerfile: "" });
      const files = [join(folder, "compose.yaml")];
      return toBlueprint(readInput({ files, envFiles: [], profiles: [] }, await readAsCommit(folder), {})).text;
    }
    expect(await convertCommit("ghcr.io/team/web:7")).toContain('image = "ghcr.io/team/web:7"');
    await expect(convertCommit("team/web:7")).rejects.toThrow("a git source refuses services.web.build");
  });

  it("builds the image that another builds, and pulls none of that name", () => {
    const { services } = importing("  web: { build: ., image: acme/shop }\n  worker: { image: 'acme/shop:latest' }").blueprint;
    expect(services.map(({ workload }) => workload.sources[0]?.from)).toEqual(["build", "build"]);
  });

  it.each([
    ["image: 'postgres:16'", ["/var/lib/postgresql/data"]],
    ["image: 'postgres:16', volumes: [/var/lib/postgresql]", ["/var/lib/postgresql", "/var/lib/postgresql/data"]],
    ["image: postgres, volumes: [/var/lib/postgresql]", ["/var/lib/postgresql"]],
    ["image: postgres, environment: [PGDATA=/var/lib/postgresql/x], volumes: [./init:/init]", ["/init", "/var/lib/postgresql"]],
    ["image: redis, volumes: [./compose.yaml:/data/redis.conf]", ["", "/data"]],
    ["image: mysql, tmpfs: /var/lib/mysql", []],
    ["image: postgres, command: pg_dump", []],
  ])("keeps the data of a database: %s", (keys, paths) => {
    expect(importing(`  db: { ${keys} }`).templates["db"]?.volumes.map(({ path }) => path)).toEqual(paths);
  });

  it("takes keys of a blueprint below x-aether", () => {
    const keys = "volumes: [data:/data]\nexpose: [80]\nx-aether: { memory: 3GiB, routes: [{ host: shop.test }] }";
    const { templates, blueprint, told } = importing(
      `${web(keys)}volumes: { data: { x-aether: { size: 9GiB } } }\nx-aether: { tenant: a }`,
    );
    expect(templates["web"]).toMatchObject({ resources: { memoryBytes: 3 * 2 ** 30 }, volumes: [{ sizeBytes: 9 * 2 ** 30 }] });
    expect(blueprint).toMatchObject({ tenant: "a", services: [{ content: { routes: [{ host: "shop.test" }] } }] });
    expect(told.join()).not.toMatch(/memory|reserves/);
  });
});

describe("services", () => {
  it("reach each other by name, at the ports that they name, and wait only for what they depend on", () => {
    const { templates } = importing(
      `${web("depends_on: [db]\nenvironment: [API=http://api:9000/v1, DB=postgres://db:1234@db/shop]\nports: [8080:80]")}
  db: { image: "postgres:16" }
  api: { image: api }
  built: { build: . }
  apart: { image: redis, networks: [other] }`,
      { Dockerfile: "FROM base\nEXPOSE 3000\n" },
    );
    expect(templates["web"]).toMatchObject({ uses: ["db", "api"], waitFor: ["db"], ports: [{ host: 8_080, to: 80 }] });
    expect([templates["api"]?.uses, templates["db"]?.uses]).toEqual([undefined, undefined]);
    expect(Object.values(templates).map(({ container }) => container?.peerGroup)).toEqual(Array(5).fill("shop"));
    expect(["db", "api", "built"].map((name) => templates[name]?.ports.map(({ to }) => to))).toEqual([[5_432], [9_000], [3_000]]);
  });

  it("keep the names that Compose gives them, whatever the cluster calls them", () => {
    const { templates } = importing(`${web("environment: [SEARCH=es:9200]\nlinks: ['my_db:sql']")}
  my_db: { image: mysql }
  search: { image: search, container_name: es, x-aether: { name: shop-search } }`);
    expect(templates["web"]?.uses).toEqual(["my-db", "shop-search"]);
    expect(templates["web"]?.hostAliases).toEqual({ sql: "my-db", es: "shop-search" });
    expect(["my-db", "shop-search"].map((name) => templates[name]?.container?.peerNames)).toEqual([["my_db"], ["search", "es"]]);
  });

  it("stay as they are when another joins them, or gets a further name", () => {
    const before = importing(`${web("expose: [80]\ndepends_on: [db]")}  db: { image: postgres }`).templates;
    const after = importing(`${web("expose: [80]\ndepends_on: [db]")}  db: { image: postgres }
  cache: { image: redis, container_name: memo, links: ["db:sql"] }`).templates;
    expect([after["web"], after["db"]]).toEqual([before["web"], before["db"]]);
    expect(after["cache"]?.container).toEqual({ peerGroup: "shop", peerNames: ["memo"], networks: ["default"] });
  });

  it("get port 80 from the entrances, and keep private what Compose does not publish or binds to loopback", () => {
    const { templates, blueprint } = importing(
      web('ports: ["127.0.0.1:9229:9229", "80:8000", "53:53/udp", "3000"]\nexpose: [9000]'),
    );
    expect(blueprint.services[0]?.content.routes).toMatchObject([{ host: "*", path: "/" }]);
    expect(templates["web"]?.ports).toEqual([
      { name: "http-8000", protocol: "http", to: 8_000, private: true },
      { name: "tcp-9229", protocol: "tcp", to: 9_229, private: true },
      { name: "udp-53", protocol: "udp", to: 53, host: 53 },
      { name: "tcp-3000", protocol: "tcp", to: 3_000, private: false },
      { name: "tcp-9000", protocol: "tcp", to: 9_000, private: true },
    ]);
  });

  it("that others wait for to end are jobs, which do not wait for those in turn", () => {
    const ended = "{ condition: service_completed_successfully }";
    const { templates, blueprint } = importing(`${web(`expose: [80]\ndepends_on: { seed: ${ended} }`)}
  seed: { image: web, depends_on: { migrate: ${ended} } }
  migrate: { image: web, depends_on: [db], restart: "no" }
  db: { image: mysql }`);
    expect(blueprint.jobs?.map(({ name, before }) => `${name} ${before?.join()}`)).toEqual(["migrate web", "seed web"]);
    expect(["web", "migrate", "db"].map((name) => templates[name]?.uses)).toEqual([undefined, ["db"], undefined]);
  });
});

describe("a bind", () => {
  it("is uploaded, unless it is writable or of the node", () => {
    const binds = [
      "./html:/www:ro",
      "./run.sh:/run.sh:ro",
      "./pg:/var/lib/postgresql",
      "./new:/new/data",
      "/srv/media:/media:ro",
    ];
    const folder = projectWith({
      "compose.yaml": `services:\n${web(`volumes: ${JSON.stringify(binds)}`)}`,
      "html/index.html": "",
      "run.sh": "echo ${env:HOME}",
      "pg/PG_VERSION": "16",
    });
    chmodSync(join(folder, "run.sh"), 0o755);
    const { templates, told } = importFolder(folder);
    expect(templates["web"]).toMatchObject({
      container: {
        assets: [
          { file: { name: "./html" }, path: "/www" },
          { file: { name: "./run.sh" }, mode: 0o755 },
        ],
      },
      volumes: [{ name: "var-lib-postgresql" }, { name: "new-data" }],
      mounts: [{ source: "/srv/media", readOnly: true }],
    });
    expect(told).toEqual(
      expect.arrayContaining([
        "4: ./html is uploaded, and read-only at /www; the cluster's viewers can read it",
        "4: ./run.sh is uploaded, and read-only at /run.sh; the cluster's viewers can read it",
        expect.stringContaining("4: ./pg becomes the volume var-lib-postgresql, which gets NONE of its files"),
      ]),
    );
  });

  it("of a folder with a private key is shown file by file or refused, since viewers can read artifacts", () => {
    const files = { "tls/live/site.key": "-----BEGIN EC PRIVATE KEY-----\n", "tls/site.crt": "public" };
    expect(importing(web("volumes: [./tls:/tls:ro]"), files).templates["web"]).toMatchObject({
      container: { assets: [{ path: "/tls/site.crt" }] },
      files: [{ path: "/tls/live/site.key" }],
    });
    const many = { ...files, ...Object.fromEntries(Array.from({ length: 7 }, (_, at) => [`tls/${at}`, "1"])) };
    expect(() => importing(web("volumes: [./tls:/tls:ro]"), many)).toThrow(":4: the private key ./tls/live/site.key would be");
  });

  it("of a folder with an env file is refused, also where the project does not read that file", () => {
    const files = { "conf/prod.env": "A=1" };
    expect(() => importing(web("volumes: [./conf:/conf:ro]"), files)).toThrow(":4: the values of ./conf/prod.env would be");
  });

  it("of credentials is a secret, or refused", () => {
    const files = { "gcp.json": '{"private_key": "-----BEGIN PRIVATE KEY-----"}', "a/prod.env": "A=1", settings: "A=1" };
    const { templates, secrets } = importing(
      web("volumes: [./gcp.json:/k:ro, ./a/prod.env:/e:ro, ./settings:/app/.env:ro]"),
      files,
    );
    expect([templates["web"]?.container?.assets, secrets.length]).toEqual([undefined, 3]);
    expect(() => importing(web("volumes: [./a:/a:ro]\nenv_file: a/prod.env"), files)).toThrow(
      "the values of ./a/prod.env would be",
    );

    const home = projectWith({
      ".aws/credentials": "hush",
      "app/compose.yaml": `services:\n${web("volumes: [~/.aws:/aws:ro]")}`,
    });
    const computer = { ...thisComputer({}), home };
    const project = readProject({ files: [join(home, "app/compose.yaml")], envFiles: [], profiles: [] }, computer);
    expect(
      convertProject(readProxies(project, computer), computer, home, { asWritten: "app", name: "app" }).notes,
    ).toContainEqual(expect.objectContaining({ kind: "refused", line: 4 }));
  });

  it("for live editing is left out", () => {
    const { templates, told } = importing("  web: { build: ., volumes: [.:/app, /app/node_modules] }");
    expect([templates["web"]?.container?.assets, templates["web"]?.volumes]).toEqual([undefined, []]);
    expect(told).toContain("2: the bind at /app is left out: it is for live editing");
  });

  it("or volume that another service writes is read there", () => {
    const { templates } = importing(
      `${web("volumes: [media:/www:ro]")}  app: { image: app, volumes: [media:/out] }\nvolumes: { media: }`,
    );
    expect(templates["web"]?.volumes).toMatchObject([{ name: "media", path: "/www", from: "app.0", readOnly: true }]);
  });
});

describe("what cannot be carried over", () => {
  it.each([
    ["logging: { driver: syslog }", "services.web.logging is left out"],
    ["volumes: ['/srv:/srv:z']", "services.web.volumes.selinux is left out"],
    ["networks: { a: { ipv4_address: 10.0.0.2 } }", "services.web.networks.a.ipv4_address is left out"],
    ["command: migrate && serve", "services.web.command ends at its &, as in Compose, which runs no shell"],
    ["user: a$WHO", "services.web.user uses a variable that is not set"],
  ])("is named with its line: %s", (keys, message) => {
    expect(importing(web(keys)).told).toContain(`4: ${message}`);
  });

  it.each([
    [web("pid: host"), /:4: services.web.pid cannot be carried over\n.*process/],
    [web("uses: [shop/db]"), /:4: services.web.uses is not known\n.*below x-aether/],
    [web("enviroment: {}"), /:4: services.web.enviroment is not known\n.*did you mean environment/],
    [web("volumes: [./lost.conf:/a.conf]"), /:4: there is no file .\/lost.conf/],
    [web("env_file: lost.env"), /:4: cannot read .*lost.env: no such file.*\n.*aether secret env PROJECT --service/],
    [web("network_mode: container:vpn"), /:4: services.web.network_mode cannot/],
    [web("depends_on: [db]"), /:4: web depends on db, which is not there/],
    [web("depends_on: [web]"), /:2: web depends on itself/],
    [web("user: ${WHO:?name the user}"), /:4: services.web.user needs the variable WHO\n +name the user/],
    [web("ports: [http]"), /:4: an entry of services.web.ports is no port/],
    [web("extends: { file: compose.yaml, service: web }"), /circle/],
    [web("image: again"), /:4: services.web.image is given twice/],
    [web("x-a: &a [*a]"), /more than 100000 values or 32 levels/],
    [web("sysctls: [vm.swappiness=1]"), /:4: services.web.sysctls: a container cannot have its own vm.swappiness/],
    [web("volumes: [/a]\nscale: 2"), /:4: each instance of web would have its own copy/],
    [`${web("volumes: [a:/a]")}volumes: { a: { driver: rexray } }`, /:5: volumes.a.driver cannot be carried over/],
    [
      `${web("volumes: [.:/src:ro]\nsecrets: [a]")}secrets: { a: { file: compose.yaml } }`,
      /:4: the values of .\/compose.yaml would be uploaded/,
    ],
  ])("is refused: %j", (services, message) => {
    expect(() => importing(services)).toThrow(message);
  });
});

describe("the files of a project", () => {
  const files = { "compose.yaml": `services:\n${web("user: $WHO")}`, ".env": "WHO=ann\n" };

  const asBob = "services: { web: { user: bob } }";
  const userOf = (more: Readonly<Record<string, string>>, file?: string) =>
    importFolder(projectWith({ ...files, ...more }), file).templates["web"]?.user;

  it.for(["compose.override.yaml", "compose.override.yml", "docker-compose.override.yml", "docker-compose.override.yaml"])(
    "include %s, whether the folder or compose.yaml is named",
    (name) => expect([userOf({ [name]: asBob }), userOf({ [name]: asBob }, "compose.yaml")]).toEqual(["bob", "bob"]),
  );

  it("are those of COMPOSE_FILE, which can also leave the override file out", () => {
    const listing = (list: string) => ({ ".env": `WHO=ann\nCOMPOSE_FILE=${list}`, "prod.yaml": asBob });
    expect(userOf(listing("compose.yaml:prod.yaml"), "compose.yaml")).toBe("bob");
    expect(userOf({ ...listing("compose.yaml"), "compose.override.yaml": asBob }, "compose.yaml")).toBe("ann");
  });

  it("are only the named one if Compose would not begin with it", () => {
    const others = { "prod.yaml": files["compose.yaml"], "prod.override.yaml": asBob, "compose.override.yaml": asBob };
    expect(userOf(others, "prod.yaml")).toBe("ann");
  });

  it("may come from Windows", () => {
    const saved = Object.entries(files).map(([name, text]) => [
      name,
      Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`, "utf16le"),
    ]);
    expect(importFolder(projectWith(Object.fromEntries(saved))).text).toBe(importFolder(projectWith(files)).text);
  });
});

it("docs/start/coming-from-compose.md shows the blueprint that its Compose file gives", () => {
  const page = readFileSync(new URL("../../../../../docs/start/coming-from-compose.md", import.meta.url), "utf8");
  const block = (language: string): string => new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, "s").exec(page)?.[1] ?? "";
  const folder = projectWith({ "compose.yaml": block("yaml"), "web/Dockerfile": "", "password.txt": "hush" });
  expect(parse(importFolder(folder).text)).toEqual(parse(block("toml")));
});
