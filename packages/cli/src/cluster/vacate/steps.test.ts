import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { confirmRemainingVolumes, noteLostVolumes, type Vacating } from "./steps.ts";

const stake = { volume: "db.0.data", effect: "deleted", needsConsent: true, node: "n2", isSetAside: true };
const api = { call: async () => ({ volumes: [stake], serving: [] }) } as unknown as Api;

function inScript(more: Partial<Vacating> = {}, printed: string[] = []): Vacating {
  const shell = { inIsTerminal: false, err: (text: string) => printed.push(text) };
  return { shell, connection: { api }, progress: { end: () => undefined }, givenUp: [], ...more } as unknown as Vacating;
}

it("a replacement needs consent for what a failover has set aside, unless the host keeps that", async () => {
  const refusal = { hint: expect.stringContaining("--confirm-volume db.0.data; or take what you need from n2") };
  await expect(confirmRemainingVolumes(inScript(), "n2")).rejects.toMatchObject(refusal);
  await confirmRemainingVolumes(inScript({ givenUp: ["db.0.data"] }), "n2");
  await confirmRemainingVolumes(inScript({ keepsSetAside: true }), "n2");
});

it("nobody is then told to remove the volume, which serves elsewhere", async () => {
  const printed: string[] = [];
  await noteLostVolumes(inScript({}, printed), "n2");
  expect(printed).toEqual([]);
});
