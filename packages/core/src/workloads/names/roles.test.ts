import { describe, expect, it } from "vitest";
import { wantedAddress } from "../../delivery/discovery/wanted-address.ts";
import { blueprintText, workloadText } from "../../sources/testing/apply-bench.ts";
import { StakesBench } from "../../sources/testing/stakes-bench.ts";
import { asWritten } from "../spec/bindings.ts";
import { workloads } from "../workload/state.ts";

const ports = 'ports = [{ name = "sql", protocol = "tcp" }, { name = "api" }]';
const withRoles = `${ports}\nroles = [{ name = "primary", port = "api", path = "/primary" }]`;
const web = '[[services]]\nname = "web"\ncommand = ["serve"]\nuses = ["db-primary"]';
const templateOf = (bench: StakesBench, id: string) =>
  (bench.world.by(workloads, "service", id)[0] ?? bench.world.get(workloads, id))!.row.spec.template;

describe("the name of a role in uses", () => {
  it("means the role of a workload, which then gets an address with the role's check", () => {
    const bench = new StakesBench();
    const app = workloadText('uses = ["db-primary"]\nhost_aliases = { sql = "db-primary" }');
    bench.run({ "app.toml": app, "db.toml": workloadText(withRoles) });
    const template = templateOf(bench, "app");
    expect([template.uses, template.hostAliases]).toEqual([["db.primary"], { sql: "db.primary" }]);
    expect(asWritten(template).uses).toEqual(["db-primary"]);
    expect(wantedAddress(bench.world, "db")?.sides[0]?.roles).toMatchObject([
      { name: "primary", check: { port: "api", path: "/primary" } },
    ]);
  });

  it("means the application's own db, whatever others are called, and a full name reaches another's", () => {
    const bench = new StakesBench();
    bench.run({ "db-primary.toml": workloadText(ports) });
    for (const name of ["shop", "blog"]) bench.run({ [`${name}.toml`]: blueprintText(name, `${withRoles}\n${web}`, "db") });
    bench.run({ "report.toml": workloadText('uses = ["blog/db-primary", "db-primary"]') });
    expect(["web", "blog-web", "report"].map((id) => templateOf(bench, id).uses)).toEqual([
      ["db.primary"],
      ["blog-db.primary"],
      ["blog-db.primary", "db-primary"],
    ]);
  });

  it("keeps a blueprint from dropping the role", () => {
    const bench = new StakesBench();
    bench.run({ "shop.toml": blueprintText("shop", `${withRoles}\n${web}`, "db") });
    expect(bench.plan({ "shop.toml": blueprintText("shop", `${ports}\n${web}`, "db") }).join()).toContain(
      "it uses db-primary, and db no longer has the role primary",
    );
  });
});

it.each([
  ['{ name = "primary", port = "web", path = "/" }', "the check names no TCP port"],
  ['{ name = "primary", path = "primary" }', "this is no path of a URL"],
  ['{ name = "primary", path = "/" }, { name = "primary", path = "/" }', "two roles have the name primary"],
  ['{ name = "primary" }', "either a path or a command"],
  ['{ name = "primary", path = "/", command = "true" }', "either a path or a command"],
])("refuses the role %s", (roles, message) => {
  expect(() => new StakesBench().run({ "db.toml": workloadText(`${ports}\nroles = [${roles}]`) })).toThrow(message);
});

it("lists a role with a command apart in the service's address", () => {
  const db = workloadText(`${ports}\nroles = [{ name = "primary", command = "ask \${ports:sql}" }]`);
  const bench = new StakesBench();
  bench.run({ "db.toml": db, "app.toml": workloadText('uses = ["db-primary"]') });
  expect(templateOf(bench, "db").references).toBe(true);
  const address = wantedAddress(bench.world, "db")!;
  const commandRoles = [{ name: "primary", check: { port: "sql", timeoutMs: 1_000 } }];
  expect(address.sides).toEqual([{ workload: "db", weight: 10_000, commandRoles }]);
});
