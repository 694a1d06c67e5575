import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readEachDeployment, serviceOf } from "./targets.ts";

it("a service is found in its application, also if an application has its name", () => {
  const all = [
    { application: "shop", name: "shop" },
    { application: "shop", name: "blog" },
    { application: "blog", name: "web" },
  ] as ServiceShown[];
  expect([serviceOf(all, "shop", "shop"), serviceOf(all, "shop", "Blog")]).toEqual([all[0], all[1]]);
  expect(() => serviceOf(all, "shop", "web")).toThrow("shop has no service web");
});

it.each([
  ["in a few requests", true, 3],
  ["one by one from a member that is not upgraded yet", false, 123],
])("many deployments are read %s, and keep their order", async (_, hasRoute, expectedRequests) => {
  const ids = Array.from({ length: 120 }, (__, n) => `web-${n}.1`);
  let requests = 0;
  async function call(_method: string, path: string) {
    requests++;
    const asked = new URL(path, "https://member").searchParams.get("ids");
    if (asked === null) return { id: path.split("/").at(-1) };
    if (!hasRoute) throw new Failure(exit.notFound, `there is nothing at ${path}`, "", "not_found");
    return {
      deployments: asked
        .split(",")
        .toSorted()
        .map((id) => ({ id })),
    };
  }
  expect(await readEachDeployment({ call } as Api, ids)).toEqual(ids.map((id) => ({ id })));
  expect(requests).toBe(expectedRequests);
});
