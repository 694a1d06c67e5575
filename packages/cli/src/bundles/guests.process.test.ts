import { afterAll, beforeAll, describe, it } from "vitest";
import { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { hasHelm } from "./gather/testing/services.ts";
import { DebianGuest, debianGuestObstacle, writeStick } from "./testing/debian-guest.ts";
import { Site } from "./testing/site.ts";
import { steps, type ThreeHosts } from "./testing/three-hosts.ts";
import { buildThreeRoles } from "./testing/three-roles.ts";

const obstacle = debianGuestObstacle() ?? (hasRegistry() && hasHelm() ? null : "docker-registry or Helm is not installed");
const timeout = 3_600_000;

describe.skipIf(obstacle !== null)(`three hosts without internet${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  let site: Site | undefined;
  let hosts: ThreeHosts;
  let hasFailed = false;

  beforeAll(async () => {
    const { lab } = (site = new Site(await HostsLab.open([])));
    const image = await buildThreeRoles(site);
    await writeStick(lab, site.stick);
    const boot = (name: string, last: number) => DebianGuest.boot(lab, name, last);
    const [mgmt, radio, core] = await Promise.all([boot("mgmt", 21), boot("radio", 22), boot("core", 23)]);
    hosts = { site, mgmt, radio, core, image };
  }, timeout);
  afterAll(() => site?.close());

  for (const [title, step] of Object.entries(steps))
    it(title, { timeout }, async () => {
      if (hasFailed) throw new Error("an earlier step has failed");
      hasFailed = true;
      await step(hosts);
      hasFailed = false;
    });
});
