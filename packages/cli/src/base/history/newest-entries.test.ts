import { expect, it } from "vitest";
import type { Api } from "../context/api.ts";
import { newestEntries } from "./newest-entries.ts";

it.each([
  [7, 1],
  [1_010, 12],
  [283_333, 2],
])("the newest of %d entries in a log of months take %d requests", async (length, expectedRequests) => {
  const all = Array.from({ length }, (_, at) => ({ index: 3 * (at + 1) }));
  let requests = 0;
  const call = async (_method: string, path: string) => {
    const query = new URLSearchParams(path.split("?")[1]);
    const later = all.filter(({ index }) => index >= Number(query.get("from")));
    requests++;
    return { index: 850_000, entries: later.slice(0, Number(query.get("limit"))) };
  };
  expect(await newestEntries({ call } as unknown as Api, "workload", "report", 50)).toEqual(all.slice(-50));
  expect(requests).toBe(expectedRequests);
});
