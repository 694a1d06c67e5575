/** A release of `web` that ends well, although an entrance has not heard of it. */
import { expect, it } from "vitest";
import type { Following } from "../delivery/deploy/follow.ts";
import { followChanges } from "./plan.ts";

const open = { host: "shop.example.com" };
const guarded = { ...open, allow: ["192.0.2.0/24"] };

/** `lags`: the entrances that are behind, at each reading of the routings. The last one stays. */
async function applyRelease(route: object, state: string, lags: readonly (readonly string[])[]): Promise<string> {
  const web = { name: "web", application: "shop", deployment: { state: "preparing" }, routes: [open] };
  const deployment = { id: "web.2", state: "completed", rollsBackAt: null };
  let readings = 0;
  const api = {
    call: async (_method: string, path: string) =>
      path.startsWith("/v1/deployments") ? deployment : { entrances: [{ node: "edge", state }] },
    bytes: async (path: string) => {
      const isRoutings = path.startsWith("/v1/routings");
      const routings = [{ service: "web", routes: [route], behind: lags[readings] ?? lags.at(-1) }];
      if (isRoutings) readings += 1;
      return [Buffer.from(`${JSON.stringify({ index: 1, ...(isRoutings ? { routings } : { services: [web] }) })}\n`)];
    },
  };
  let said = "";
  const call = { output: "json", switched: () => false, duration: () => undefined };
  const following = { connection: { api }, call, shell: { err: (text: string) => (said += text) } } as unknown as Following;
  const change = { kind: "application", name: "shop", action: "change", deployments: ["web.2"] };
  await followChanges([change] as never, { index: 1 } as never, following);
  return said;
}

it("a release that brings a protection names a lost entrance", async () => {
  expect(await applyRelease(guarded, "lost", [[]])).toMatch(/^warning: the entrance edge is lost.* web.*aether ingress list\n$/);
});

it("a release that rests before it needs a confirmation names an entrance that stays behind", async () => {
  expect(await applyRelease(guarded, "silent", [["edge"]])).toMatch(/^warning: the entrance edge has not confirmed.* web/);
});

it("an entrance that is behind only for a moment is not named", async () => {
  expect(await applyRelease(guarded, "serving", [["edge"], ["edge"], []])).toBe("");
});

it("a release with public routes warns of no entrance", async () => {
  expect(await applyRelease(open, "lost", [[]])).toBe("");
});
