/** JSON Schemas of the files, for editors. They know keys, types and meanings; `aether validate` checks the rest. */
import * as Schema from "effect/Schema";
import { sections as clusterSections } from "../../config/cluster-schema.ts";
import type { KeyDoc } from "../../config/cluster-values.ts";
import { scalingKeys } from "../../delivery/blueprint/scaling.ts";
import * as blueprint from "../../delivery/blueprint/schema.ts";
import { fleetJsonSchema } from "../../metal/fleet-file/reference.ts";
import { sectionsByName, topKeys, type Key, type Keys } from "../../workloads/file/schema.ts";
import { fleetTables } from "./read.ts";

type Properties = Readonly<Record<string, object>>;

const tableOf = (properties: Properties) => ({ type: "object", properties, additionalProperties: false });
const listOf = (items: object) => ({ type: "array", items });
const fileOf = (title: string, properties: Properties) => ({
  $schema: "http://json-schema.org/draft-07/schema#",
  title: `Aether ${title}`,
  ...tableOf(properties),
});

/** Any value may be written as `"${env:NAME}"`. */
const orReference = (json: object) => ({ anyOf: [json, { type: "string", pattern: String.raw`\$\{env:` }] });

function writtenForm({ json, schema }: Key): object {
  return json ?? Schema.toJsonSchemaDocument(Schema.toEncoded(schema)).schema;
}

const propertiesOf = (keys: Keys): Properties =>
  Object.fromEntries(
    Object.entries(keys).map(([name, key]) => [name, { description: key.doc, ...orReference(writtenForm(key)) }]),
  );

function workloadProperties(without: readonly string[] = []): Properties {
  const sections = Array.from(sectionsByName, ([name, { doc, keys, entriesMax }]): [string, object] => {
    const table = tableOf(propertiesOf(keys));
    return [name, { description: doc, ...(entriesMax === undefined ? table : listOf(table)) }];
  });
  const keys = propertiesOf({ ...topKeys, instances: topKeys.replicas });
  return Object.fromEntries([...Object.entries(keys), ...sections].filter(([name]) => !without.includes(name)));
}

function blueprintProperties(): Properties {
  const steps = listOf(tableOf(propertiesOf(blueprint.stepKeys)));
  const shared = {
    deployment: tableOf({ ...propertiesOf(blueprint.deploymentKeys), steps }),
    scaling: tableOf(propertiesOf(scalingKeys)),
  };
  const service = {
    ...workloadProperties(Object.keys(blueprint.foreignKeys)),
    ...propertiesOf(blueprint.serviceKeys),
    ...shared,
    routes: listOf(tableOf(propertiesOf(blueprint.routeKeys))),
  };
  return {
    ...propertiesOf({ ...blueprint.applicationKeys, environment: topKeys.environment }),
    ...shared,
    services: listOf(tableOf(service)),
    jobs: listOf(tableOf({ ...workloadProperties(["tenant"]), ...propertiesOf(blueprint.jobKeys) })),
    stages: { description: "What differs in each stage.", type: "object", additionalProperties: { type: "object" } },
  };
}

const clusterTypes: Readonly<Record<KeyDoc["type"], object>> = {
  text: { type: "string" },
  "whole number": { type: "integer" },
  "true or false": { type: "boolean" },
  "list of texts": listOf({ type: "string" }),
  table: { type: "object" },
};

function clusterProperties(): Properties {
  const sections = Array.from(clusterSections.values(), ({ name, doc, keys }): [string, object] => {
    const described = Array.from(keys, ([key, about]) => [
      key,
      { description: about.doc, ...orReference(clusterTypes[about.type]) },
    ]);
    const table = tableOf(Object.fromEntries(described) as Properties);
    return [name, { description: doc, ...(name === "hosts" ? listOf(table) : table) }];
  });
  return Object.fromEntries(sections);
}

export const jsonSchemas: Readonly<Record<string, () => object>> = {
  workload: () => fileOf("workload file", workloadProperties()),
  blueprint: () => fileOf("blueprint", blueprintProperties()),
  fleet: () => fleetJsonSchema(fleetTables),
  cluster: () => fileOf("cluster file", clusterProperties()),
};
