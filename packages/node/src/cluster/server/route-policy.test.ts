import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { allRoutes, routeGroups } from "@aether/core/internal/api/routes";
import { roles } from "@aether/core/internal/kernel/event";
import { fillPath } from "@aether/core/internal/kernel/route";
import { authorize } from "./route-policy.ts";

const released = readFileSync(new URL("../../../../../fixtures/api/roles-0.2.0.txt", import.meta.url), "utf8")
  .trim()
  .split("\n");

describe("role × route", () => {
  it("is as version 0.2.0 had it, for its routes", () => {
    const today = released.map((line) => {
      const [method = "", path = ""] = line.split(" ");
      const example = fillPath(path, (_name, isRest) => (isRest ? "a/b" : "n1"));
      const admitted = roles.filter((role) => authorize(role, method, example).kind === "open").toSorted();
      const verdict = authorize("member", method, example);
      return `${method} ${path} ${admitted.join(",")}${"route" in verdict && verdict.route.always === true ? " always" : ""}`;
    });
    expect(today).toEqual(released);
  });

  it("gives a viewer only reads, plans, proposals, renewal, logout and links, an agent only health, and peers' routes to members alone", () => {
    for (const route of allRoutes) {
      const may = `${route.method} ${route.path}: ${route.roles.join(" ")}`;
      const harmless =
        /^POST \/v1\/(certificate\/renew|rotation\/certificate|logout|dashboard\/(links|.*\/end)|objects\/plan|stakes):/;
      const proposing = /^POST \/v1\/(proposal-plan|proposals|proposals\/.*\/reject):/;
      if (!harmless.test(may) && !proposing.test(may)) expect(may).not.toMatch(/^(PUT|POST|DELETE) .*: .*viewer/);
      expect(may).not.toMatch(/^GET \/v1\/(?!health\/).*: .*agent/);
      expect(may).not.toMatch(/ \/v1\/peer\/.*: .*(operator|viewer|agent)/);
    }
  });

  it("gives a tenant's people these routes and no others", () => {
    const open = (role: "operator" | "viewer"): string =>
      routeGroups
        .flatMap(({ name, routes }) => {
          const keys = Object.entries(routes).flatMap(([key, { method, path }]) =>
            authorize(
              role,
              method,
              fillPath(path, () => "x"),
              "shop",
            ).kind === "open"
              ? key
              : [],
          );
          return keys.length === 0 ? [] : `${name}: ${keys.join(" ")}`;
        })
        .join("; ");
    expect(open("viewer")).toBe(
      "cluster: level; operators: renew; rotation: certificate; access: logs; artifacts: list get copies; " +
        "tenants: list get; workloads: list usage logSources get volumes volume; " +
        "vmBackups: get; volumeBackups: list get jobs job; applicationBackups: list snapshots jobs; " +
        "services: list get; secrets: list get; logins: logout; " +
        "entrances: list; routings: list; tls: list; " +
        "applications: list get; scaling: get model; deployments: list get details traffic; dashboard: link end tunnel; " +
        "git: list get; migrations: get; operations: list get target; siteProfile: gates; vmSnapshots: list; volumeMigrations: plan get; " +
        "privateNetwork: refusals; vmRoutes: get; applicationCopies: get; databases: list get; " +
        "passwordChanges: get ofSecret; " +
        "owners: list get; images: inUse resolve settings; names: resolve; failureDomains: list; nodes: publicEndpoints; " +
        "findings: list serving outages; " +
        "overview: get stream search; telemetry: instances traffic; why: explain; metricsTargets: list; " +
        "objects: list get; plans: make; files: ofObject schema; stakes: preview; log: history auction; feeds: events; diagnostics: metrics",
    );
    expect(open("operator")).toBe(
      "cluster: level; operators: renew; rotation: certificate; access: logs exec; artifacts: list get remove copies upload append; " +
        "tenants: list get; workloads: list usage logSources get declare stop start restart recover remove " +
        "volumes volume createVolume growVolume attachVolume detachVolume promoteVolume deleteVolume; " +
        "vmBackups: get create drill restore restoreAs; volumeBackups: list get request jobs job cancel; " +
        "applicationBackups: list create restore accept snapshots snapshot revert jobs; " +
        "services: list get; secrets: list get set offer offerMany read remove; logins: logout; " +
        "entrances: list; routings: list beginMaintenance endMaintenance; tls: list; " +
        "applications: deploy expire list get scale revert remove; scaling: get model; " +
        "stops: stopApplication startApplication restartApplication stopService startService restartService " +
        "stopInstance restartInstance startInstance; " +
        "renames: application service; " +
        "deployments: list get details traffic promote pause resume rollback complete; dashboard: link end tunnel; " +
        "git: list get suspend resume approve sync patch propose; " +
        "migrations: start get; operations: list get target cancel; siteProfile: gates; " +
        "vmSnapshots: list take takeTemplate remove revert clone; volumeMigrations: plan start get; " +
        "privateNetwork: refusals check; vmRoutes: get set remove; applicationCopies: create get; databases: list get; " +
        "passwordChanges: get ofSecret begin; " +
        "standbys: switchOver; " +
        "owners: list get remove; images: inUse resolve settings; names: resolve; failureDomains: list; nodes: publicEndpoints; " +
        "findings: list serving outages; " +
        "overview: get stream search; telemetry: instances traffic; why: explain; metricsTargets: list; " +
        "objects: list get; plans: make apply; files: ofObject plan schema; stakes: preview; " +
        "log: history auction; feeds: events; diagnostics: metrics",
    );
  });

  it("has no route for a path or a method that nobody named", () => {
    expect(authorize("operator", "GET", "/v1/riddles")).toEqual({ kind: "noSuchPath" });
    expect(authorize("operator", "GET", "/v1/nodes/n1/drain/x")).toEqual({ kind: "noSuchPath" });
    expect(authorize("operator", "DELETE", "/v1/nodes/n1")).toEqual({ kind: "noSuchMethod", allowed: ["GET"] });
    expect(authorize("operator", "GET", "/v1/peer/append").kind).toBe("forbidden");
    expect(authorize("member", "PUT", "/v1/settings/a/b").kind).toBe("forbidden");
    expect(authorize("operator", "PUT", "/v1/settings/a/b").kind).toBe("open");
  });
});
