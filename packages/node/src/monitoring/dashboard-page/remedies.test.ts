import { expect, it } from "vitest";
import { findIn, pages, plainRequests } from "../../../page/text/remedies.ts";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { pathPattern } from "@aether/core/internal/kernel/route";
import { listRoutes } from "../dashboard/session-routes.ts";

function requestOf(command: string) {
  const found = findIn(plainRequests, command);
  return found && [found.entry.path(found.call), found.entry.body?.(found.call)];
}

it.each([
  ["aether node power n2 on", "/v1/nodes/n2/power", { action: "on" }],
  ["aether fence confirm --reason TEXT n2", "/v1/fences/n2/confirm", undefined],
  ["aether ingress tls renew '*.example.com'", "/v1/tls/certificates/*.example.com/renew", undefined],
])("the button of `%s` sends its request", (command, path, body) => {
  expect(requestOf(command)).toEqual([path, body]);
});

it.each(["aether workload start db.0 --empty", "aether fence confirm n2 --wiped --reason TEXT", "aether node undrain NODE"])(
  "`%s` gets no button that would do something else",
  (command) => expect(requestOf(command)).toBeUndefined(),
);

it.each([
  ["aether why shop/web", "applications", "shop"],
  ["aether why workload/report", "workloads", "report"],
  ["aether workload top --node a1 --sort memory", "nodes", "a1"],
])("`%s` leads to a page", (command, view, id) => {
  const found = findIn(pages, command);
  expect(found?.entry.place(found.call)).toMatchObject({ view, id });
});

it("an operator's session may send what the buttons send", () => {
  const allowed = listRoutes({ name: "ada", role: "operator" }).map(pathPattern);
  const call = { name: "a", id: "a", second: "b", flags: new Map() };
  const lines = [
    ...Object.values(plainRequests).map(({ method = "POST", path }) => `${method} ${path(call)}`),
    `POST ${apiPaths.applicationBackups.restore("a")}`,
    `GET ${apiPaths.plans.drain("a")}`,
    `GET ${apiPaths.volumeBackups.job("a")}`,
  ];
  expect(lines.filter((line) => !allowed.some((pattern) => pattern.test(line)))).toEqual([]);
});
