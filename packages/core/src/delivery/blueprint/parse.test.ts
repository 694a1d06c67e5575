import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as Schema from "effect/Schema";
import { describe, expect, it } from "vitest";
import { DeclaredService } from "../release/release.ts";
import { stepsFault } from "../release/rollout.ts";
import type { Keys } from "../../workloads/file/schema.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";
import { parseBlueprint, type Blueprint, type Choices } from "./parse.ts";
import { generatedMark, renderKeys } from "./reference.ts";
import { deploymentKeys, routeKeys, serviceKeys, stepKeys } from "./schema.ts";
import { declaredService } from "./service.ts";

const root = join(import.meta.dirname, "../../../../..");
const around = { env: { TAG: "7" }, isFile: (path: string) => path.startsWith("./"), readText: () => "" };
const small = 'name = "shop"\n[[services]]\ncommand = ["shop"]\n';

function read(text: string, choices?: Choices): Blueprint {
  const parsed = parseBlueprint(text, around, choices);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return parsed.ok;
}
function errorsOf(text: string, choices?: Choices): readonly string[] {
  const parsed = parseBlueprint(text, around, choices);
  return "errors" in parsed ? parsed.errors.map(({ line, message, expected }) => `${line}: ${message}; ${expected}`) : [];
}
const stepsOf = (text: string, strategy: Choices["strategy"]) =>
  read(text, { strategy }).services[0]?.settings.rollout.steps.map(({ size, split, observeMs }) => [
    size / 100,
    split / 100,
    observeMs,
  ]);

const original = `id = "org.example:my-app:1.0.0"
[[slices]]
artifact = "org.example:my-service:1.0.0"
instances = 3
minAvailable = 2
[deployment]
strategy = "canary"
max_error_rate = 0.02
max_latency_ms = 500
drain_timeout_ms = 300000
schema_required = true
[[deployment.canary.stages]]
traffic_percent = 1
observation_minutes = 5
[[deployment.canary.stages]]
traffic_percent = 100
observation_minutes = 0
[security]
override_policy = "strengthen_only"
`;

