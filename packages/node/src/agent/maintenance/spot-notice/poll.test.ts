/** Against the fakes' metadata services, on loopback. */
import { makeAwsWorld } from "@aether/cloud/internal/testing/aws/world";
import { makeAzureWorld } from "@aether/cloud/internal/testing/azure/world";
import { makeGcpWorld } from "@aether/cloud/internal/testing/gcp/world";
import { serveFake, type VendorFake } from "@aether/cloud/internal/testing/http-fake";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { awaitNotice } from "./poll.ts";

const services = {
  aws: () => {
    const { metadata } = makeAwsWorld();
    return { metadata, giveNotice: () => (metadata.isReclaimed = true) };
  },
  gcp: () => {
    const { fake } = makeGcpWorld();
    return { metadata: fake.metadataOf("1"), giveNotice: () => (fake.tokens.isPreempted = true) };
  },
  azure: () => {
    const { fake } = makeAzureWorld();
    fake.scheduledEvents.push("Freeze");
    return { metadata: fake.metadataOf("1"), giveNotice: () => fake.scheduledEvents.push("Preempt") };
  },
};

async function poll(vendor: string, metadata: VendorFake) {
  const state = { requests: 0, isBroken: false, hasNotice: false, lines: [] as string[] };
  const handle: VendorFake["handle"] = (request) => {
    state.requests += 1;
    return state.isBroken ? metadata.refusal(500, {}, request) : metadata.handle(request);
  };
  const served = await serveFake({ handle, refusal: metadata.refusal }, "", () => undefined);
  const stop = new AbortController();
  onTestFinished(async () => {
    stop.abort();
    await served.close();
  });
  const write = (event: string): void => void state.lines.push(event);
  const env = { [`AETHER_${vendor.toUpperCase()}_METADATA_ENDPOINT`]: served.url };
  awaitNotice({ vendor, env, log: { info: write, warn: write }, signal: stop.signal, pollMs: 1 }).then(
    () => (state.hasNotice = true),
    () => undefined,
  );
  return state;
}

const within = { timeout: 10_000 };

describe.each(Object.entries(services))("at %s", (vendor, open) => {
  it("the notice is seen when it is given, and not before", async () => {
    const { metadata, giveNotice } = open();
    const state = await poll(vendor, metadata);
    await vi.waitUntil(() => state.requests > 30, within);
    expect([state.hasNotice, state.lines]).toEqual([false, []]);
    giveNotice();
    await vi.waitUntil(() => state.hasNotice, within);
  });

  it("a service that fails is no notice, and is told of until it answers again", async () => {
    const state = await poll(vendor, open().metadata);
    state.isBroken = true;
    await vi.waitUntil(() => state.lines.length > 0, within);
    state.isBroken = false;
    await vi.waitUntil(() => state.lines.length > 1, within);
    expect([state.hasNotice, state.lines]).toEqual([false, ["spot-notice-unreadable", "spot-notice-readable"]]);
  });
});

it("a stand-in that is no address of this computer is refused", async () => {
  const log = { info: () => {}, warn: () => {} };
  const polled = awaitNotice({
    vendor: "aws",
    env: { AETHER_AWS_METADATA_ENDPOINT: "nonsense" },
    log,
    signal: AbortSignal.abort(),
  });
  await expect(polled).rejects.toThrow("AETHER_AWS_METADATA_ENDPOINT is not on this computer");
});
