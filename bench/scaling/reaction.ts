/** Seconds from a step of load until scaling has decided, and until the new instances are ready, with the default windows. */
import { rmSync, writeFileSync } from "node:fs";
import { ScalingSite } from "@aether/cli/internal/delivery/scaling/testing/site";
import { pause, type Stage } from "../stage.ts";
import type { Reaction } from "./tables.ts";

/** Longer than the panic window, so that it is full of the load before the step. */
const settleMs = 7_000;

export async function measureReactions(stage: Stage): Promise<readonly Reaction[]> {
  const site = stage.watch(new ScalingSite(1));
  await site.form();
  const { code, stderr } = await site.deploy(`[scaling]\nmax_instances = 2\n${site.web}${site.worker}`);
  if (code !== 0) throw new Error(`aether deploy: ${stderr}`);
  const burn = (): (() => void) => {
    writeFileSync(site.at("busy"), "");
    return () => rmSync(site.at("busy"));
  };
  const steps = [
    { service: "web", step: "0 to 12 clients, for an instance that takes 4", begin: () => site.load(12) },
    { service: "worker", step: "idle to all of its CPU", begin: burn },
  ];
  await pause(settleMs);
  const reactions = [];
  for (const { service, step, begin } of steps) {
    const began = Date.now();
    const end = begin();
    const { scaled } = await site.until(service, "a second instance is ready", ({ live }) => live?.ready === 2).finally(end);
    const readyMs = Date.now() - began;
    const decidedMs = (scaled?.at ?? Number.NaN) - began;
    reactions.push({ step, rule: scaled?.cause.split(":")[0] ?? "", decidedMs, readyMs });
  }
  await stage.end(site);
  return reactions;
}
