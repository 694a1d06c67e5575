/** The cases of Ironic, Metal3 and Tinkerbell in fixtures/cases/machines, read as a fleet file. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { resolveRootDisk } from "../objects/disks.ts";
import { fileKeyOf } from "../objects/keys.ts";
import { matchRules } from "../objects/enrollment-rule-matching.ts";
import { checked } from "../objects/traits.ts";
import type { Disk, MachineInventory } from "../hardware/inventory.ts";
import { aDisk, aNic, anInventory } from "../hardware/testing/inventories.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import { applyText, faultsIn, fleetIn } from "./testing/files.ts";

interface Case {
  readonly id: string;
  readonly hints: object;
  readonly match: object | null;
  readonly expected: unknown;
  readonly chassisSerial: string;
  readonly facts: { cpus?: number; product?: string; address?: string; secureBoot?: boolean; sizes?: number[] };
}
const suite = (name: string) =>
  JSON.parse(readFileSync(new URL(`../../../../../fixtures/cases/machines/${name}.json`, import.meta.url), "utf8")) as {
    cases: Case[];
    disks: Partial<Disk>[];
  };

const policyText = (policy: object) => JSON.stringify({ disk_policies: { p: policy } });
const policyOf = (policy: object) => fleetIn(policyText(policy)).diskPolicies!["p"]!;

function outcomeOf(match: object | null, inventory: MachineInventory): string {
  const bench = readyCluster(1);
  const text = JSON.stringify({ classes: { c: {} }, rules: match && { r: { class: "c", match } } });
  if (faultsIn(text).length > 0) return "refused";
  applyText(bench, text);
  return matchRules(bench.world, inventory).outcome;
}

it.each(suite("hint-parsing").cases)("$id parses $hints", ({ hints, expected }) => {
  const normal = Object.entries(
    faultsIn(policyText({ root: hints })).length > 0 ? { refused: true } : policyOf({ root: hints }).root,
  ).map(([name, hint]) => {
    if (typeof hint === "boolean") return [name, hint];
    const { operator, values } = checked(hint, name === "size" ? "number" : "text");
    return [fileKeyOf(name), `${operator} ${values.join(" ")}`];
  });
  expect(Object.fromEntries(normal)).toEqual(
    expected === null ? { refused: true } : JSON.parse(decodeURIComponent(JSON.stringify(expected))),
  );
});

it.each(suite("hint-matching").cases)("$id finds $expected", ({ hints, expected }) => {
  expect(resolveRootDisk(policyOf({ root: hints }), suite("hint-matching").disks.map(aDisk))).toMatchObject({
    disk: { name: expected },
  });
});

it.each(suite("metal3-hints").cases)("$id reads Metal3's $hints", ({ hints, expected }) => {
  expect(policyOf({ rootDeviceHints: hints })).toEqual(policyOf({ root: expected }));
});

it.each(suite("rule-operators").cases)("$id holds $match against $facts", ({ match, facts, expected }) => {
  const { cpu, dmi, firmware } = anInventory();
  const inventory = anInventory(1, {
    cpu: { ...cpu, count: facts.cpus ?? 1 },
    dmi: { ...dmi, product: facts.product ?? "" },
    firmware: { ...firmware, secureBoot: facts.secureBoot ?? false },
    nics: [aNic({ addresses: facts.address === undefined ? [] : [facts.address] })],
    disks: (facts.sizes ?? []).map((size) => aDisk({ bytes: size * 2 ** 30 })),
  });
  expect(outcomeOf(match, inventory)).toBe(expected === true ? "matched" : "none");
});

it.each(suite("rule-enrollment").cases)("$id with $match is $expected", ({ match, chassisSerial, expected }) => {
  expect(outcomeOf(match, anInventory(1, { dmi: { ...anInventory().dmi, chassisSerial } }))).toBe(expected);
});
