/** `aether network` at a local cluster, whose nodes are on loopback and make no routers. The tests build on each other. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const toml = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const service = (name: string): string =>
  `[[services]]\nname = "${name}"\ncommand = ["sleep", "600"]\ncpu = 0.1\nmemory = "64MiB"\n`;
const blueprint = (application: string, name: string): string =>
  `name = "${application}"\n${service(name)}[deployment]\nobserve = "0s"\nhealthy_for = "0s"\n`;

describe("aether network", { timeout: 120_000 }, () => {
  const operator = new Operator("network", toml);
  const network = (...words: string[]) => operator.begin(["network", ...words]).ended;

  beforeAll(async () => {
    expect(await operator.bootstrap()).toMatchObject({ code: 0 });
    for (const [application, name] of Object.entries({ shop: "db", blog: "web" })) {
      writeFileSync(join(operator.folder, "app.toml"), blueprint(application, name));
      await operator.succeed("deploy", join(operator.folder, "app.toml"));
    }
  }, 120_000);
  afterAll(() => operator.dispose(), 60_000);

  it("says that the network is off, and does not enforce at once where workloads run", async () => {
    expect((await network()).stdout).toContain("the private network is off");
    expect((await network("check", "blog/web", "shop/db")).stderr).toContain("aether network count");
    expect((await network("enforce", "--yes")).stderr).toContain("aether network count");
  });

  it("counts once that is confirmed", async () => {
    expect((await network("count")).stderr).toContain("add --yes");
    expect((await network("count", "--yes")).stdout).toContain("is counting now");
    await vi.waitFor(async () => expect((await network("status")).stdout).toMatch(/^n1 +loopback/m), { timeout: 30_000 });
    expect((await network("refusal", "list", "shop/db", "-o", "json")).stdout).toBe('{"refusals":[]}\n');
    expect((await network("rotate-keys", "n1")).stderr).toContain("node n1 has no router");
  });

  it("names the line that a way lacks", async () => {
    const { code, stdout } = await network("check", "blog/web", "shop/db.0", "--port", "5432");
    expect(stdout).toContain('next: in blog/web: uses = ["shop/db"]');
    expect(code).toBe(exit.failed);
  });

  it("enforces", async () => {
    expect((await network("enforce", "--yes")).stdout).toContain("is enforcing now");
    expect(JSON.parse((await network("-o", "json")).stdout)).toMatchObject({ mode: "enforcing", obstacles: [] });
  });
});