describe("a blueprint", () => {
  it("gives a service with a route a port and a check", () => {
    const [service] = read(`${small}[[services.routes]]\nhost = "Shop.Example.COM."\npath = "/api/*"`).services;
    expect(service).toMatchObject({ name: "shop", content: { routes: [{ host: "shop.example.com", path: "/api" }] } });
    expect(toSpec(service!.workload.file, {}).template).toMatchObject({ ports: [{ protocol: "http" }], health: { type: "tcp" } });
  });

  it("gives a slice a port without a check, and says that nothing leads to it", () => {
    const { services, warnings } = read(original);
    const { ports, health } = toSpec(services[0]!.workload.file, {}).template;
    expect([ports.map(({ name }) => name), health]).toEqual([["http"], undefined]);
    expect(warnings.at(-1)).toContain("[[slices.routes]]");
    expect(toSpec(read(small).services[0]!.workload.file, {}).template.ports).toEqual([]);
  });

  it("turns each strategy into steps", () => {
    const last = [100, 100, 0];
    expect(stepsOf(small, "immediate")).toEqual([last]);
    expect(stepsOf(small, "canary")).toEqual([[5, 5, 300_000], [25, 25, 600_000], [50, 50, 600_000], last]);
    expect(stepsOf(`${small}deployment.batch = 40`, "rolling")).toEqual([[40, 40, 30_000], [80, 80, 30_000], last]);
    expect(stepsOf(small, "blue-green")).toEqual([[100, 0, 0], last]);
    expect(stepsOf(small, "ab")).toEqual([[50, 50, null], last]);
    expect(stepsOf(`${small}deployment.header = "x-beta=1"`, "ab")).toEqual([[25, 0, null], last]);
  });

  it("lays a stage over the rest, and keeps secrets as references", () => {
    const text = `${small}name = "web"\nenvironment = { A = "web" }\n[environment]\nA = "all"\nB = "all"\nKEY = "\${secrets:shop/key}"
[stages.production]\nenvironment.B = "\${env:TAG}"\n[stages.production.services.web]\ninstances = 5`;
    const environment = { A: "web", B: "all", KEY: "${secrets:shop/key}" };
    expect(read(text).services).toMatchObject([{ settings: { instances: 1 }, workload: { file: { environment } } }]);
    expect(read(text, { stage: "production" }).services).toMatchObject([
      { settings: { instances: 5 }, workload: { file: { environment: { ...environment, B: "7" } } } },
    ]);
    expect(errorsOf(text, { stage: "prod" })).toEqual(["10: the blueprint has no stage prod; it has production"]);
    expect(errorsOf(text.replace("= 5", "= -5"), { stage: "production" })).toEqual([
      expect.stringMatching(/^13: instances must be/),
    ]);
  });

  it("may have the original's form", () => {
    expect(read(original.replaceAll("\n", "\r\n"))).toMatchObject({
      name: "my-app",
      warnings: [
        expect.stringMatching(/security/),
        expect.stringMatching(/schema_required/),
        expect.stringMatching(/no slice has a route/),
      ],
      services: [
        {
          name: "my-service",
          workload: { sources: [{ from: "artifact", text: "my-service:1.0.0" }] },
          content: { version: "1.0.0", drain: { requestsMs: 300_000 } },
          settings: {
            instances: 3,
            minAvailable: 2,
            rollout: {
              steps: [{ split: 100, observeMs: 300_000 }, { split: 10_000 }],
              holdMs: 0,
              maxErrorRate: 200,
              maxLatencyMs: 500,
            },
          },
        },
      ],
    });
    const wrong = original
      .replace("minAvailable = 2", "minAvailable = 4")
      .replace('"canary"', '"canery"')
      .replace("percent = 1\n", "percent = 0\n");
    expect(errorsOf(wrong).map((line) => line.split(":")[0])).toEqual(["5", "7", "13"]);
  });

  it("has all of its errors told at once, each with line and remedy", () => {
    const text = `name = "shop"
memory = "1GiB"
[deployment]
stratgy = "canary"
steps = [{ percent = 50 }, { percent = 5 }]
[[services]]
name = "web"
command = ["shop"]
time_zone = "UTC"
instnces = 2
routes = [{ path = "/a" }, { path = "/a/" }, { tls = "acme" }]
[services.health]
pth = "/up"
[[services]]
name = "web"
command = ["db"]
singleton = true
deployment.strategy = "rolling"`;
    expect(errorsOf(text)).toEqual([
      "2: memory belongs to a service; move it below [[services]]; or run this file with: aether run FILE",
      "4: stratgy is not known here; did you mean strategy?",
      "5: the step before has 50% already; let the share grow with each step",
      "9: a service has no time_zone; for the program's own time zone, set TZ in its environment",
      "10: instnces is not known; did you mean instances?",
      "11: the route */a is there twice; change or remove one",
      '11: a route with TLS must name its host; for example: host = "shop.example.com"',
      "13: pth is not known in [services.health]; did you mean path?",
      '14: web is a singleton, so two releases cannot run side by side; give it [services.deployment] with strategy = "immediate"',
      "15: the service web is there twice; change or remove one",
    ]);
    expect(errorsOf('id = "a:b:1"\n[slices.order]\nartifact = "a:b:1"')).toEqual([
      expect.stringMatching(/^2: .* must be a list of tables/),
    ]);
    expect(errorsOf(`name = "shop"\n${"[[services]]\n".repeat(1_000)}`)).toEqual([expect.stringMatching(/at most 64/)]);
  });

  it("shows a fault in a slice at its own line", () => {
    const first = 'id = "a:b:1"\n[[slices]]\nartifact = "a:b:1"\n';
    const second = '[[slices]]\nartifact = "a:c:1"\ninstnces = 2\nminAvailable = "x"\n[[slices.routes]]\npth = "/"';
    expect(errorsOf(first + second).map((error) => Number.parseInt(error))).toEqual([6, 7, 9]);
  });

  it("never throws on a mangled file, and what it accepts the leader can parse", () => {
    const seeds = [original, readFileSync(join(root, "fixtures/applications/shop/blueprint.toml"), "utf8")];
    const values = [
      "0",
      "-1",
      "100",
      "0.004",
      "1e9",
      "nan",
      '""',
      '"*"',
      '"0s"',
      '"a=b"',
      '"\\u0000"',
      "[]",
      "[1]",
      "[{}]",
      "{}",
      "true",
      "1979-05-27",
    ];
    const keys = [
      ...Object.keys({ ...deploymentKeys, ...serviceKeys, ...routeKeys }),
      "steps",
      "stages",
      "routes",
      "ports",
      "environment",
      "constructor",
      "canary",
    ];
    let seed = 1;
    const pick = <T>(all: readonly T[]): T => all[(seed = (seed * 48_271) % 2_147_483_647) % all.length]!;
    let accepted = 0;
    for (let round = 0; round < 600; round++) {
      const lines = pick(seeds).split("\n");
      const at = pick([...lines.keys()]);
      lines.splice(at, pick([0, 1]), `${pick([pick(keys), lines[at]!.split(" =")[0]])} = ${pick(values)}`);
      const parsed = parseBlueprint(lines.join("\n"), around, { strategy: pick(["ab", "canary", "rolling"] as const) });
      for (const service of "ok" in parsed ? parsed.ok.services : []) {
        accepted++;
        expect(Schema.is(DeclaredService)(declaredService(service, toSpec(service.workload.file, {}))), lines.join("\n")).toBe(
          true,
        );
        expect(stepsFault(service.settings.rollout.steps)).toBeUndefined();
      }
    }
    expect(accepted).toBeGreaterThan(10);
  });
});

