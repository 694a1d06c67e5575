import { expect, it } from "vitest";
import type { Task } from "../../runtime/runtime.ts";
import type { TaskContext } from "../task-context.ts";
import { UsedServicesHook } from "./used-services.ts";

it("a start that goes on no longer says that it waits for a service", () => {
  let awaited: string | undefined;
  const report = { message: "" };
  const state = { record: { report }, report: (change: object) => Object.assign(report, change) };
  const resources = { awaitedService: () => awaited };
  const hook = new UsedServicesHook({ ports: { resources }, state, wakeAfter: () => undefined } as unknown as TaskContext);
  const messages = ["db", undefined].map((service) => {
    awaited = service;
    hook.mayStart({} as Task);
    return report.message;
  });
  expect(messages).toEqual(["it waits for a healthy instance of db", ""]);
});
