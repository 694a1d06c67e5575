/**
 * What an instance may use. `template.resources` is what is reserved for it, which auctions and quotas count. That is also its limit, unless
 * the template has another. Agents and the dashboard load this file, so it imports nothing of Effect.
 */
import type { Fault } from "../../config/toml/file.ts";
import type { Template } from "./spec.ts";

export type Sized = Pick<Template, "resources" | "cpuLimitMillis" | "memoryLimitBytes">;

/** 0: no limit. */
export const limitsOf = ({ resources, cpuLimitMillis, memoryLimitBytes }: Sized) => ({
  cpuMillis: cpuLimitMillis ?? resources.cpuMillis,
  memoryBytes: memoryLimitBytes ?? resources.memoryBytes,
});

/** The limits that the template states apart from its reservation, as people write them. */
export const listLimitKeys = ({ cpuLimitMillis, memoryLimitBytes }: Sized): readonly string[] => [
  ...(cpuLimitMillis === undefined ? [] : ["cpu_limit"]),
  ...(memoryLimitBytes === undefined ? [] : ["memory_limit"]),
];

/** What counts as 100 % of an instance's CPU for autoscaling: its limit. Without one it is its reservation, but at least one core. */
export const fullLoadMillis = (template: Sized): number =>
  limitsOf(template).cpuMillis || Math.max(1_000, template.resources.cpuMillis);

/** Such as "no cpu limit" and "memory up to 2 GiB". Empty if the reservation is the limit. */
export function describeLimits({ cpuLimitMillis, memoryLimitBytes }: Sized, sizeText: (bytes: number) => string): string[] {
  const describe = (name: string, limit: number | undefined, text: (amount: number) => string): string[] => {
    if (limit === undefined) return [];
    return [limit === 0 ? `no ${name} limit` : `${name} up to ${text(limit)}`];
  };
  return [
    ...describe("cpu", cpuLimitMillis, (millis) => String(millis / 1_000)),
    ...describe("memory", memoryLimitBytes, sizeText),
  ];
}

/** Paths are fields of the template. */
export function* limitFaults(template: Template): Iterable<Fault> {
  const { kind, resources } = template;
  const limits = [
    { field: "cpuLimitMillis", key: "cpu", reserved: resources.cpuMillis },
    { field: "memoryLimitBytes", key: "memory", reserved: resources.memoryBytes },
  ] as const;
  for (const { field, key, reserved } of limits) {
    const limit = template[field];
    if (limit === undefined) continue;
    if (kind === "vm") yield { path: [field], message: `a machine has just its ${key}`, hint: `leave ${key}_limit out` };
    else if (limit !== 0 && limit < reserved)
      yield { path: [field], message: `${key}_limit is below ${key}, which is reserved`, hint: `write a smaller ${key}` };
  }
}
