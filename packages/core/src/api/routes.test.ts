import { globSync, readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { roles } from "../kernel/event.ts";
import type { Route } from "../kernel/route.ts";
import { apiPaths } from "./client-paths.ts";
import { clientRoutesSource, routeTable } from "./generate.ts";
import { foldRest } from "./paths.ts";
import { allRoutes, routeGroups } from "./routes.ts";

const routesThat = (isWrong: (route: Route) => boolean): string[] =>
  allRoutes.filter(isWrong).map(({ method, path }) => `${method} ${path}`);

function overlap([a, ...restA]: readonly string[], [b, ...restB]: readonly string[]): boolean {
  if (a === undefined || b === undefined) return a === b;
  if (a.endsWith("...}") || b.endsWith("...}")) return true;
  return (a === b || a.startsWith("{") || b.startsWith("{")) && overlap(restA, restB);
}

const sources = globSync("../**/*routes.ts", { cwd: import.meta.dirname }).map((path) => ({
  path: path.startsWith("../") ? path : `./${path}`,
  text: readFileSync(new URL(path, import.meta.url), "utf8"),
}));

/** A group is made of the exported constants of files *routes.ts that have its name, or of what exported functions there return. */
function typeOfGroup(group: string): string {
  const parts = sources.flatMap(({ path, text }) => {
    const [, name, parameters] = new RegExp(`export const (\\w+) = (\\(.*=>\\s*)?routeGroup\\(\\s*"${group}"`).exec(text) ?? [];
    const type = `typeof import("${path}").${name}`;
    if (name === undefined) return [];
    return parameters === undefined ? type : `ReturnType<${type}>`;
  });
  if (parts.length === 0) throw new Error(`no file *routes.ts exports the group ${group}`);
  return parts.toSorted().join(" &\n    ");
}

describe("every route", () => {
  it("has a role and a summary", () => {
    expect(routesThat((route) => !roles.some((role) => route.roles.includes(role)) || route.summary === "")).toEqual([]);
  });

  it("has a schema for each parameter of its path, and for its answer unless it is raw", () => {
    expect(
      routesThat(({ path, params = {} }) => (path.match(/(?<=\{)\w+/g) ?? []).join() !== Object.keys(params).join()),
    ).toEqual([]);
    expect(routesThat(({ raw, success }) => raw === undefined && success === undefined)).toEqual([]);
  });

  it("matches no request of another route, whose roles would apply instead", () => {
    const collides = (a: Route) =>
      allRoutes.some((b) => a !== b && a.method === b.method && overlap(a.path.split("/"), b.path.split("/")));
    expect(routesThat(collides)).toEqual([]);
  });

  it("is in a group whose name is an identifier that no other group has", () => {
    const names = routeGroups.map(({ name }) => name);
    expect(names.filter((name, place) => names.indexOf(name) !== place || !/^\w+$/.test(name))).toEqual([]);
  });
});

describe("what derives from the routes (rewrite it with AETHER_WRITE_DOCS=1)", () => {
  it.each<[string, (old: string) => string]>([
    ["client-routes.ts", () => clientRoutesSource(routeGroups, typeOfGroup)],
    [
      "../../../../docs/reference/http-api.md",
      (old) => old.replace(/(?<=<!-- routes -->\n).*(?=<!-- \/routes -->)/s, () => `${routeTable(allRoutes)}\n`),
    ],
  ])("is up to date in %s", (path, render) => {
    const file = new URL(path, import.meta.url);
    const wanted = render(readFileSync(file, "utf8"));
    if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(file, wanted);
    expect(readFileSync(file, "utf8")).toBe(wanted);
  });
});

describe("an id in a path", () => {
  it("is escaped by clients", () => {
    expect(apiPaths.log.history("setting", "a/b?c")).toBe("/v1/history/setting/a%2Fb%3Fc");
  });

  it("is folded into one segment where it takes the rest of the path", () => {
    expect(foldRest("/v1/history/setting/a/b")).toBe("/v1/history/setting/a%2Fb");
    expect(foldRest("/v1/nodes/n1/drain")).toBe("/v1/nodes/n1/drain");
  });
});
