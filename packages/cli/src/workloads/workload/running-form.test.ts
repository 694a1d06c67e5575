import { expect, it } from "vitest";
import type { Reason } from "@aether/core/internal/kernel/command";
import type { Api } from "../../base/context/api.ts";
import { refused } from "../../base/terminal/failure.ts";
import { readProcessors } from "../artifact/processors.ts";
import { chooseProcessors, readRunningForm } from "./running-form.ts";

const server = { artifact: { digest: "a".repeat(64), name: "server" } };
const nextServer = { artifact: { digest: "b".repeat(64), name: "server" } };
const narrowed = { ...server, processors: ["amd64"] };
const mixed = ["x64", "arm64"];

it.each([
  ["a new workload in a mixed pool gets the key", server, undefined, ["amd64"], mixed, ["amd64"]],
  ["an unchanged one does not when its pool becomes mixed", server, server, ["amd64"], mixed, undefined],
  ["it gets the key with its next program", nextServer, server, ["amd64"], mixed, ["amd64"]],
  ["it keeps the key while the pool is mixed", server, narrowed, ["amd64"], mixed, ["amd64"]],
  ["and when the last other node has left", server, narrowed, undefined, ["x64"], ["amd64"]],
  ["a key that was taken out of the file goes", server, narrowed, undefined, mixed, undefined],
  ["also for a tenant, who knows no nodes", server, narrowed, undefined, null, undefined],
])("%s", (_, wanted, running, onlyOn, present, chosen) => {
  expect(chooseProcessors(wanted, running, onlyOn, present)).toEqual(chosen);
});

/** A cluster with the service shop/web, which refuses the requests whose path begins with `failing`. */
function clusterRefusing(failing: string, reason: Reason): Api {
  const call = async (_method: string, path: string) => {
    if (path.startsWith(failing)) throw refused({ reason, message: reason, hint: "" });
    return { names: [{ matches: [{ id: "web" }] }], sides: [{ workload: "web-r1" }], state: "removed" };
  };
  return { call, bytes: (path: string) => call("GET", path) } as unknown as Api;
}

it("a workload is new only if the cluster says that it has none", async () => {
  expect(await readRunningForm(clusterRefusing("/v1/workloads", "not_found"), "web")).toBeUndefined();
  await expect(readRunningForm(clusterRefusing("/v1/workloads", "overloaded"), "web")).rejects.toThrow("overloaded");
  await expect(readRunningForm(clusterRefusing("/v1/app-services", "no_leader"), "shop/web")).rejects.toThrow("no_leader");
});

it("a pool's processors are unknown to a tenant, but an outage does not make them so", async () => {
  expect(await readProcessors(clusterRefusing("/v1/nodes", "forbidden"), "default")).toBeNull();
  await expect(readProcessors(clusterRefusing("/v1/nodes", "no_leader"), "default")).rejects.toThrow("no_leader");
});
