import { Readable } from "node:stream";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Box } from "./lab-file.ts";
import { removeRows } from "./rows.ts";

it("the end of a lab names the volumes of a machine that it retires by force", async () => {
  const machines = [{ name: "m-1", node: "lab-1", identity: { uuid: "u" }, phase: "active", link: "lost", request: null }];
  const retirements: unknown[] = [];
  const api = {
    bytes: async () => Readable.from([Buffer.from(JSON.stringify({ index: 1, machines }))]),
    call: async (_method: string, path: string, { body }: { readonly body?: unknown }) => {
      if (path === "/v1/stakes/nodes/lab-1") return { volumes: [{ volume: "db.0.data" }], serving: [] };
      retirements.push(body);
      machines.pop();
      return {};
    },
  } as unknown as Api;
  await removeRows(api, [{ uuid: "u" } as Box], () => undefined);
  expect(retirements).toMatchObject([{ force: true, confirmVolumes: ["db.0.data"] }]);
});
