import { expect, it, vi } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readSharedStakes, readSharedStakesOrWarn } from "./removal.ts";

it("the removal of an application names its shared volumes, with their last backups", async () => {
  const volumes = [
    { id: "blog._app.uploads", fullName: "blog/uploads", users: [] },
    { id: "db.0.data", fullName: "shop/db.0.data" },
    { id: "shop._app.uploads", fullName: "shop/uploads", users: [] },
  ];
  const bytes = async () => [Buffer.from(`${JSON.stringify({ index: 1, volumes })}\n`)];
  const api = { bytes, call: async () => ({ backups: [{ at: 1 }, { at: 2 }] }) } as unknown as Api;
  expect(await readSharedStakes(api, "shop")).toMatchObject([{ fullName: "shop/uploads", effect: "unused", lastBackupAt: 2 }]);
});

it("it warns if the shared volumes cannot be read", async () => {
  const api = { bytes: () => Promise.reject(new Failure(exit.rejected, "refused", "try again")) } as unknown as Api;
  const err = vi.fn<(text: string) => void>();
  expect(await readSharedStakesOrWarn(api, "shop", { err })).toEqual([]);
  expect(err).toHaveBeenCalledWith(expect.stringContaining("the shared volumes of shop could not be read"));
});
