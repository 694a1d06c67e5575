import { describe, expect, it } from "vitest";
import { samples as rotationEvents } from "../rotation/testing/samples.ts";
import { RotationAdvanced } from "../rotation/events.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { CreateDashboardLink, ExpireDashboardSession, OpenDashboardSession } from "./commands.ts";
import { dashboardOriginOf, dashboardPortOf, linkMs } from "./protocol.ts";
import { dashboards } from "./state.ts";

const n1 = memberOf("n1");
const linkHash = "aa".repeat(32);
const hash = "bb".repeat(32);
const idOf = (number: number): string => String(number).padStart(12, "0");

function link(bench: RulesBench, number = 1, notAfter = 1e12) {
  const terms = { name: "ann", role: "viewer", issue: 1, ttlMs: 3_600_000, direct: false } as const;
  return bench.outcome(CreateDashboardLink.of(idOf(number), { ...terms, notAfter, hash: linkHash }), n1);
}
const open = (bench: RulesBench, number = 1, shown = linkHash) =>
  bench.outcome(OpenDashboardSession.of(idOf(number), { linkHash: shown, hash, from: "::1" }), n1);

describe("a link to the dashboard", () => {
  it("opens one session, for its own secret only, and a token is no link", () => {
    const bench = readyCluster(1);
    link(bench);
    expect([open(bench, 1, hash), open(bench), open(bench), open(bench, 1, hash)]).toEqual([
      "unauthenticated",
      ["DashboardSessionOpened"],
      "unauthenticated",
      "unauthenticated",
    ]);
  });

  it("is void after ten minutes, and its row goes then", () => {
    const bench = readyCluster(1);
    link(bench);
    const expire = () => bench.outcome(ExpireDashboardSession.of(idOf(1), {}), n1);
    expect(expire()).toEqual([]);
    bench.now += linkMs;
    expect([open(bench), expire(), bench.world.count(dashboards)]).toEqual(["unauthenticated", ["DashboardSessionEnded"], 0]);
  });

  it("gives a session that ends with the certificate that made it", () => {
    const bench = readyCluster(1);
    link(bench, 1, 700_000);
    open(bench);
    expect(bench.world.get(dashboards, idOf(1))?.row.until).toBe(700_000);
  });

  it("is void once a rotation has retired the CA", () => {
    const bench = readyCluster(1);
    link(bench);
    bench.world.apply(rotationEvents.filter(({ type }) => type === "RotationStarted"));
    for (const phase of ["reissuing", "switching", "retiring", "done"] as const)
      bench.world.apply([RotationAdvanced.of("current", { phase })]);
    link(bench, 2);
    expect([open(bench), open(bench, 2)]).toEqual(["unauthenticated", ["DashboardSessionOpened"]]);
  });

  it("displaces the oldest unused one when a person has twenty, and not their session", () => {
    const bench = readyCluster(1);
    for (let number = 1; number <= 20; number++) link(bench, number);
    open(bench);
    expect(link(bench, 21)).toEqual(["DashboardSessionEnded", "DashboardLinkCreated"]);
    expect([1, 2, 3].map((number) => bench.world.get(dashboards, idOf(number))?.row.state)).toEqual([
      "session",
      undefined,
      "link",
    ]);
  });

  it("has a port that needs no privilege, and that no instance or outgoing connection is given", () => {
    const ports = Array.from({ length: 65_535 }, (_, at) => at + 1);
    const isOdd = (port: number, its: number): boolean => its < 1_024 || its >= 20_000 || its === port || its === port + 1_000;
    expect(ports.filter((port) => isOdd(port, dashboardPortOf(port)))).toEqual([]);
  });

  it("is plain HTTP on loopback only", () => {
    expect(["127.0.0.1:24001", "[::1]:7400", "10.0.0.7:7400", "127.0.0.1.example:7400", "a b:1"].map(dashboardOriginOf)).toEqual([
      "http://127.0.0.1:15001",
      "http://[::1]:16400",
      "https://10.0.0.7:16400",
      "https://127.0.0.1.example:16400",
      null,
    ]);
  });
});
