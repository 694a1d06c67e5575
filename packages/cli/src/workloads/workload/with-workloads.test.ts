import { Readable } from "node:stream";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { suggestName } from "./with-workloads.ts";

const refusal = new Failure(exit.notFound, "not there", "the cluster's hint", "not_found");

/** A cluster with the workload `web` and the service `webs`. */
const api = {
  call: async (_method: string, path: string) => (path === "/v1/app-services/webs" ? { name: "webs" } : Promise.reject(refusal)),
  bytes: async () => Readable.from([Buffer.from(JSON.stringify({ index: 1, workloads: [{ name: "web" }] }))]),
} as unknown as Api;

it.each([
  ["wbe", "did you mean web?"],
  ["web", "the cluster's hint"],
  ["webs", "the cluster's hint"],
])("a refusal of %s ends with: %s", async (name, hint) => {
  await expect(suggestName(api, name, refusal)).rejects.toMatchObject({ hint });
});
