import { expect, it } from "vitest";
import type { Following } from "../delivery/deploy/follow.ts";
import { followChanges } from "./plan.ts";

async function applyWiki(secretState: string): Promise<readonly string[]> {
  const routes = [{ host: "example.com", passwordSecret: "staff" }];
  const names = ["wiki", "blog"];
  const lists = {
    "/v1/app-services": { services: names.map((name) => ({ name, application: name, tenant: null, deployment: null, routes })) },
    "/v1/routings": { routings: names.map((service) => ({ service, routes, behind: [] })) },
    "/v1/findings": { outages: names.map((id) => ({ id, rule: "route-closed", why: `${id} is closed`, command: "COMMAND" })) },
  };
  const api = {
    call: async () => ({ entrances: [], state: secretState }),
    bytes: async (path: string) => {
      const [, list] = Object.entries(lists).find(([prefix]) => path.startsWith(prefix))!;
      return [Buffer.from(`${JSON.stringify({ index: 1, ...list })}\n`)];
    },
  };
  const said: string[] = [];
  const call = { switched: () => false, duration: () => undefined };
  const following = { connection: { api }, call, shell: { err: (text: string) => said.push(text) } } as unknown as Following;
  await followChanges([{ kind: "application", name: "wiki", action: "add" }] as never, { index: 1 } as never, following);
  return said;
}

it("apply warns of a route of its own applications whose passwords are still to be set", async () => {
  expect(await applyWiki("removed")).toEqual([expect.stringMatching(/^warning: wiki is closed; give it lines.*: COMMAND\n$/)]);
});

it("apply fails if the passwords are set, and close the route", async () => {
  await expect(applyWiki("ready")).rejects.toThrow("wiki is closed");
});
