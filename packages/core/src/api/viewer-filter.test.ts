import * as Schema from "effect/Schema";
import type * as SchemaAST from "effect/SchemaAST";
import { expect, it } from "vitest";
import { RestorePartStaged } from "../cluster/restoration/events.ts";
import { hasPrivateFields } from "../kernel/private-fields.ts";
import { registry } from "../registry.ts";
import { sections, topKeys } from "../workloads/spec/keys/table.ts";
import type { WorkloadKeys } from "../workloads/spec/keys/declaration.ts";
import { specOf } from "../workloads/spec/testing/specs.ts";
import { WorkloadDeclared } from "../workloads/workload/events.ts";
import { allRoutes } from "./routes.ts";
import { hideAnswer, hideEntry } from "./viewer-filter.ts";

const viewersRoutes = allRoutes.filter(({ roles }) => roles.includes("viewer"));

function* findUnmarkedJson(ast: SchemaAST.AST, path: string): Generator<string> {
  if ([ast, ...(ast.checks ?? [])].some(({ annotations }) => annotations?.["privacy"] !== undefined)) return;
  if (ast._tag === "Objects") {
    for (const { name, type } of ast.propertySignatures) yield* findUnmarkedJson(type, `${path}.${String(name)}`);
    for (const { type } of ast.indexSignatures) yield* findUnmarkedJson(type, `${path}.*`);
  } else if (ast._tag === "Arrays") for (const item of [...ast.elements, ...ast.rest]) yield* findUnmarkedJson(item, path);
  else if (ast._tag === "Union") for (const each of ast.types) yield* findUnmarkedJson(each, path);
  else if (hasPrivateFields(Schema.make(ast))) yield path;
}

it("each field of any JSON, in an event or in an answer to viewers, says what it holds", () => {
  const schemas = [
    ...viewersRoutes.flatMap(({ path, raw, success }) => (raw === undefined ? { name: path, schema: success } : [])),
    ...registry.nouns.flatMap(({ events }) => events.map(({ type, payload }) => ({ name: type, schema: payload?.() }))),
  ];
  const unmarked = schemas.flatMap(({ name, schema = Schema.Unknown }) => [...findUnmarkedJson(schema.ast, name)]);
  expect(unmarked, "viewers get these as (hidden): mark each with privateField or publicField").toEqual([]);
});

it("a route that writes its own answer is open to viewers only if it hides values by itself, or has none", () => {
  expect(viewersRoutes.flatMap(({ path, raw }) => (raw === undefined ? [] : path)).toSorted()).toEqual([
    "/metrics",
    "/openapi.json",
    "/v1/dashboard/tunnel",
    "/v1/events",
    "/v1/member/log",
    "/v1/overview",
    "/v1/overview/stream",
    "/v1/stream",
    "/v1/workloads/{name}/logs",
  ]);
});

it("each key of a workload file that can take a secret is private, since people write the value itself there too", () => {
  const tables: readonly WorkloadKeys[] = [topKeys, ...Object.values(sections).map(({ keys }) => keys)];
  const open = tables.flatMap((keys) =>
    Object.entries(keys).flatMap(([name, { secret, isCommand, stored }]) =>
      (secret ?? isCommand) && stored?.schema !== undefined && !hasPrivateFields(stored.schema) ? name : [],
    ),
  );
  // These take nothing but a reference.
  expect(open.filter((name) => !/password|key|secret/.test(name))).toEqual([]);
});

it("hides unmarked JSON, and all fields of an event that it does not know", () => {
  expect(hideAnswer(Schema.Struct({ more: Schema.Unknown }), { more: { key: "hush" } })).toEqual({ more: "(hidden)" });
  expect(hideEntry({ events: [{ type: "Novel", v: 1, id: "a", key: "hush" }] }).events).toEqual([
    { type: "Novel", v: 1, id: "a" },
  ]);
});

it("shows names, programs and references, also in the events that a restore has staged", () => {
  const environment = { A: "hush", B: "${secrets:b}", C: "pg://u:hush@${services:db}/${DB:-hush}" };
  const declared = WorkloadDeclared.of("web", {
    spec: specOf({}, { command: ["serve", "--key", "hush"], environment }),
  });
  const [staged] = hideEntry({ events: [RestorePartStaged.of("r", { things: [], events: [declared] })] }).events;
  const template = {
    command: ["serve", "(hidden)"],
    environment: { A: "(hidden)", B: "${secrets:b}", C: "(hidden) ${services:db}" },
  };
  expect(staged).toMatchObject({ events: [{ spec: { template } }] });
});

it("hides a host's journal, and leaves an entry without private values as it is", () => {
  const reported = { type: "TargetReported", v: 1, id: "a", evidence: [{ title: "journal", text: "password=hush" }] };
  expect(hideEntry({ events: [reported] }).events).toMatchObject([{ evidence: [{ title: "journal", text: "(hidden)" }] }]);
  const entry = { events: [{ type: "SettingChanged", v: 1, id: "a", value: { limit: 1 }, description: "" }] };
  expect(hideEntry(entry)).toBe(entry);
});

it.each([
  [
    "its health check failed: GET /up?key=hush was answered with 503",
    "its health check failed: the request was answered with 503",
  ],
  ["the probe curl -u a:hush localhost fails: exit 7", "the probe curl fails: exit 7"],
  ['a change of web set command from ["serve", "hush"] to ["serve", "hu…, memory', "a change of web set command"],
  ['release 2 of web changed cpu from 1 to 2, health.path to "/hush"', "release 2 of web changed cpu from 1 to 2, health.path"],
])("takes the value out of a message that 0.8.0 has stored: %s", (stored, shown) => {
  expect(hideAnswer(Schema.Struct({ text: Schema.String }), { text: stored })).toEqual({ text: shown });
});
