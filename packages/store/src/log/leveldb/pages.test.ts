import { expect, it, vi } from "vitest";
import { readPages } from "./pages.ts";

function iteratorOf(...pages: (number[] | Error)[]) {
  const nextv = vi.fn<() => Promise<number[]>>(() => {
    const page = pages.shift() ?? [];
    return page instanceof Error ? Promise.reject(page) : Promise.resolve(page);
  });
  return { nextv, close: vi.fn<() => Promise<void>>(() => Promise.resolve()) };
}

it("asks for the next page before it gives the present one", async () => {
  const iterator = iteratorOf([1, 2], [3]);
  const seen = [];
  for await (const page of readPages(iterator)) seen.push({ page, asked: iterator.nextv.mock.calls.length });
  expect(seen).toEqual([
    { page: [1, 2], asked: 2 },
    { page: [3], asked: 3 },
  ]);
  expect(iterator.close).toHaveBeenCalledOnce();
});

it("a page that cannot be read fails the reader who asks for it, and no other", async () => {
  await expect(Array.fromAsync(readPages(iteratorOf([1], new Error("I/O error"))))).rejects.toThrow("I/O error");
  const iterator = iteratorOf([1], new Error("I/O error"));
  for await (const page of readPages(iterator)) if (page.includes(1)) break;
  expect(iterator.close).toHaveBeenCalledOnce();
});
