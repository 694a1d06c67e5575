/** An export can say all that a blueprint can. The blueprints grow key by key from the tables of the reference, so a new key is tried too. */
import * as fc from "fast-check";
import { parse, stringify } from "smol-toml";
import { expect, it } from "vitest";
import { isTable, type Table } from "../../config/toml/file.ts";
import { scalingKeys } from "../../delivery/blueprint/scaling.ts";
import { applicationKeys, deploymentKeys, jobKeys, routeKeys, serviceKeys, stepKeys } from "../../delivery/blueprint/schema.ts";
import { applicationVolumeKeys } from "../../delivery/blueprint/volumes.ts";
import { Strategy } from "../../delivery/release/rollout.ts";
import { parseDocument } from "../../metal/fleet-file/read.ts";
import { sectionsByName, topKeys, type Keys } from "../../workloads/file/schema.ts";
import { toSpec, type Pinned } from "../../workloads/file/to-spec.ts";
import { readFiles, type Pins } from "./read.ts";
import { writeObject } from "./write.ts";

/** Sets one key. `path` leads to its table, with 0 for the first entry of a list. */
interface Edit {
  readonly path: string;
  readonly name: string;
  readonly value: unknown;
}

const blueprintTables: Readonly<Record<string, Keys>> = {
  "": applicationKeys,
  "services.0": serviceKeys,
  "services.0.routes.0": routeKeys,
  "jobs.0": jobKeys,
  "volumes.0": applicationVolumeKeys,
  deployment: deploymentKeys,
  "deployment.steps.0": stepKeys,
  "services.0.scaling": scalingKeys,
};

/** Any key may be one that `false` turns off. The reader refuses the others. */
const listEdits = (path: string, keys: Keys): readonly Edit[] =>
  Object.entries(keys).flatMap(([name, { example }]) =>
    [parse(`a = ${example}`)["a"], false].map((value) => ({ path, name, value })),
  );

const listWorkloadEdits = (path: string): readonly Edit[] => [
  ...listEdits(path, topKeys),
  ...Array.from(sectionsByName, ([name, { keys, entriesMax }]) => [
    { path, name, value: false },
    ...listEdits(`${path}.${name}${entriesMax === undefined ? "" : ".0"}`, keys),
  ]).flat(),
];

const blueprintEdits: readonly Edit[] = [
  ...Object.entries(blueprintTables).flatMap(([path, keys]) => listEdits(path, keys)),
  ...Strategy.literals.map((value) => ({ path: "deployment", name: "strategy", value })),
  ...["health", "failover"].map((name) => ({ path: "services.0", name, value: false })),
];
const workloadEdits = ["services.0", "jobs.0"].flatMap(listWorkloadEdits);

/** The examples of the reference name `api`, `ssh` and `production`. */
const blueprintWith = (service: string, rest = ""): Table =>
  parse(`name = "shop"
stages.production = {}
${rest}
[[services]]
name = "web"
${service}
[[services]]
name = "api"
command = "serve"
[[jobs]]
name = "migrate"
command = "migrate"
before = ["web"]`);

const routed = 'ports = [{ name = "http" }, { name = "ssh" }]\nroutes = [{ host = "shop.example.com" }]';
const guarded = 'routes = [{ host = "www.example.com", tls = "acme", password_secret = "shop/visitors" }]';
const mounting = 'volumes = [{ name = "uploads", path = "/uploads" }]';
const beginnings = [
  blueprintWith(`command = "serve"\n${routed}\nconcurrency = 8\nscaling.max_instances = 10`, 'deployment.strategy = "canary"'),
  blueprintWith('command = "serve"\nroutes = [{}]'),
  blueprintWith(
    `command = "serve"\ninstances = 3\n${guarded}`,
    'deployment = { strategy = "canary", steps = [{ percent = 5 }] }',
  ),
  blueprintWith(`image = "registry.test/web:1"\n${mounting}`, 'volumes = [{ name = "uploads", size = "1GiB" }]'),
  blueprintWith(
    `image = "registry.test/web:1"\n${mounting}`,
    'volumes = [{ name = "uploads", size = "1GiB", driver = "nfs", location = "nas:/a" }]',
  ),
];

function applyEdit(tree: Table, { path, name, value }: Edit): Table {
  const copy = structuredClone(tree);
  const steps = path === "" ? [] : path.split(".");
  let table = copy;
  for (const [at, step] of steps.entries()) {
    if (!isTable(table[step]) && !Array.isArray(table[step])) table[step] = steps[at + 1] === "0" ? [] : {};
    table = table[step] as Table;
  }
  table[name] = value;
  return copy;
}

const pin = (name: string) => ({ digest: "sha256:0", name });
const pins: Pins = {
  spec: ({ file, sources }) =>
    toSpec(
      file,
      Object.fromEntries(
        sources.map(({ key, from, text }) => [key, from === "registry" ? { reference: text } : pin(text)]),
      ) as Pinned,
    ),
  policy: ({ policy, model }) => ({ ...policy, model: model === undefined ? null : pin(model.text) }),
};

function read(tree: Table) {
  const text = stringify(tree);
  const document = parseDocument("shop.toml", text);
  if ("message" in document) throw new Error(document.message);
  const around = () => ({ env: {}, isFile: () => true, readText: () => "A=1" });
  return readFiles([{ ...document, text }], { around });
}

/** These steer one deployment, and are no part of the application that it leaves. `ofApplication` holds only a volume's `from`. */
const ofOneDeployment = new Set(["renames", "relatives", "confirm"]);
function withoutOrders(name: string, value: unknown): unknown {
  if (name === "ofApplication") return {};
  return ofOneDeployment.has(name) ? undefined : value;
}

function declare(tree: Table): Table {
  const { objects, faults } = read(tree);
  expect(faults, stringify(tree)).toEqual([]);
  return JSON.parse(JSON.stringify(objects[0]?.build(pins) ?? {}, withoutOrders)) as Table;
}

const isValid = (tree: Table): boolean => read(tree).faults.length === 0;

function expectRoundTrip(tree: Table): void {
  const spec = declare(tree);
  const keys = writeObject({ kind: "application", name: "shop", spec }, { nameOf: ({ name }) => name, isExport: true });
  expect(declare({ name: tree["name"], ...keys }), stringify(tree)).toEqual(spec);
}

it("each key of a blueprint comes back from its export", { timeout: 120_000 }, () => {
  const untried = new Set(blueprintEdits.map(({ path, name }) => `${path} ${name}`));
  for (const edit of blueprintEdits) {
    const tree = beginnings.map((beginning) => applyEdit(beginning, edit)).find(isValid);
    if (tree === undefined) continue;
    expectRoundTrip(tree);
    untried.delete(`${edit.path} ${edit.name}`);
  }
  expect([...untried], "no beginning takes these keys").toEqual([]);
});

it("any keys together come back from their export", { timeout: 120_000 }, async () => {
  const someOf = (edits: readonly Edit[]) => fc.shuffledSubarray([...edits], { minLength: 25, maxLength: 25 });
  await fc.assert(
    fc.property(fc.constantFrom(...beginnings), someOf(blueprintEdits), someOf(workloadEdits), (beginning, own, others) => {
      let tree = beginning;
      for (const edit of [...own, ...others]) {
        const edited = applyEdit(tree, edit);
        if (isValid(edited)) tree = edited;
      }
      expectRoundTrip(tree);
    }),
    { numRuns: 12, seed: 1, endOnFailure: true },
  );
});
