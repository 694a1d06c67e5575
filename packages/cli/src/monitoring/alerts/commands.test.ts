/** Typed lines against the product's routes and rules, without a server. */
import { AlertBench, minutes } from "@aether/core/internal/monitoring/alert-evaluation/testing/alert-bench";
import { allRoutes } from "@aether/core/internal/api/routes";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import {
  NotificationDelivered,
  NotificationOrdered,
  ReceiverObserved,
  ReceiverTested,
  ReceiverTestRequested,
} from "@aether/core/internal/monitoring/receiver/events";
import { RecordReceiverTest, SetReceiver } from "@aether/core/internal/monitoring/receiver/commands";
import { spec } from "@aether/core/internal/monitoring/receiver/testing/samples";
import { beforeEach, expect, it } from "vitest";
import { commands, groups } from "../../commands.ts";
import type { Api } from "../../base/context/api.ts";
import { shareOf } from "../../cluster/settings/thresholds-set.ts";
import { Failure, refused } from "../../base/terminal/failure.ts";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { withAlerts } from "./with-alerts.ts";

let bench: AlertBench;
beforeEach(() => {
  bench = new AlertBench();
  bench.join(["box1", "box2"]);
  bench.do(SetReceiver.of("ops", { spec }));
});

interface Served {
  readonly method: string;
  readonly path: string;
  readonly read?: (world: unknown, request: object) => object;
  readonly command?: (world: unknown, request: object) => Command;
}

async function call(method: string, target: string, { body }: { body?: unknown } = {}): Promise<object> {
  const { pathname, searchParams } = new URL(target, "http://member");
  for (const route of allRoutes as unknown as readonly Served[]) {
    const found = new RegExp(`^${route.path.replace(/\{(\w+)\}/g, "(?<$1>[^/]+)")}$`).exec(pathname);
    if (route.method !== method || found === null) continue;
    const params = Object.fromEntries(Object.entries(found.groups ?? {}).map(([key, text]) => [key, decodeURIComponent(text)]));
    const payload: unknown = JSON.parse(JSON.stringify(body ?? {}));
    const request = { index: bench.world.index, params, query: Object.fromEntries(searchParams), payload };
    // The rules of `why` read the log, which this bench has not.
    if (route.path === "/v1/why") throw refused(reject("not_found", "there is nothing at /v1/why"));
    const answer = route.read?.(bench.world, request) ?? bench.try(route.command!(bench.world, request));
    if ("rejected" in answer) throw refused(answer as Rejection);
    return { index: bench.world.index, ...answer };
  }
  throw new Error(`no route for ${method} ${target}`);
}

/** All that it prints. No word has a space. */
async function typed(line: string): Promise<string> {
  let said = "";
  const inform = (text: string): void => void (said += text);
  const shell = { out: inform, err: inform, paint: (_colour: string, text: string) => text, columns: 200 } as unknown as Shell;
  const parsed = parseCommandLine(line.split(" "), commands, groups);
  if (parsed.kind !== "run") throw new Error(`${line} runs nothing`);
  try {
    const { run } = await parsed.call.command.load();
    await (run as ReturnType<typeof withAlerts>).use({ call } as unknown as Api, parsed.call, shell);
    return said;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return `${said}exit ${error.code}: ${error.message}; ${error.hint}`;
  }
}

it("a rule refuses a bare share of a percent measure", async () => {
  expect(await typed("alert rule set full --above swap --warning 0.8")).toMatch(/^exit 2: .*write 80% or 0.8%/);
  expect(await typed("alert rule set full --above swap --warning 0.8% --critical 80% --band 0")).toContain("0.8% or 80%");
  expect(await typed("alert rule set full --critical 0.57")).toContain("write 57% or 0.57%");
  expect(await typed("alert rule set disk --band 0.02")).toContain("write 2% or 0.02%");
  expect(await typed("alert rule set disk --warning 0.8")).toContain("aether thresholds set");
  expect(await typed("alert rule set busy --above loadPerCpu --warning 0.8")).toContain("reaches 0.8");
  expect(await typed("alert rule set busy --warning 80%")).toMatch(/^exit 2: .*not in percent/);
});

it("a threshold takes percent", () => {
  expect(["80%", "57.7%", "0.8%", "0.8", "%", "8%%"].map(shareOf)).toEqual([0.8, 0.577, 0.008, 0.8, NaN, NaN]);
});

it("a receiver is ready only after something has arrived, and fails from a failed test until then", async () => {
  const tested = (fault: string) => bench.apply(ReceiverTestRequested.of("ops", {}), ReceiverTested.of("ops", { fault }));
  expect(await typed("alert receiver list")).toMatch(/ops +\w+ +untested/);
  tested("it answers with status 404");
  expect(await typed("alert receiver list")).toMatch(/ops +\w+ +failing[^]*last test failed: it answers with status 404/);
  tested("");
  expect(await typed("alert receiver list")).toMatch(/ops +\w+ +ready/);
  tested("it answers with status 404");
  const message = { cluster: { name: "home", id: "c" }, at: bench.now, groups: [] };
  bench.apply(NotificationOrdered.of("ops", { message }), NotificationDelivered.of("ops", { fault: "" }));
  expect(await typed("alert receiver list")).toMatch(/ops +\w+ +ready/);
});

it("a receiver's fault is that of its present target and its last attempt", async () => {
  bench.apply(ReceiverObserved.of("ops", { fault: "its certificate is unknown" }), ReceiverTestRequested.of("ops", {}));
  bench.do(RecordReceiverTest.of("ops", { request: bench.world.index, fault: "it answers with status 401" }));
  expect(await typed("alert receiver list")).toMatch(/ops fails since .*: it answers with status 401\n$/);
  bench.do(SetReceiver.of("ops", { spec: { ...spec, severity: "critical" } }));
  expect(await typed("alert receiver list")).toMatch(/ops +\w+ +failing/);
  bench.do(SetReceiver.of("ops", { spec: { ...spec, target: { type: "slack", url: "${secrets:alerts/other}" } } }));
  expect(await typed("alert receiver list")).toMatch(/ops +\w+ +untested/);
});

it.each(["show", "ack"])("%s of an unknown subject gives the ids of the rule's alerts", async (verb) => {
  bench.lose("box1");
  bench.wait(minutes(1));
  expect(await typed(`alert ${verb} node-lost:rack/box1`)).toMatch(/^exit 3: .*; that rule fires as node-lost:box1$/);
});

it("show takes a rule", async () => {
  expect(await typed("alert show node-lost")).toMatch(/^exit 3: no alert matches node-lost:\*/);
  bench.lose("box1", "box2");
  bench.wait(minutes(1));
  expect(await typed("alert show node-lost")).toMatch(/^exit 2: .*node-lost:box1, node-lost:box2/);
  bench.bringBack("box1");
  bench.wait(minutes(1));
  expect(await typed("alert show node-lost")).toMatch(/^node-lost:box2 +warning +firing/);
  expect(await typed("alert show *:box1")).toMatch(/^node-lost:box1 +warning +resolved/);
});

it.each([
  ["alert show node-lots", "node-lost"],
  ["alert show node-lots:box1", "node-lost"],
  ["alert ack node-lots", "node-lost"],
  ["alert silence add node-lots", "node-lost"],
  ["alert history node-lots", "node-lost"],
  ["alert rule remove node-lots", "node-lost"],
  ["alert receiver test osp", "ops"],
  ["alert receiver pause osp", "ops"],
  ["alert receiver set osp --group 1m", "ops"],
])("%s suggests %s", async (line, name) => {
  expect(await typed(line)).toContain(`did you mean ${name}?`);
});
