import { expect, it } from "vitest";
import type { View } from "../../ports.ts";
import { PasswordCache } from "./password-cache.ts";
import type { EntrancePorts } from "./ports.ts";
import { PreparedRoutings } from "./prepared-routings.ts";
import { routingOf } from "./testing/instance.ts";

const viewOf = (): View => ({ epoch: { generation: 1, index: 1 }, things: { "routing/shop": routingOf([]) }, refused: [] });

it("prepares the routings once while nothing changes", () => {
  let now = 0;
  const ports = { clock: { now: () => now } } as EntrancePorts;
  const prepared = new PreparedRoutings(ports, new PasswordCache(ports, () => undefined));
  let view = viewOf();
  let last = prepared.of(view, undefined, false).forProxy;
  const isPreparedAgain = (isStale = false): boolean => {
    const before = last;
    last = prepared.of(view, undefined, isStale).forProxy;
    return last !== before;
  };
  expect(isPreparedAgain()).toBe(false);
  view = viewOf();
  expect([isPreparedAgain(), isPreparedAgain()]).toEqual([true, false]);
  prepared.forget();
  expect([isPreparedAgain(), isPreparedAgain()]).toEqual([true, false]);
  now += 5_000;
  expect([isPreparedAgain(), isPreparedAgain()]).toEqual([true, false]);
  expect([isPreparedAgain(true), isPreparedAgain(true), isPreparedAgain()]).toEqual([true, true, true]);
});
