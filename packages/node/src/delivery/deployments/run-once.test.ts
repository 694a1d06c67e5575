import { findOutage } from "@aether/core/internal/delivery/application/outage";
import { wantedAddress } from "@aether/core/internal/delivery/discovery/wanted-address";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { expect, it } from "vitest";
import { serviceText, Site } from "./testing/site.ts";
import { showService } from "@aether/core/internal/delivery/application/show";
import { services } from "@aether/core/internal/delivery/application/state";
import { shownServiceState } from "@aether/core/internal/monitoring/finding/shown-state";

const once = 'restart.when = "on-failure"\nports = [{ name = "api" }]\nhealth = false';
const volume = 'volumes = [{ name = "data", path = "data", size = "1GiB" }]';
const blueprint = (keys: string, release = 1): string =>
  `${serviceText(1, 'uses = ["init"]')}[[services]]\nname = "init"\ncommand = ["init", "${release}"]\n${keys}\n`;

async function deployEnding(code: number, keys: string, hasRun = false): Promise<Site> {
  const site = new Site();
  if (hasRun) {
    await site.deploy(blueprint(keys, 0));
    await site.pass(60_000);
  }
  const earlier = new Set(Array.from(site.world.all(placements), (placement) => placement.id));
  const ended = { phase: code === 0 ? "succeeded" : "failed", exit: { code, signal: null, oom: false } } as const;
  site.reportOf = (placement) => (placement.row.workload.startsWith("init") && !earlier.has(placement.id) ? ended : {});
  await site.deploy(blueprint(keys));
  await site.pass(60_000);
  return site;
}

/** Compose's converter gives this check to a service with a TCP port. */
const withPortCheck = once.replace("health = false", 'readiness.interval = "2s"');

it.each([once, `${once}\n${volume}`, withPortCheck])(
  "a service may run once, and again with its next release: %j",
  async (keys) => {
    const site = await deployEnding(0, keys);
    expect(["web.1", "init.1"].map((id) => site.deployment(id).state)).toEqual(["completed", "completed"]);
    const stateOf = (id: string) => shownServiceState(showService(site.world, site.world.get(services, id)!, site.clock.now()));
    expect(["web", "init"].map(stateOf)).toEqual(["running", "completed"]);
    expect(findOutage(site.world, "init", site.clock.now())).toBeUndefined();
    expect(wantedAddress(site.world, "init")?.hasCompleted).toBe(true);
    await site.deploy(blueprint(keys, 2));
    await site.pass(300_000);
    expect(site.deployment("init.2").state).toBe("completed");
  },
);

it.each([
  [1, once],
  [0, `${once}\nroutes = [{ host = "init.example.com" }]`],
  [0, once.replace("health = false", "")],
  [0, `${withPortCheck}\nreadiness.command = "true"`],
  [0, `${withPortCheck}\nreadiness.path = "/up"`],
])("the exit code %i rolls back a service with %j", async (code, keys) => {
  expect((await deployEnding(code, keys)).deployment("init.1").reason).toContain("has ended");
});

it.each(["", volume])("the exit code 0 rolls back a service that has kept running so far: %s", async (keys) => {
  const site = await deployEnding(0, `${once}\n${keys}`, true);
  expect(site.deployment("init.2").reason).toContain("has ended");
});
