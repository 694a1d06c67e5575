import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { findIn, findTerminalReason, pages, plainRequests, plannedCommands } from "../../../page/text/remedies.ts";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { pathPattern } from "@aether/core/internal/kernel/route";
import { listRoutes } from "../dashboard/session-routes.ts";

function requestOf(command: string) {
  const found = findIn(plainRequests, command);
  return found && [found.entry.path(found.call), found.entry.body?.(found.call)];
}

it.each([
  ["aether node power n2 on", "/v1/nodes/n2/power", { action: "on" }],
  ["aether node retry n4", "/v1/nodes/n4/retry", undefined],
  ["aether backup push --append", "/v1/backups/push", { append: true }],
  ["aether backup push --force", "/v1/backups/push", { force: true }],
  ["aether cluster repair-time", "/v1/cluster/repair-time", { clock: expect.any(Number) }],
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

/** The commands in the code that makes findings, with `x` for each name. */
function listRemedies(): readonly string[] {
  const core = join(import.meta.dirname, "../../../../core/src");
  const files = globSync(`${core}/**/*.ts`).filter((file) => !/\.test\.|testing/.test(file));
  const texts = files.map((file) => readFileSync(file, "utf8")).filter((text) => /kernel\/(?:condition|remedy)\.ts/.test(text));
  const code = texts
    .join("\n")
    .replaceAll(/\/\*\*.*?\*\/|^ *\/\/[^\n]*/gms, "")
    .replaceAll(/\$\{[^}]*\}/g, "x");
  return [...new Set(code.match(/(?<=["`])aether [^"`]+/g))];
}

it("every remedy of a finding has a button, a page, or a reason to have neither", () => {
  const others = {
    "the finding brings its request": /^aether (?:agent abandon|backup create|fence start|fence unlock|machine approve)/,
    "it only shows something": / (?:check|disk|history|list|logs|show|status|--help)(?: |$)|^aether network$/,
    "it answers a defect in Aether's own check": /^aether alert rule set x --off$/,
  };
  const isCovered = (command: string): boolean =>
    (findIn(plannedCommands, command) ??
      findIn(plainRequests, command) ??
      findIn(pages, command) ??
      findTerminalReason(command)) !== undefined || Object.values(others).some((pattern) => pattern.test(command));
  const remedies = listRemedies();
  expect(remedies.length).toBeGreaterThan(60);
  expect(
    remedies.filter((command) => !isCovered(command)),
    "add these to page/text/remedies.ts",
  ).toEqual([]);
});
