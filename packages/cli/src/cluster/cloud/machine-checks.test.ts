import { expect, it } from "vitest";
import { passed, refused } from "@aether/cloud/internal/contract/preflight";
import type { PreflightCheck } from "@aether/cloud/internal/contract/provider";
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

it("a pool may have another processor than the members only with a bundle of its own, which is checked", async () => {
  const bundle = `processor = "arm64"\nbundle_url = "https://example.com/arm.tar.gz#sha256=${"0".repeat(64)}"`;
  const imageFor = (processor: string) => [{ ...passed("the image", "debian-12"), processors: [processor] }];
  async function refusalsWith(more: string, ofBundle: readonly PreflightCheck[] = []): Promise<readonly string[]> {
    const text = `${clusterFileTemplate({ provider: "hetzner", name: "shop" })}\n[[pools]]\nname = "arm"\ninstance_type = "cax21"\n${more}`;
    const parsed = parseClusterFile(text, { env: {}, readSecret: () => undefined });
    const settings = "ok" in parsed ? parsed.ok.machines! : expect.unreachable();
    const checks = await checkPools(
      settings,
      imageFor("x86"),
      async () => imageFor("arm"),
      async () => ofBundle,
    );
    return checks.filter(({ ok }) => !ok).map(({ check }) => check);
  }
  expect(await refusalsWith("")).toEqual(["pool arm: the processor"]);
  expect(await refusalsWith(bundle)).toEqual([]);
  expect(await refusalsWith(bundle, [refused("the bundle", "404", "")])).toEqual(["pool arm: the bundle"]);
});
