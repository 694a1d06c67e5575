import type { Outage } from "@aether/core/internal/delivery/application/outage";
import { expect, it } from "vitest";
import { describeServing, isAllBack } from "./bring-back.ts";

const api = { id: "api", name: "shop/api", application: "shop", command: "aether why shop/api", outlook: "failing" } as const;
const frontPage: Outage = { ...api, why: "api.example.com/ answers with the status 500", rule: "route-failing" };
const instances: Outage = { ...api, why: "0 of 1 ready" };

it("a front page that fails does not keep a rebuilt cluster from its backups", () => {
  expect(isAllBack([], [frontPage])).toBe(true);
});

it("missing data or instances do", () => {
  const volume = { what: "the data of volume shop/uploads", command: "aether volume restore shop/uploads" };
  expect([isAllBack([volume], []), isAllBack([], [frontPage, instances])]).toEqual([false, false]);
});

it("says that all serves only if nothing is stopped", () => {
  expect(describeServing({ state: "serves" })).toBe(", and all serves");
  expect(describeServing({ state: "paused" })).toBe("");
});
