/** A file that names no zones, and a real agent on a spot machine, whose metadata service is a stand-in on loopback. */
import { expect, it, onTestFinished, vi } from "vitest";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws } from "../../testing/cloud-vendors.ts";
import type { NodeAnswer } from "../../base/context/api.ts";

const toml = `[cloud]\nprovider = "aws"\nregion = "eu-west-1"\ninstance_type = "m7i.large"
[aws]\ninstance_profile = "aether-node"
[[pools]]\nname = "batch"\nspot = true\nzones = ["eu-west-1c"]\nlabels = ["team=data"]\n`;

it("members spread over three zones, and a spot agent is drained on the notice and replaced", { timeout: 400_000 }, async () => {
  const there = await CloudStage.open("prod", 3, (machines) => ({ ...aws(machines), toml }));
  onTestFinished(() => there.dispose());
  const { vendor, operator } = there;
  const succeed = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await there.run(...line.split(" "));
    expect(code, stderr).toBe(0);
    return stdout;
  };
  expect(await succeed(`cluster bootstrap ${operator.file} --dry-run`)).toContain("eu-west-1c");
  await succeed(`cluster bootstrap ${operator.file}`);
  expect(await succeed("cluster status -o wide")).toMatch(/eu-west-1a[^]*eu-west-1b[^]*eu-west-1c/);
  expect(await succeed(`cluster apply ${operator.file} --dry-run`)).not.toContain("zones");
  expect(await succeed("node show n2")).toContain("size=m7i.large, spot=false, zone=eu-west-1b");
  expect(await succeed("cluster rehearse zone=eu-west-1b")).toContain("n2");
  const isPolled = (): boolean => vendor.metadata.calls.some((call) => call.includes("instance-action"));
  expect(isPolled()).toBe(false);

  await succeed("cluster scale --agents 1 --pool batch --timeout 120s");
  expect(await succeed("node list --label team=data -o wide")).toContain("spot=true, team=data, zone=eu-west-1c");
  const show = () => there.json<NodeAnswer>("node", "show", "a1");
  const patience = { timeout: 150_000, interval: 1_000 };
  vendor.metadata.isReclaimed = true;
  await vi.waitUntil(async () => (await show()).duty !== "on-duty", patience);
  expect((await there.run("why", "a1")).stdout).toContain("aws takes its spot machine back");

  vendor.metadata.isReclaimed = false;
  vendor.vanish(vendor.living().at(-1) ?? "");
  await vi.waitUntil(async () => (await show()).duty === "on-duty", patience);
  await succeed("cluster destroy --yes --volumes");
  expect([vendor.living(), vendor.violations()]).toEqual([[], []]);
});
