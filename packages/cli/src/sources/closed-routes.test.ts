import { expect, it } from "vitest";
import type { Following } from "../delivery/deploy/follow.ts";
import { followChanges } from "./plan.ts";

it("apply warns of the closed routes of its own applications, and of their hashes that count as passwords", async () => {
  const routes = [{ host: "example.com", passwordSecret: "staff" }];
  const names = ["wiki", "blog"];
  const lists = {
    "/v1/app-services": { services: names.map((name) => ({ name, application: name, deployment: null, routes })) },
    "/v1/routings": { routings: names.map((service) => ({ service, routes, behind: [] })) },
    "/v1/findings": { outages: names.map((id) => ({ id, rule: "route-closed", why: `${id} is closed`, command: "COMMAND" })) },
  };
  const findings = names.map((id) => ({
    rule: "hash-as-password",
    thing: { noun: "routing", id },
    summary: `${id} takes a hash`,
    remedies: [],
  }));
  const api = {
    call: async () => ({ entrances: [], findings }),
    bytes: async (path: string) => {
      const [, list] = Object.entries(lists).find(([prefix]) => path.startsWith(prefix))!;
      return [Buffer.from(`${JSON.stringify({ index: 1, ...list })}\n`)];
    },
  };
  const said: string[] = [];
  const call = { switched: () => false, duration: () => undefined };
  const following = { connection: { api }, call, shell: { err: (text: string) => said.push(text) } } as unknown as Following;
  await followChanges([{ kind: "application", name: "wiki", action: "add" }] as never, { index: 1 } as never, following);
  expect(said).toEqual(["warning: wiki is closed; give it lines USER:PASSWORD: COMMAND\n", "warning: wiki takes a hash\n"]);
});
