import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { expect, it } from "vitest";
import { serviceOf } from "./targets.ts";

it("a service is found in its application, also if an application has its name", () => {
  const all = [
    { application: "shop", name: "shop" },
    { application: "shop", name: "blog" },
    { application: "blog", name: "web" },
  ] as ServiceShown[];
  expect([serviceOf(all, "shop", "shop"), serviceOf(all, "shop", "Blog")]).toEqual([all[0], all[1]]);
  expect(() => serviceOf(all, "shop", "web")).toThrow("shop has no service web");
});
