import { makeAwsWorld } from "@aether/cloud/internal/testing/aws/world";
import { serveFake } from "@aether/cloud/internal/testing/http-fake";
import { expect, it, onTestFinished, vi } from "vitest";
import type { AgentServices } from "../../module-contract.ts";
import type { Orders } from "../../ports.ts";
import { spotNoticeModule } from "./module.ts";

it("an agent polls once its view names a vendor, and reports the notice at once", async () => {
  const { metadata } = makeAwsWorld();
  metadata.isReclaimed = true;
  const served = await serveFake(metadata, "", () => undefined);
  const stop = new AbortController();
  vi.stubEnv("AETHER_AWS_METADATA_ENDPOINT", served.url);
  onTestFinished(async () => {
    stop.abort();
    await served.close();
    vi.unstubAllEnvs();
  });
  const onChange = vi.fn<() => void>();
  const options = { node: "a1", onChange, log: { info: () => {}, warn: () => {} } };
  const inner = { obey: () => {}, observe: () => ({ running: [], states: {} }) };
  const { work } = spotNoticeModule({ options, signal: stop.signal } as unknown as AgentServices, inner);
  const tell = (own: object) => work?.obey({ view: { things: { "agent/a1": own } } } as unknown as Orders);

  tell({});
  expect(work?.observe().isReclaimed).toBeUndefined();
  tell({ spotVendor: "aws" });
  tell({ spotVendor: "aws" });
  await vi.waitUntil(() => onChange.mock.calls.length > 0, { timeout: 10_000 });
  expect(work?.observe().isReclaimed).toBe(true);
  expect(metadata.calls).toEqual(["PUT /latest/api/token", "GET /latest/meta-data/spot/instance-action"]);
});
