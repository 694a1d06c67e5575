import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function convert(keys: string, running?: Template) {
  const file = projectWith({ "compose.yaml": `services: { queue: { image: queue, ${keys} } }` });
  const destination = { volumes: [], running: new Map(running && [["queue", running]]) };
  const { blueprint, hostNameDoubts } = importProject(
    { args: { file }, texts: () => [] } as unknown as Invocation,
    {},
    {},
    undefined,
    destination,
  );
  return {
    template: blueprint.services.map(({ workload }) => toSpec(workload.file, {}).template)[0],
    asks: hostNameDoubts.size > 0,
  };
}

it.each([
  ["hostname: one", "hostname: two", false],
  ["", "hostname: two", false],
  ["volumes: [/data]", "hostname: two", true],
  ["volumes: [/data]", "hostname: two, x-aether: { hostname: two }", false],
])("a service that runs with { %s } gets { %s }, and a person is asked first: %s", (before, keys, asks) => {
  expect(convert(keys, convert(before).template)).toMatchObject({ template: { container: { hostname: "two" } }, asks });
});
