/** The templates run Debian's own programs, whose names, files and options change between its releases. */
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { servers } from "../../journey/testing/rented/servers.ts";
import { PostgresHosts, templatesRoot } from "./testing/postgres-hosts.ts";

const patiently = { timeout: 120_000, interval: 1_000 };

describe.skipIf(labObstacle() !== null)("on Debian 13, the template", { timeout: 400_000 }, () => {
  let cluster: PostgresHosts;

  beforeAll(async () => {
    cluster = await PostgresHosts.rent(templatesRoot(["postgres", "wordpress"], "trixie"));
  }, 900_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") console.error(await cluster.describe());
  }, 120_000);
  afterAll(() => cluster.rented.close(), 120_000);

  async function deploy(template: string, name: string): Promise<void> {
    const { rented } = cluster;
    await rented.aether(`init ${rented.operator.folder}/${name} --template ${template} --name ${name}`);
    await rented.aether(`deploy ${rented.operator.folder}/${name}/blueprint.toml`);
  }

  it("postgres takes writes, with two standbys", async () => {
    await cluster.deploy();
    const { primary } = await cluster.awaitRoles();
    expect(await cluster.query(primary, "SHOW server_version")).toMatch(/^17\./);
    await expect.poll(() => cluster.notes().length, patiently).toBeGreaterThan(0);
  });

  it.concurrent("etcd takes a key", async () => {
    await deploy("etcd", "store");
    expect(await cluster.rented.aether("exec store/etcd.0 -- etcdctl put colour green")).toContain("OK");
  });

  it.concurrent("wordpress is installed, and shows its first post", async () => {
    await deploy("wordpress", "blog");
    const curl = (path: string, options = "") =>
      cluster.rented.lab.sh(
        `curl -sS --noproxy '*' -H 'Host: blog.localhost' ${options} 'http://${servers[0]?.address}/${path}'`,
      );
    const form =
      "weblog_title=Blog&user_name=admin&admin_email=you@example.com&admin_password=for-tests&admin_password2=for-tests";
    expect(await curl("wp-admin/install.php?step=2", `--data '${form}'`)).toContain("Success!");
    expect(await curl("")).toContain("Hello world!");
  });
});