it("a key that slipped below a table is sent back to its service", () => {
  expect(read(`${small}[services.environment]\ninstances = 3`).services[0]?.workload.warnings).toEqual([
    expect.stringMatching(/^instances stands in environment.* just below \[\[services\]\]$/),
  ]);
  for (const header of ["[[services.routes]]", "[[services.ports]]", "[services.deployment]"])
    expect(errorsOf(`${small}${header}\ninstances = 3`)).toEqual([expect.stringMatching(/^5: .* just below \[\[services\]\]$/)]);
});

it("numbers may be quoted, and times compound", () => {
  const plain = read(`${small}[deployment]\nmax_error_rate = 0.02\nhold = "90s"`);
  expect(read(`${small}[deployment]\nmax_error_rate = "0.02"\nhold = "1m30s"`)).toEqual(plain);
});

it.each(["nomad", "kubernetes"])("the example for those who come from %s is valid", (tool) => {
  const page = readFileSync(join(root, `docs/start/coming-from-${tool}.md`), "utf8");
  const { services } = read(/```toml\n(.*?)```/s.exec(page)?.[1] ?? "");
  expect(services).toMatchObject([{ name: "web", settings: { instances: 3 }, workload: { warnings: [] } }]);
});

describe("docs/reference/blueprint-toml.md", () => {
  const path = join(root, "docs/reference/blueprint-toml.md");

  it("is the one that is committed (rewrite it with AETHER_WRITE_DOCS=1)", () => {
    const page = readFileSync(path, "utf8");
    const wanted = `${page.slice(0, page.indexOf(generatedMark))}${generatedMark}\n\n${renderKeys()}`;
    if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, wanted);
    else expect(page).toBe(wanted);
  });

  it("has valid examples, and true defaults", () => {
    for (const [, example = ""] of readFileSync(path, "utf8").matchAll(/```toml\n(.*?)```/gs))
      expect(errorsOf(example, example.includes("[stages.") ? { stage: "production" } : {})).toEqual([]);
    const tables: Readonly<Record<string, Keys>> = {
      "": serviceKeys,
      "[[services.routes]]": routeKeys,
      "[deployment]": deploymentKeys,
      "[[deployment.steps]]\npercent = 5": stepKeys,
    };
    for (const [header, keys] of Object.entries(tables))
      for (const [name, { example, otherwise }] of Object.entries(keys).filter(([, key]) => key.otherwise !== null)) {
        expect(errorsOf(`${small}${header}\n${name} = ${example}`).join()).not.toMatch(/must be|TOML|not known/);
        const [, literal] = /^`(.+?)`/.exec(otherwise ?? "") ?? [];
        const choices = {
          strategy: ({ batch: "rolling", observe: header === "[deployment]" ? "rolling" : "canary" } as const)[name],
        };
        if (literal !== undefined)
          expect(read(`${small}${header}\n${name} = ${literal}`, choices)).toEqual(read(`${small}${header}`, choices));
      }
  });
});

it("--strategy skips a service that is replaced in place, and says so", () => {
  const text = `${small}name = "web"\n[[services]]\nname = "db"\ncommand = ["db"]\nsingleton = true`;
  const { services } = read(text, { strategy: "canary" });
  expect(services.map(({ settings }) => settings.rollout.strategy)).toEqual(["canary", "immediate"]);
  expect(services[1]?.workload.warnings).toEqual([expect.stringContaining("--strategy skips it")]);
});

it.each([
  ["replicas", "instances"],
  ["instances", "replicas"],
])("services and jobs read %s, and a stage overrides that with %s", (key, other) => {
  const job = `[[jobs]]\nname = "report"\ncommand = ["report"]\nschedule = "0 2 * * *"\n${key} = 2`;
  const text = `${small}name = "web"\n${key} = 3\n${job}\n[stages.test.services.web]\n${other} = 5`;
  expect(read(text).services[0]?.settings.instances).toBe(3);
  expect(read(text).jobs?.[0]?.workload.file.replicas).toBe(2);
  expect(read(text, { stage: "test" }).services[0]?.settings.instances).toBe(5);
  expect(errorsOf(`${small}${key} = 3\n${other} = 3`)).toEqual([expect.stringContaining("write only one of the two")]);
});
