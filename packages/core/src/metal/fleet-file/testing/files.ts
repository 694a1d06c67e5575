/** Fleet files for tests. */
import { ArtifactTagged } from "../../../workloads/artifact/events.ts";
import type { Rejection } from "../../../kernel/command.ts";
import type { Identity } from "../../../kernel/event.ts";
import { operator, type Done, type RulesBench } from "../../../testing/rules-bench.ts";
import { ApplyFleet } from "../commands.ts";
import { buildFleetSpec, kinds, type FleetSpec } from "../kinds.ts";
import { planFleet } from "../plan.ts";
import { parseDocument, readTables, type Document } from "../read.ts";

export function readFleet(documents: readonly Document[]) {
  const { found, faults } = readTables(documents, kinds);
  const fleet = buildFleetSpec((kind) => Array.from(found.get(kind) ?? [], ([name, { spec }]) => [name, spec] as const));
  return { fleet, faults };
}

/** "LINE: message". */
export function faultsIn(text: string): readonly string[] {
  const document = parseDocument("f", text);
  return ("tree" in document ? readFleet([document]).faults : [document]).map(({ line, message }) => `${line}: ${message}`);
}

/** Throws on a fault. */
export function fleetIn(text: string): FleetSpec {
  const document = parseDocument("f", text);
  const { fleet, faults } = "tree" in document ? readFleet([document]) : { fleet: {}, faults: [document] };
  if (faults.length > 0) throw new Error(JSON.stringify(faults));
  return fleet;
}

/** Plans and applies. */
export function applyText(bench: RulesBench, text: string, prune = false, actor: Identity = operator): Done | Rejection {
  const objects = fleetIn(text);
  return bench.try(ApplyFleet.of("fleet", { objects, prune, revision: planFleet(bench.world, objects, prune).revision }), actor);
}

/** Gives its digest, which is the digit 64 times. */
export function addArtifact(bench: RulesBench, name: string, version: string, digit: string, uploaded = 1): string {
  const digest = `sha256:${digit.repeat(64)}`;
  const tag = { name, version, file: "system.img", temporary: false, uploaded, by: "operator:ops", bytes: 1 };
  bench.world.apply([ArtifactTagged.of(digest, tag)], { actor: operator });
  return digest;
}
