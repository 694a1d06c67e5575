import { expect, it } from "vitest";
import type { Following } from "../deploy/follow.ts";
import { orderMaintenance } from "./maintenance.ts";

it("a maintenance names a lost entrance, which may go on serving visitors", async () => {
  const entrances = [
    { node: "near", state: "serving" },
    { node: "far", state: "lost" },
  ];
  const api = {
    call: async () => ({ featureLevel: 8, entrances }),
    bytes: async (path: string) => {
      const list = path.startsWith("/v1/routings")
        ? { routings: [{ service: "web", behind: [] }] }
        : { services: [{ name: "web" }] };
      return [Buffer.from(`${JSON.stringify({ index: 1, ...list })}\n`)];
    },
  };
  const warnings: string[] = [];
  const call = { arg: () => "web", switched: () => false, duration: () => undefined };
  const shell = { out: () => undefined, err: (text: string) => warnings.push(text) };
  await orderMaintenance({ connection: { api }, call, shell } as unknown as Following, { retryAfterMs: 60_000 });
  expect(warnings).toEqual([expect.stringMatching(/^warning: the entrance far is lost/)]);
});
