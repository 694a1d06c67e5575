/** Agents load this file, so it imports no Schema. */
import type { Template } from "./spec.ts";

export interface Ulimit {
  readonly name: string;
  readonly soft: number;
  readonly hard: number;
}

export const unlimited = -1;

/** A single number stands for both limits. */
export const listUlimits = ({ container }: Pick<Template, "container">): readonly Ulimit[] =>
  Object.entries(container?.ulimits ?? {}).map(([name, limit]) =>
    typeof limit === "number" ? { name, soft: limit, hard: limit } : { name, ...limit },
  );
