/** docs/guides/delivery/naming.md on real clusters: two applications with a `db`, and renames that keep the data and the process. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { sixthFixture } from "../../testing/release-fixtures.ts";

/** It adds a line to its volume at each start. */
const blueprint = (word: string, top: string, service = 'name = "db"'): string => `${top}
[deployment]
healthy_for = "0s"
[[services]]
${service}
command = ["sh", "-c", "echo ${word} >> data/starts; echo this is ${word}; exec sleep 600"]
cpu = 0.1
memory = "32MiB"
volumes = [{ name = "data", path = "data", size = "8MiB" }]
`;

describe("two applications that have a db", { timeout: 120_000 }, () => {
  const { operator, today, written } = earlierCluster(sixthFixture, 3);
  const deploy = (text: string, code?: number): Promise<string> => today(`deploy ${written("blueprint.toml", text)}`, code);
  const startsOf = (name: string): Promise<string> => today(`exec ${name} -- cat data/starts`);

  it("are told apart by their full names", async () => {
    await today(`cluster bootstrap --config ${operator.file}`);
    await deploy(blueprint("shop", 'name = "shop"'));
    expect(await startsOf("db")).toBe("shop\n");
    expect(await deploy(blueprint("blog", 'name = "blog"'))).toContain("release 1 of blog/db is complete");

    for (const line of ["logs db", "app remove DB --yes", "volume remove db.0.data --yes", "cluster history app-service/db"])
      expect(await today(line, exit.usage)).toMatch(/is ambiguous: it can mean blog\/db\S*, shop\/db/);
    expect([await startsOf("shop/db"), await startsOf("blog/db.0")]).toEqual(["shop\n", "blog\n"]);
    await today(`workload cp blog/db:data/starts ${join(operator.folder, "copied")}`);
    expect(readFileSync(join(operator.folder, "copied"), "utf8")).toBe("blog\n");
    expect(await today("volume list")).toMatch(/blog\/db\.0\.data[^]*shop\/db\.0\.data/);
    expect(await today("app list")).toMatch(/blog +db +running[^]*shop +db +running/);
    expect(await today("__complete workload shop/")).toBe("shop/db\n");
  });

  it("get hints that can be typed", async () => {
    const [, hinted = ""] = /aether (app scale \S+)/.exec(await today("workload remove shop/db", exit.rejected)) ?? [];
    expect(await today(`${hinted} --instances 1`)).toContain("is scaled to 1");
  });

  it("are renamed without a restart, and keep their data and history", async () => {
    expect(await today("app rename blog/db postgres")).toContain("blog/db is renamed to blog/postgres");
    expect(await deploy(blueprint("blog", 'name = "blog"'), exit.rejected)).toContain(
      "blog/db has been renamed to blog/postgres",
    );
    const renamed = blueprint("shop", 'name = "store"\nrenamed_from = "shop"', 'name = "main"\nrenamed_from = "db"');
    expect(await deploy(renamed)).toContain("store/db is renamed to store/main");
    expect(await deploy(renamed)).toBe("main needs no new release; it has 1 instance\n");
    expect(await deploy(blueprint("shop", 'name = "shop"'), exit.rejected)).toContain("shop/db has been renamed to store/main");

    expect([await startsOf("main"), await startsOf("postgres")]).toEqual(["shop\n", "blog\n"]);
    expect(await today("app history store")).toMatch(/store\/main\.1 .*completed/);
    expect(await today("cluster history app-service/store/main")).toMatch(/ServiceDeclared[^]*ServiceRenamed/);
  });

  it("are found without a quorum", async () => {
    for (const name of ["n1", "n2"]) await operator.killMember(name);
    const output = await today("workload list");
    expect(output).toContain("store/main");
    const logs = await operator.run("logs", "blog/postgres");
    expect(logs.stderr.match(/note: stale/g)).toHaveLength(1);
    expect(logs.stderr).not.toContain("there is no blog/postgres");
  });
});
