import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { listPasswordWarnings } from "./route-passwords.ts";

const services = [{ name: "wiki", tenant: "acme", routes: [{ host: "example.com", path: "/", passwordSecret: "staff" }] }];
const api = { bytes: async () => [Buffer.from(`${JSON.stringify({ index: 1, services })}\n`)] } as unknown as Api;
const warningsOf = (text: string, path = "tenants/acme/staff") => listPasswordWarnings(api, path, text);

it("a route's secret with a hash that counts as the password gets a warning, which does not quote it", async () => {
  const [warning] = await warningsOf("bob:secret\nann:rqXexS6ZhobKA");
  expect(warning).toMatch(/wiki.*line 2.*htpasswd -nB/);
  expect(warning).not.toContain("rqXex");
});

it("a secret that closes its route gets a warning", async () => {
  expect(await warningsOf("ann:$6$salt$hash")).toEqual([expect.stringMatching(/wiki.*503.*line 1 has a hash/)]);
});

it("plain passwords, and secrets that no route names, get none", async () => {
  expect(await warningsOf("ann:secret")).toEqual([]);
  expect(await warningsOf("ann:$6$salt$hash", "staff")).toEqual([]);
});
