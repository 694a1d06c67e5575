import { Readable } from "node:stream";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { painter } from "../../base/terminal/shell.ts";
import { findPromotions, renderPromotions } from "./promotions-text.ts";

const waiting = { promotable: true, promoting: false, lossMs: 58_000 };

async function status(...replications: readonly (object | null)[]): Promise<string> {
  const volumes = replications.map((replication, slot) => ({ id: `db.${slot}.data`, node: "n3", replication }));
  const bytes = () => Promise.resolve(Readable.from([Buffer.from(JSON.stringify({ index: 1, volumes }))]));
  return renderPromotions(await findPromotions({ bytes } as unknown as Api, 1_000), painter(false));
}

it("the status names a replica that waits for a person, and its loss", async () => {
  expect(await status(waiting)).toMatch(/db\.0\.data waits for n3\n.*up to 58s.*\n.*aether volume promote db\.0\.data\n$/);
  expect(await status(waiting, waiting, waiting, waiting)).toContain("promote db.2.data\nand 1 more volume;");
});

it("the status leaves out replicas that need nobody", async () => {
  const others = [{ promotable: false }, { promoting: true }];
  expect(await status(null, ...others.map((other) => ({ ...waiting, ...other })))).toBe("");
});
