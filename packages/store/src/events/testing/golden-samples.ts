/** One event of every type in its current version and under each of its names, from `testing/samples.ts` of each noun's folder. */
import { globSync } from "node:fs";
import { join } from "node:path";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { registry } from "@aether/core/internal/registry";

const core = join(import.meta.dirname, "../../../../core/src");
const load = (path: string) => import(join(core, path)) as Promise<{ readonly samples: readonly DomainEvent[] }>;
const modules = await Promise.all(globSync("*/*/testing/samples.ts", { cwd: core }).map(load));

export const goldenSamples: readonly DomainEvent[] = modules
  .flatMap(({ samples }) => samples)
  .flatMap((event) => {
    const formerly = registry.event(event.type)?.formerly;
    return formerly === undefined ? [event] : [event, { ...event, type: formerly }];
  });
