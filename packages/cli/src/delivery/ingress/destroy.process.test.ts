import { expect, it, onTestFinished } from "vitest";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";

it("cluster destroy empties the entrances' load balancer before it deletes a machine", { timeout: 180_000 }, async () => {
  const there = await CloudStage.open("prod", 1, hetzner);
  onTestFinished(() => there.dispose());
  const front = there.vendor.fake.addBalancer("front");
  const aether = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await there.run(...line.split(" "));
    expect(code, stderr).toBe(0);
    return stdout + stderr;
  };
  expect(await there.bootstrap()).toMatchObject({ code: 0 });
  await aether("cluster scale --agents 1 --timeout 90s");
  const listens = `--address 127.0.0.1 --http-port ${await freePort()} --https-port ${await freePort()} --proxy builtin`;
  await aether(`ingress open a1 ${listens} --load-balancer front`);
  await expect.poll(() => front.targets.length, { timeout: 30_000 }).toBe(1);
  expect(await aether("cluster destroy --dry-run")).toContain("places in load balancer front, which stays");
  expect(await aether("cluster destroy --yes --volumes")).toMatch(/taking the nodes out of front.*deleting the instances/s);
  expect([front.targets, there.vendor.violations()]).toEqual([[], []]);
});
