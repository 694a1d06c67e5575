/**
 * A recovery, or a restore into another cluster, moves agents to a cluster with a new id and another log. The generation is a number that
 * grows with each such move, so that agents can tell the newer cluster. There is one row, from the first agent token on.
 */
import { agents } from "../agent/state.ts";
import { theCluster } from "../cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { GenerationEvent } from "./events.ts";

export interface GenerationRow {
  readonly generation: number;
  /** The cluster that began it; null after a restore has brought another cluster's agents. */
  readonly clusterId: string | null;
  /** The ids of the first clusters from which this one's agents descend, ascending. */
  readonly origins: readonly string[];
  /** All agents have said what runs on them, or an operator gave up on the rest. */
  readonly settled: boolean;
}

export const generationId = "current";
export const generations: Table<GenerationRow> = { name: "generation" };

/** Undefined until this cluster has begun one: it serves no agent before. */
export function currentGeneration(world: World): GenerationRow | undefined {
  const row = world.get(generations, generationId)?.row;
  return row?.clusterId === theCluster(world)?.row.clusterId ? row : undefined;
}

/** Whether work may be placed, stopped and deleted. */
export const isSettled = (world: World): boolean => currentGeneration(world)?.settled === true;
export const unsettledRefusal = (): Rejection =>
  reject("conflict", "not all agents have reported since the recovery", "see: aether cluster status");

/** How many agents have sent no receipt in this generation. */
export const unreported = (world: World, generation: number): number =>
  world.countBy(agents, "standing", "active") - world.countBy(agents, "generation", String(generation));

export function evolveGeneration(row: GenerationRow | undefined, event: GenerationEvent): GenerationRow {
  switch (event.type) {
    case "GenerationBegun":
      return {
        generation: event.generation,
        clusterId: event.clusterId,
        origins: row?.origins ?? [event.clusterId],
        settled: row === undefined,
      };
    case "GenerationInherited":
      return { generation: row?.generation ?? 1, clusterId: null, origins: event.origins, settled: false };
    case "GenerationSettled":
      if (row === undefined) throw new Error("no generation has begun");
      return { ...row, settled: true };
  }
}
