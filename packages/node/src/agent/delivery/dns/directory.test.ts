import type { EndpointRow } from "@aether/core/internal/delivery/discovery/endpoint";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { describe, expect, it } from "vitest";
import { Directory } from "./directory.ts";
import { types } from "./wire.ts";

const row = (port: number, alias?: string): EndpointRow => ({
  node: "a1",
  pool: "default",
  host: "10.0.0.1",
  ports: [{ name: "http", protocol: "http", port }],
  ...(alias !== undefined && { alias }),
});
const first = "endpoint/back-r1.0.00000001";
const second = "endpoint/back-r2.0.00000002";

describe("a service of an application", () => {
  const directory = new Directory(() => undefined);
  const take = (things: Record<string, EndpointRow>, removed: string[] = []) => directory.take({ whole: false, things, removed });
  const count = (name: string) => directory.zone().lookUp(null, `${name}.aether`, types.SRV)?.answers.length ?? 0;
  const portsOf = (service: string) => directory.instancesOf(service, null).map(({ ports }) => ports[0]?.port);

  it("is found by its own name, and by that of its release", () => {
    take({ [first]: row(1, "back") });
    expect(["back.service", "back.0.instance", "back-r1.service", "back-r1.0.instance"].map(count)).toEqual([1, 1, 1, 1]);
    expect(["default.pool", "back.default.pool"].map(count)).toEqual([1, 1]);
    expect(portsOf("back")).toEqual([1]);
  });

  it("gives its name to the next release", () => {
    take({ [second]: row(2) });
    expect([portsOf("back"), portsOf("back-r2")]).toEqual([[1], [2]]);
    take({ [first]: row(1), [second]: row(2, "back") });
    expect([portsOf("back"), portsOf("back-r1")]).toEqual([[2], [1]]);
    take({}, [first]);
    expect(["back.service", "back.0.instance", "back-r1.service"].map(count)).toEqual([1, 1, 0]);
    take({}, [second]);
    expect(["back.service", "back-r2.service", "default.pool"].map(count)).toEqual([0, 0, 0]);
  });
});

it("an instance that drains on this node serves until another does, and one that has failed does not", () => {
  const old = "db.0.00000001";
  const next = "db.0.00000002";
  let report = { phase: "stopping", health: "healthy" } as PlacementReport;
  const directory = new Directory((id) => (id === old ? report : undefined));
  const list = () => directory.instancesOf("db", null).map(({ id }) => id);
  directory.take({ whole: true, things: { [`endpoint/${old}`]: row(1) }, removed: [] });
  expect(list()).toEqual([old]);
  expect(directory.zone().lookUp(null, "db.service.aether", types.SRV)?.answers).toHaveLength(1);
  report = { ...report, health: "unhealthy" };
  expect(list()).toEqual([]);
  report = { ...report, health: "healthy" };
  directory.take({ whole: false, things: { [`endpoint/${next}`]: row(2) }, removed: [] });
  expect(list()).toEqual([next]);
});
