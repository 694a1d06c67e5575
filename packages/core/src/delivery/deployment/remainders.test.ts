/** What a verdict leaves out. The proxies' counts are tested in node/src/agent/delivery/ingress/clients.process.test.ts. */
import { expect, it } from "vitest";
import { addTraffic, noTraffic } from "../routing/counters.ts";
import { latencyBucket } from "../routing/latency.ts";
import type { ClientTraffic, Traffic } from "../routing/traffic-shape.ts";
import { evaluateCandidate, isReproducedBy, needsProbe } from "./canary-analysis.ts";

const limits = { minRequests: 50, maxErrorRate: 100, maxLatencyMs: null, split: 5_000 };
const taking = (ms: number) => noTraffic.latency.with(latencyBucket(ms), 1_000);
const served: ClientTraffic = { requests: 1_000, errors: 0, latency: taking(4), hung: 0 };

const trafficOf = (...clients: readonly ClientTraffic[]): Traffic =>
  clients.reduce<Traffic>((sum, { hung, ...counts }) => addTraffic(sum, { ...noTraffic, ...counts, unanswered: hung }), {
    ...noTraffic,
    clients,
  });

it.each([
  ["failed", { errors: 100 }],
  ["slow", { latency: taking(900) }],
  ["hanging", { hung: 100 }],
])("%s requests count from two clients on, or once a probe has met them too", (_kind, fault) => {
  const bad = { ...served, ...fault };
  expect(evaluateCandidate(trafficOf(served, served), trafficOf(bad, served), limits).verdict).toBe("fine");
  expect(evaluateCandidate(trafficOf(served, served), trafficOf(bad, bad), limits).verdict).toBe("worse");
  const alone = { stable: trafficOf(served), candidate: trafficOf(bad) };
  expect(evaluateCandidate(alone.stable, alone.candidate, limits).verdict).toBe("little-traffic");
  expect(needsProbe(alone, limits)).toBe(true);
  expect(needsProbe({ ...alone, candidate: trafficOf(bad, bad) }, { ...limits, areVisitorsHidden: true })).toBe(true);
  expect(isReproducedBy(alone, alone, limits)).toBe(true);
  expect(isReproducedBy({ ...alone, candidate: alone.stable }, alone, limits)).toBe(false);
  expect(isReproducedBy({ ...alone, stable: alone.candidate }, alone, limits)).toBe(false);
});

it("a slow probe does not confirm a client's errors", () => {
  const stable = trafficOf(served);
  const probed = { stable, candidate: trafficOf({ ...served, latency: taking(900) }) };
  expect(isReproducedBy(probed, { stable, candidate: trafficOf({ ...served, errors: 100 }) }, limits)).toBe(false);
});

it("requests that no instance took count without a second client", () => {
  const candidate = { ...trafficOf(served), requests: 1_100, errors: 100 };
  expect(evaluateCandidate(trafficOf(served), candidate, limits).verdict).toBe("worse");
});

it("shared errors do not hide the candidate's own", () => {
  const candidate = { ...trafficOf({ ...served, errors: 280 }), sharedErrors: 100 };
  expect(evaluateCandidate(trafficOf({ ...served, errors: 100 }), candidate, { ...limits, isReproduced: true }).verdict).toBe(
    "worse",
  );
});

const sent = (requests: number, errors = 0): ClientTraffic => ({ requests, errors, latency: noTraffic.latency, hung: 0 });
const verdictInHold = (candidate: Traffic) => evaluateCandidate(noTraffic, candidate, { ...limits, split: 10_000 }).verdict;

it.each([
  ["nearly all requests", noTraffic, trafficOf(sent(1_000, 1_000), sent(5)), "broken"],
  ["most good answers", noTraffic, trafficOf(sent(1_000, 100), sent(600)), "worse"],
  ["all requests of the candidate", trafficOf(sent(900), sent(400)), trafficOf(sent(100, 100)), "broken"],
])("a client with %s neither fails nor passes a release, unless a probe agrees", (_, stable, candidate, verdict) => {
  expect(evaluateCandidate(stable, candidate, limits)).toMatchObject({
    verdict: "little-traffic",
    why: expect.stringContaining("only for one client"),
  });
  expect(evaluateCandidate(stable, candidate, { ...limits, isReproduced: true }).verdict).toBe(verdict);
});

it("a flood from one address does not hold up a release that serves a crowd, once that has made enough requests", () => {
  const beside = (requests: number) => trafficOf(sent(9_000, 9_000), ...Array.from({ length: 6 }, () => sent(requests)));
  expect([verdictInHold(beside(2)), verdictInHold(beside(20))]).toEqual(["little-traffic", "fine"]);
});

it("a few failed requests of others confirm what the busiest client gets, but their usual errors do not", () => {
  expect(verdictInHold(trafficOf(sent(1_000, 1_000), sent(6, 2)))).toBe("broken");
  expect(verdictInHold(trafficOf(sent(9_000, 9_000), sent(600, 3)))).toBe("little-traffic");
});

it("one visitor's burst ends no hold, and behind a balancer neither if both releases fail it", () => {
  expect(verdictInHold(trafficOf(sent(10, 10), sent(68)))).toBe("fine");
  expect(verdictInHold(trafficOf(sent(40, 40), sent(20)))).toBe("little-traffic");
  expect(verdictInHold({ ...trafficOf(sent(78, 10)), sharedErrors: 10 })).toBe("fine");
});

it("one client whom both releases fail does not make them unhealthy, but two do", () => {
  const verdictOf = (both: Traffic) => evaluateCandidate(both, both, limits).verdict;
  expect(verdictOf(trafficOf(sent(9_000, 9_000), sent(600)))).toBe("fine");
  expect(verdictOf(trafficOf(sent(9_000, 9_000), sent(600, 60)))).toBe("stable-unhealthy");
  expect(verdictOf(trafficOf(sent(9_000, 9_000)))).toBe("stable-unhealthy");
});

it.each([
  ["fails", { errors: 500 }, { errors: 1_000 }],
  ["delays", { latency: noTraffic.latency.with(latencyBucket(900), 500).with(latencyBucket(4), 500) }, { latency: taking(900) }],
])("a client whom the candidate %s more often is not left out, because it may be a proxy", (_, before, after) => {
  const stable = trafficOf({ ...served, ...before }, sent(60));
  const candidate = trafficOf({ ...served, ...after }, sent(60));
  const strict = { ...limits, maxLatencyMs: 100 };
  expect(evaluateCandidate(stable, candidate, strict).verdict).toBe("stable-unhealthy");
  expect(evaluateCandidate(stable, candidate, { ...strict, ignoresSingleClient: true }).verdict).toBe("fine");
  expect(evaluateCandidate(stable, stable, strict).verdict).toBe("fine");
});

it("behind a balancer that hides the visitors, no client is left out of two unhealthy releases", () => {
  const both = trafficOf(sent(9_000, 9_000), sent(600));
  expect(evaluateCandidate(both, both, { ...limits, areVisitorsHidden: true }).verdict).toBe("stable-unhealthy");
});
