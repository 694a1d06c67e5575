import { expect, it } from "vitest";
import { refused } from "@aether/cloud/internal/contract/preflight";
import { parseClusterFile } from "@aether/core/internal/config/cluster-file";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { checkPools } from "./machine-checks.ts";

it("the hint for a pool's size names the pool's key, and not that of the members", async () => {
  const text = `${clusterFileTemplate({ provider: "hetzner", name: "shop" })}\n[[pools]]\nname = "batch"\ninstance_type = "cx31"\n`;
  const parsed = parseClusterFile(text, { env: {}, readSecret: () => undefined });
  const settings = "ok" in parsed ? parsed.ok.machines! : expect.unreachable();
  const withdrawn = refused("the server type", "cx31 is withdrawn", '[cloud] instance_type = "cx33"');
  expect(
    await checkPools(
      settings,
      [],
      async () => [withdrawn],
      async () => [],
    ),
  ).toMatchObject([{ hint: '[[pools]] instance_type = "cx33"' }]);
});
