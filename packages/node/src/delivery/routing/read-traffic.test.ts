import { expect, it } from "vitest";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { byClientMark, noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { trafficReader } from "./read-traffic.ts";

it("reads many routings in parts, and leaves out an entrance that is lost, misses a part or talks nonsense", async () => {
  const m = new Market("whole", "partial", "odd", "lost", "inner");
  for (const node of ["whole", "partial", "odd", "lost"]) {
    m.reportAgent(node, { version: "0.8.0", level: 8 });
    m.must("OpenEntrance", node, { settings: defaultSettings });
  }
  await m.contact("lost", "lost");
  const asked: string[] = [];
  const read = trafficReader(m.world, async ({ names, body }) => {
    const sides = (body as string[])
      .filter((name) => name !== byClientMark)
      .map((routing) => ({ ...noTraffic, routing, side: "r1", series: "a" }));
    asked.push(`${sides.length} of ${names.join(" ")}`);
    const heard = names.filter((name) => name !== "partial" || sides.length === 25);
    return heard.map((name) => ({ name, body: name === "odd" ? sides.map((side) => ({ ...side, errors: -1 })) : sides }));
  });
  const readings = await read(Array.from({ length: 45 }, (_, at) => `s${at}`));
  expect(readings.map(({ entrance, sides }) => [entrance, sides.length])).toEqual([["whole", 45]]);
  expect(asked).toEqual(["25 of odd partial whole", "20 of odd partial whole"]);
  expect(await trafficReader(m.world, () => Promise.reject(new Error("no leader")))(["s0"])).toEqual([]);
});
