/** The log takes a cluster's hosts over from a journal that the real 0.7.0 has written. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { attachByLogin, newComputer } from "../../journey/testing/rented/lost-laptop.ts";
import { RentedServers } from "../../journey/testing/rented/servers.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { seventhFixture } from "../../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../../testing/releases.ts";

const hosts = ["alpha", "beta", "gamma"];

it.skipIf(labObstacle() !== null)(
  "an attached computer upgrades the cluster, learns of a host that only the journal had, and adds another",
  { timeout: 900_000 },
  async () => {
    const rented = await RentedServers.rentBare(hosts.map((name) => ({ name, engine: "none" })));
    onTestFinished(() => rented.close(), 120_000);
    const { operator, lab } = rented;
    const laptop = newComputer(rented, "home");
    const colleague = newComputer(rented, "colleague");
    operator.command = installReleaseWithNode(seventhFixture, join(operator.folder, "previous"));
    await laptop.aether("cluster init --host admin@192.0.2.11");
    await laptop.aether("cluster bootstrap cluster.toml");
    await laptop.aether("cluster scale --agents 1 --host admin@192.0.2.12");

    operator.command = builtCommand;
    await attachByLogin(colleague, "root@alpha");
    expect.soft(await colleague.aether("cluster host list")).toMatch(/11 +n1 +active/);
    // Only the laptop's journal has the agent's login.
    expect(await colleague.aether("cluster upgrade --dry-run")).toContain("libatomic.so.1, which cannot be installed on a1");
    await lab.on("beta", "apt-get update && apt-get install --yes libatomic1");
    await colleague.aether("cluster upgrade --yes");
    await laptop.aether("cluster upgrade --yes --finalize");
    rmSync(laptop.home, { recursive: true });

    expect.soft(await colleague.aether("cluster host list")).toMatch(/11 +n1 +active.*12 +a1 +active/s);
    expect.soft(await colleague.aether("cluster export")).toContain('login = "admin@192.0.2.12"');
    await colleague.aether("cluster scale --agents 2 --host admin@192.0.2.13");
    expect.soft(await colleague.aether("cluster host list")).toMatch(/12 +a1 +active.*13 +a2 +active/s);
    await colleague.aether("cluster destroy --yes --volumes");
    for (const host of hosts) expect(await lab.on(host, "ls /etc")).not.toContain("aether");
  },
);
