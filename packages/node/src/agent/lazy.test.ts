import { expect, it, vi } from "vitest";
import { Lazy } from "./lazy.ts";

it("opens its part once, only on request, and gives it the last orders that came before", async () => {
  const open = vi.fn<() => Promise<string[]>>(async () => []);
  const lazy = new Lazy(open);
  lazy.update((orders) => orders.push("outdated"));
  expect(await lazy.settled()).toBeUndefined();

  void lazy.load();
  lazy.update((orders) => orders.push("during"));
  await lazy.load();
  lazy.update((orders) => orders.push("after"));
  expect(lazy.part).toEqual(["during", "after"]);
  expect(open).toHaveBeenCalledOnce();
});

it("tries again after a failure", async () => {
  const lazy = new Lazy(vi.fn<() => Promise<string>>().mockRejectedValueOnce(new Error("full")).mockResolvedValue("part"));
  await expect(lazy.load()).rejects.toThrow("full");
  expect(await lazy.load()).toBe("part");
});

it("a part that is closed while it loads starts no work", async () => {
  const lazy = new Lazy<string[]>(async () => []);
  lazy.update((orders) => orders.push("work"));
  void lazy.load();
  expect(await lazy.retire()).toEqual([]);
});
