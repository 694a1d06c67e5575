import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function convert(keys: string, running?: Template) {
  const file = projectWith({ "compose.yaml": `services: { queue: { image: queue, ${keys} } }` });
  const destination = { volumes: [], running: new Map(running && [["queue", running]]) };
  const { blueprint } = importProject(
    { args: { file }, texts: () => [] } as unknown as Invocation,
    {},
    {},
    undefined,
    destination,
  );
  return blueprint.services.map(({ workload }) => toSpec(workload.file, {}).template)[0];
}

it("a service with data that runs under its instance's name keeps that, until its file asks below x-aether", () => {
  expect(convert("hostname: two", convert("hostname: one"))?.container?.hostname).toBe("two");
  expect(convert("hostname: two", convert("volumes: [/data]"))?.container?.hostname).toBeUndefined();
  expect(convert("hostname: two, x-aether: { hostname: two }", convert("volumes: [/data]"))?.container?.hostname).toBe("two");
});
