import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes as volumeTable } from "@aether/core/internal/storage/volume/state";
import { confineWorld } from "@aether/core/internal/workloads/scope/confined-world";
import { expect, it } from "vitest";
import { siteAtLevel } from "../../../delivery/deployments/testing/site.ts";
import { readClusterState } from "./cluster-state.ts";

const queue = `[[services]]\nname = "queue"\nimage = "registry.test/a@sha256:${"0".repeat(64)}"\nhostname = "rabbit"\n`;

it.each([
  ["its own", `${queue}volumes = [{ name = "data", path = "/data", size = "1GiB" }]`],
  [
    "its node's",
    `${queue}per_node = true\nconstraints.nodes = ["a1"]\nvolumes = [{ name = "data", path = "/data", size = "1GiB" }]`,
  ],
  ["a shared", `${queue}volumes = [{ name = "data", path = "/data" }]\n[[volumes]]\nname = "data"\nsize = "1GiB"`],
])("the host name of a removed service is known while %s volume is kept", async (_whose, text) => {
  const site = siteAtLevel(8);
  await site.deploy(queue.replace("rabbit", "namesake"));
  await site.deploy(`name = "blog"\n${text}`);
  await site.order("RemoveService", "blog-queue");
  await site.pass(60_000);
  const { volumes } = readClusterState(site.world, { name: "blog", tenant: undefined });
  expect(volumes).toMatchObject([{ writerNames: expect.arrayContaining(["queue"]), lastHostName: "rabbit" }]);

  const scoped = confineWorld(site.world, { applications: ["blog"] });
  const shown = Array.from(scoped.all(volumeTable), (volume) => showVolume(scoped, volume, site.clock.now()));
  expect(shown).toMatchObject([{ workload: "blog-queue", lastHostName: "rabbit" }]);
});
