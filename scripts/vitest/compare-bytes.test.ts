import { expect, it } from "vitest";

it("buffers are equal only with the same bytes and the same class", () => {
  const file = { bytes: Buffer.of(1, 2) };
  expect(file).toEqual({ bytes: Buffer.of(0, 1, 2).subarray(1) });
  expect(file).not.toEqual({ bytes: Buffer.of(1, 3) });
  expect(file).not.toEqual({ bytes: Buffer.of(1, 2, 0) });
  expect(file).not.toEqual({ bytes: Uint8Array.of(1, 2) });
});
