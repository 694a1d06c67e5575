import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runPromise } from "effect/Effect";
import { expect, it, onTestFinished } from "vitest";
import { agentLabels } from "@aether/cloud/internal/contract/labels";
import { fakeDefaults } from "@aether/cloud/internal/testing/hetzner/options";
import { cluster, hetznerSpec, makeHetznerWorld, noFaults } from "@aether/cloud/internal/testing/hetzner/world";
import { serveFake } from "@aether/cloud/internal/testing/http-fake";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { run } from "./orphans.ts";

/** One agent's machine, with the id of a cluster that is not known here. */
async function stage() {
  const world = makeHetznerWorld({ bootMs: 0, lagMs: 0, deleteMs: 0, actionMs: 0 });
  const { instance } = await runPromise(world.provider.compute.ensure(hetznerSpec("a1", { labels: agentLabels(cluster, "a1") })));
  const served = await serveFake(world.fake, "/v1", noFaults);
  const home = mkdtempSync(join(tmpdir(), "aether-orphans-"));
  onTestFinished(async () => {
    await served.close();
    rmSync(home, { recursive: true });
  });
  const file = join(home, "cluster.toml");
  writeFileSync(
    file,
    '[cluster]\nname = "other"\nsize = 1\n[security]\ncluster_secret = "${env:SECRET}"\n' +
      '[cloud]\nprovider = "hetzner"\nregion = "fsn1"\ninstance_type = "cx23"\n',
  );
  const env = { HCLOUD_TOKEN: fakeDefaults.token, AETHER_HETZNER_ENDPOINT: served.url, SECRET: "5a".repeat(32) };
  const asked: string[] = [];
  /** `--delete --yes`; on a terminal if something is `typed`. */
  const remove = (typed?: string) => {
    const ask = async (question: string) => (asked.push(question), typed);
    const shell = { home, env, inIsTerminal: typed !== undefined, ask, out: () => undefined, err: () => undefined };
    return run({ args: { file }, switched: () => true, texts: () => [] } as unknown as Invocation, shell as unknown as Shell);
  };
  return { world, instance, asked, remove };
}

it("deletes the running machine of an agent only when a person types the cluster's name", async () => {
  const { world, asked, remove } = await stage();
  await expect(remove()).rejects.toThrow("agents may be on duty on a1");
  await expect(remove("y")).rejects.toThrow("not confirmed");
  expect([world.fake.servers.size, asked]).toEqual([1, [expect.stringContaining("MAY BE ON DUTY on a1")]]);
  await remove(cluster.name);
  expect(world.fake.servers.size).toBe(0);
});

it("deletes the stopped machine of an agent with --yes", async () => {
  const { world, instance, remove } = await stage();
  await runPromise(world.provider.compute.power(instance.id, "stop-hard"));
  await remove();
  expect(world.fake.servers.size).toBe(0);
});
