import { expect, it } from "vitest";
import { findPrivateWords } from "./manual-words.ts";

it("private words are found in prose, but not in released keys or in their ordinary meaning", () => {
  expect(findPrivateWords("Each box has two cards.")).toEqual(['write host for "box"', 'write NIC for "cards"']);
  expect(findPrivateWords("The key `cards`, as in cards = {}, ignores SD cards.")).toEqual([]);
});
