import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import type { AgentFolder } from "../../folder.ts";
import { Directory } from "./directory.ts";
import { EndpointsFile } from "./endpoints-file.ts";
import { dnsNameOf, listHostNames } from "./task-hosts.ts";
import { types } from "./wire.ts";

const endpointAt = (last: number, more = {}) => ({ node: "a1", pool: "default", host: `10.0.0.${last}`, ports: [], ...more });
const named = (application: string, shortName?: string, tenant: string | null = null) => ({ application, shortName, tenant });
const change = (things: Record<string, unknown>, removed: readonly string[] = []) => ({ whole: false, things, removed });

/** The shop's `db` is at 10.0.0.1, the blog's at 10.0.0.2, and that of the tenant acme's wiki at 10.0.0.3. */
function newDirectory(): Directory {
  const directory = new Directory(() => undefined);
  directory.take(
    change({
      "app-service/db": named("shop"),
      "app-service/web": named("shop"),
      "app-service/blog-db": named("blog", "db"),
      "app-service/blog-web": named("blog", "web"),
      "app-service/wiki-db": named("wiki", "db", "acme"),
      "workload/blog-migrate": named("blog"),
      "endpoint/db.0.a": endpointAt(1),
      "endpoint/blog-db-r2.0.a": endpointAt(2, { alias: "blog-db" }),
      "endpoint/wiki-db.0.a": endpointAt(3, { tenant: "acme" }),
    }),
  );
  return directory;
}

/** The last byte of each address, or null for NXDOMAIN. */
const ask = (directory: Directory, scope: string | undefined, name: string, tenant: string | null = null) =>
  directory
    .zone()
    .lookUp(tenant, `${name}.aether`, types.A, scope)
    ?.answers.map((record) => record.at(-1)) ?? null;

describe("a name in DNS", () => {
  it.each([
    ["web", "db.service", [1]],
    [undefined, "db.service", [1]],
    ["blog-web", "db.service", [2]],
    ["blog-migrate", "db.0.instance", [2]],
    ["blog-web", "db.default.pool", [2]],
    ["blog-web", "db-r2.service", [2]],
    ["blog-web", "db.shop.app", [1]],
    ["web", "0.db.blog.app", [2]],
    ["web", "1.db.blog.app", null],
    ["web", "blog.app", []],
    ["web", "nobody.app", null],
    ["not-broadcast-yet", "db.service", null],
  ])("asked by %s, %s leads to %j", (scope, name, expected) => {
    expect(ask(newDirectory(), scope, name)).toEqual(expected);
  });

  it("shows a tenant nothing of other applications", () => {
    const names = ["db.service", "db.wiki.app", "db.shop.app", "shop.app"];
    expect(names.map((name) => ask(newDirectory(), "wiki-db", name, "acme"))).toEqual([[3], [3], null, null]);
  });

  it("follows a rename of the service and of the application, for a task that runs on", () => {
    const directory = newDirectory();
    directory.take(change({ "app-service/blog-db": named("news", "sql"), "app-service/blog-web": named("news", "web") }));
    const names = ["sql.service", "sql.news.app", "blog-db.service", "db.blog.app"];
    expect(names.map((name) => ask(directory, "blog-web", name))).toEqual([[2], [2], [2], null]);
  });

  it("is on disk at once for a restart without a member, however long the pause after other changes is", async () => {
    const saved: unknown[] = [];
    const folder: Pick<AgentFolder, "read" | "save"> = {
      save: async (_name, things) => void saved.push(things),
      read: async () => saved.at(-1) as never,
    };
    const log = { info: () => undefined, warn: () => undefined };
    const ports = { folder, log, clock: { after: () => () => undefined } };
    const file = new EndpointsFile(ports, newDirectory());
    for (const isUrgent of [false, true, false]) file.changed(isUrgent);
    await expect.poll(() => saved).toHaveLength(2);
    file.changed(true);
    await expect.poll(() => saved).toHaveLength(3);
    const restarted = new Directory(() => undefined);
    await new EndpointsFile(ports, restarted).load();
    expect(ask(restarted, "blog-web", "db.service")).toEqual([2]);
  });
});

describe("a task's own names", () => {
  it("lead to its application's peer before another's that has the id", () => {
    const directory = newDirectory();
    const address = { ports: [], sides: [], peers: { group: "all", names: [] } };
    directory.take(change({ "service-address/db": address, "service-address/blog-db": address }));
    const { template } = specOf({}, { container: { peerGroup: "all" } });
    const peers = directory.peersOf({ tenant: null, template });
    const databaseOf = (scope: string) => listHostNames({ scope, template }, peers, directory.names).get("db");
    expect(["web", "blog-web"].map(databaseOf)).toEqual(["db", "blog-db"]);
  });

  it("call another application's service by both names, and never by an id that means the task's own", () => {
    const { names } = newDirectory();
    const { template } = specOf({}, { uses: ["db"], bindings: [{ key: "uses", written: "shop/db", id: "db" }] });
    expect([...listHostNames({ scope: "blog-web", template }, [], names)]).toEqual([["shop-db", "db"]]);
    expect(dnsNameOf(names, "blog-web", "db")).toBe("db.shop.app.aether");
  });
});
