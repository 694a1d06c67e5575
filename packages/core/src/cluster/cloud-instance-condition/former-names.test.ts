import { cloudInstanceConditions } from "./state.ts";
import { makePlainWorld } from "../../kernel/testing/plain-world.ts";
import { registry } from "../../registry.ts";
import { expect, it } from "vitest";

const condition = { area: "credentials", tag: "Auth", code: "AuthFailure", requestId: "r", message: "no" };

it("an event under its former name makes the same row as under today's", () => {
  const rowAfter = (type: string) => {
    const world = makePlainWorld(registry);
    world.apply([{ type, v: 1, id: "home", ...condition }]);
    return world.get(cloudInstanceConditions, "home")?.row;
  };
  expect(rowAfter("FleetTroubled")).toMatchObject({ troubles: [condition] });
  expect(rowAfter("FleetTroubled")).toEqual(rowAfter("InstanceConditionRaised"));
});
