/** The handbook's chapter on upgrades, on a local cluster of the previous release. The steps build on each other. */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { builtCommand } from "../../testing/built-command.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import type { PageCommand } from "../../testing/page.ts";
import { Reader } from "../../testing/reader.ts";
import { previousFixture as previous } from "../../testing/release-fixtures.ts";
import { version } from "../../version.ts";

const upgrades = new ManualPage("handbook/upgrades.md");

const database = `command = ["sleep", "infinity"]
cpu = 0.1
backup = { repository = "/mnt/backups", password = "\${secrets:backup/password}" }
volumes = [{ name = "data", path = "data", size = "8MiB" }]
`;

const cluster = {
  n3: "n1",
  "3 members": "1 member",
  "5 agents": "1 agent",
  "shop/db": "db",
  production: "previous",
  "0.9.0": version,
};

/** The page's cluster has two more members, each of which would make the five restarts of this story longer. */
const withOneMember = (command: PageCommand): PageCommand => {
  const prints = (command.prints ?? []).filter((line) => !/^n[12] /.test(line));
  const warning = "warning: with 1 voter the cluster pauses during each restart";
  return { ...command, prints: prints.flatMap((line) => (line.includes("agents in waves") ? [warning, line] : line)) };
};

describe("upgrades.md", { timeout: 900_000 }, () => {
  const { operator, before, written } = earlierCluster(previous);
  const reader = new Reader(operator);

  async function expectVersion(expected: string): Promise<void> {
    const { members } = await operator.json<{ members: { version: string }[] }>("cluster", "status");
    expect(members.map((member) => member.version)).toEqual([expected]);
    expect(await reader.run("aether exec db -- ls data")).toContain("precious");
  }

  beforeAll(async () => {
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`secret set backup/password @${written("password", "tuna")}`);
    await before(`run ${written("db.toml", database)}`);
    await before("exec db -- touch data/precious");
    await before(`cloud bundle ${join(operator.folder, "old.tar.gz")}`);
    operator.command = builtCommand;
  }, 300_000);

  it("backs up, and shows the plan", async () => {
    expect(await reader.type(upgrades.command("aether backup create"))).toContain("commit");
    await reader.type(withOneMember(upgrades.command("aether cluster upgrade --dry-run")), cluster);
    await expectVersion(previous.version);
  });

  it("upgrades, and goes back in both ways", async () => {
    for (const back of upgrades.block("aether cluster upgrade --back")) {
      await reader.type(withOneMember(upgrades.command("aether cluster upgrade")), cluster);
      await expectVersion(version);
      await reader.type(back);
      await expectVersion(previous.version);
    }
  });

  it("finalizes", async () => {
    await reader.type(withOneMember(upgrades.command("aether cluster upgrade")), cluster);
    await reader.type(upgrades.command("aether cluster upgrade --finalize"), cluster);
    await expectVersion(version);
  });
});
