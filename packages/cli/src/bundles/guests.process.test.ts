import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { hasHelm } from "./gather/testing/services.ts";
import { DebianGuest, debianGuestObstacle, writeStick } from "./testing/debian-guest.ts";
import { steps, type ThreeHosts } from "./testing/three-hosts.ts";
import { buildThreeRoles } from "./testing/three-roles.ts";
import { Computers } from "./testing/tutorial.ts";

const obstacle = debianGuestObstacle() ?? (hasRegistry() && hasHelm() ? null : "docker-registry or Helm is not installed");
const timeout = 3_600_000;

describe.skipIf(obstacle !== null)(`three hosts without internet${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  let lab: HostsLab;
  let hosts: ThreeHosts;
  let hasFailed = false;

  beforeAll(async () => {
    lab = await HostsLab.open([]);
    const computers = new Computers(lab);
    const image = await buildThreeRoles(computers, readFileSync(join(lab.folder, "key.pub"), "utf8").trim());
    await writeStick(lab, computers.stick);
    const boot = (name: string, last: number) => DebianGuest.boot(lab, name, last);
    const [mgmt, radio, core] = await Promise.all([boot("mgmt", 21), boot("radio", 22), boot("core", 23)]);
    hosts = { computers, mgmt, radio, core, image };
  }, timeout);
  afterAll(() => lab.close());

  for (const [title, step] of Object.entries(steps))
    it(title, { timeout }, async () => {
      if (hasFailed) throw new Error("an earlier step has failed");
      hasFailed = true;
      await step(hosts);
      hasFailed = false;
    });
});
