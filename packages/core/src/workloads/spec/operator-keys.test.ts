import { expect, it } from "vitest";
import { operatorKeysBesideTemplate, operatorKeysInTemplate } from "./operator-keys.ts";
import { specOf } from "./testing/specs.ts";

it("an operator's key is found in the template alone, which is all that the check of a tenant's shell has", () => {
  const spec = specOf({}, { cpuLimitMillis: 500 });
  expect(operatorKeysInTemplate(spec.template)).toEqual(["cpu_limit, which no quota counts"]);
  expect(operatorKeysBesideTemplate(spec)).toEqual([]);
});
