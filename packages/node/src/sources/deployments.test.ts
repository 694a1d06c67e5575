/** Exports and owners while the real controllers release an application. */
import { expect, it } from "vitest";
import { registry } from "@aether/core/internal/registry";
import { ApplyObjects } from "@aether/core/internal/sources/apply/commands";
import { planObjects } from "@aether/core/internal/sources/apply/plan";
import { ownerships } from "@aether/core/internal/sources/ownership/state";
import { exportTexts, objectsIn, type Texts } from "@aether/core/internal/sources/testing/files";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { serviceText, Site } from "../delivery/deployments/testing/site.ts";
import { finish } from "@aether/core/internal/kernel/steps";

it("an owned application is released, scaled and rolled back, and its export changes nothing at any step", async () => {
  const site = new Site();
  const planOf = (texts: Texts, more: object = {}) => {
    const request = { objects: objectsIn(texts, site.world, operator), ...more };
    const planned = finish(
      planObjects(registry, site.world, request, {
        actor: operator,
        at: site.clock.now(),
        bits: "0".repeat(32),
      }),
    );
    if ("rejected" in planned) throw new Error(planned.message);
    return { ...planned, request };
  };
  const passUnchanged = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left -= 2) {
      expect(planOf(exportTexts(site.world, operator))).toMatchObject({ events: [], plan: { faults: [] } });
      await site.pass(2_000);
    }
  };
  const release = (number: number): void => {
    const text = serviceText(
      number,
      'deployment = { strategy = "canary", hold = "2s", steps = [{ percent = 25, observe = "10s" }] }',
    );
    const { request, plan } = planOf({ "shop.toml": `name = "shop"\n${text}` }, { owner: "ci" });
    expect(site.refusal(ApplyObjects.of("objects", { ...request, revision: plan.revision }))).toBe("accepted");
  };
  const drift = () => site.world.get(ownerships, "application/shop")?.row.drift;

  release(1);
  await passUnchanged(14);
  release(2);
  await passUnchanged(90);
  site.must("ScaleService", "web", { total: 5, cause: "load" });
  await passUnchanged(14);
  expect([site.running(), drift()]).toEqual(["web-r2 ×5", null]);

  expect(site.refusal(site.command(serviceText(3)))).toBe("conflict: application shop belongs to the owner ci");
  site.must("RevertService", "web", {});
  await passUnchanged(30);
  expect([site.running(), drift()]).toMatchObject(["web-r3 ×5", { command: "RevertService" }]);
  expect(exportTexts(site.world, operator)["application-shop.toml"]).toContain('RELEASE = "1"');
}, 120_000);
