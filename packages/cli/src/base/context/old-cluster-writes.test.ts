import { expect, it } from "vitest";
import type { Api } from "./api.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { withoutWritesToOldCluster } from "./old-cluster-writes.ts";

/** `level` is what the cluster answers to the question for its level. */
function open(level: number | Failure, command = "operator add") {
  const requests: string[] = [];
  const call = (method: string, path: string) => {
    requests.push(`${method} ${path}`);
    if (path !== "/v1/feature-level") return Promise.resolve({});
    return level instanceof Failure ? Promise.reject(level) : Promise.resolve({ featureLevel: level });
  };
  return { requests, api: withoutWritesToOldCluster({ call } as Api, command.split(" ")) };
}

it.each([7, new Failure(exit.notFound, "there is nothing at /v1/feature-level", "", "not_found")])(
  "reads an old cluster, and sends it no change (%s)",
  async (level) => {
    const { api, requests } = open(level);
    await api.call("GET", "/v1/operators");
    await expect(api.call("POST", "/v1/operators")).rejects.toMatchObject({ reason: "feature_level" });
    expect(requests).toEqual(["GET /v1/operators", "GET /v1/feature-level"]);
  },
);

it.each([8, new Failure(exit.notReady, "there is no leader", "", "no_leader")])("asks once, and goes on (%s)", async (level) => {
  const { api, requests } = open(level);
  await Promise.all([api.call("PUT", "/v1/a"), api.call("PUT", "/v1/b")]);
  expect(requests).toEqual(["GET /v1/feature-level", "PUT /v1/a", "PUT /v1/b"]);
});

it.each(["cluster upgrade", "cluster signature add", "backup create", "node shutdown"])("lets %s through", async (command) => {
  const { api, requests } = open(7, command);
  await api.call("POST", "/v1/a");
  expect(requests).toEqual(["POST /v1/a"]);
});
