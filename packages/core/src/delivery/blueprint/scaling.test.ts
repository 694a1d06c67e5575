import { expect, it } from "vitest";
import { policyDefaults } from "../scaling/policy.ts";
import { parseBlueprint } from "./parse.ts";

const around = {
  env: {},
  isFile: (path: string) => path === "./load.onnx",
  readText: () => ({ cause: "there is no such file" }),
};
const web = '[[services]]\nname = "web"\ncommand = ["web"]\nroutes = [{ path = "/" }]\n';
const worker = '[[services]]\nname = "worker"\ncommand = ["work"]\n';

function read(text: string) {
  const parsed = parseBlueprint(`name = "shop"\n${text}`, around);
  return "ok" in parsed ? parsed.ok.services : parsed.errors.map(({ line, message }) => `${line}: ${message}`);
}

it("[scaling] is for all services, and [services.scaling] overrides it", () => {
  const own = 'concurrency = 10\n[services.scaling]\nmin_instances = 2\nmodel = "./load.onnx"\n';
  expect(read(`[scaling]\nmax_instances = 9\nlatency = "300ms"\n${web}${own}${worker}instances = 3`)).toMatchObject([
    {
      settings: { instances: 2, scaling: { ...policyDefaults, min: 2, max: 9, queue: 7, latencyMs: 300 } },
      scaling: { model: { from: "file", text: "./load.onnx" } },
    },
    { settings: { instances: 3, scaling: { min: 3, max: 9, queue: null, latencyMs: null } } },
  ]);
});

it("a service scales only when a table says so", () => {
  for (const text of [web, `[scaling]\nmax_instances = 9\n${web}scaling.enabled = false`])
    expect(read(text)).toEqual([expect.objectContaining({ scaling: undefined })]);
});

it.each([
  [`[scaling]\ncpu = 0.5\n${web}`, "2: max_instances is missing"],
  [`[scaling]\nmax_instances = 2\n${web}instances = 3`, "3: max_instances is below 3"],
  [`${web}[services.scaling]\nmax_instances = 9\ncpu = 70`, "8: cpu must be a number from 0.05 to 0.9"],
  [`${web}[services.scaling]\nmax_instances = "many"`, "7: max_instances must be a whole number"],
  [`${web}[services.scaling]\nmax_instances = 9\ncooldown = "1m"`, "8: cooldown is not known"],
  [`${web}instances = 1\n[services.scaling]\nmax_instances = 9\nmin_instances = 2`, "9: min_instances is above instances"],
  [`${web}[services.scaling]\nmax_instances = 9\npanic_window = "2m"`, "8: panic_window is longer"],
  [`${web}[services.scaling]\nmax_instances = 9\nmodel = "./lost.onnx"`, "8: there is no file ./lost.onnx"],
  [`${worker}[services.scaling]\nmax_instances = 9\nqueue = 4`, "7: queue is counted by the entrances"],
])("names the line of fault %#", (text, fault) => {
  expect(read(text)).toEqual([expect.stringContaining(fault)]);
});
