import { expect, it } from "vitest";
import { CertificateWanted } from "../../delivery/certificate/events.ts";
import { certificates } from "../../delivery/certificate/state.ts";
import { makePlainWorld } from "../../kernel/testing/plain-world.ts";
import { qualified } from "../../kernel/tenancy.ts";
import { registry } from "../../registry.ts";
import { maySeeThing } from "./visibility.ts";

it("a tenant sees the findings of its own certificates only", () => {
  const world = makePlainWorld(registry);
  const id = "shop.example.com";
  const wanted = { source: "acme", tenant: "red", routing: "shop", secret: `entrances/issued/${id}`, revision: 0 } as const;
  world.apply([CertificateWanted.of(id, { wanted })]);
  const isSeenBy = (tenant: string) =>
    maySeeThing(world, { name: qualified("ann", tenant), role: "viewer" }, { noun: certificates.name, id });
  expect(["red", "blue"].filter(isSeenBy)).toEqual(["red"]);
});
