import { expect, it } from "vitest";
import type { CertificateRow } from "./state.ts";
import { renewalAt } from "./renewal.ts";

const hourMs = 3_600_000;
const dayMs = 86_400_000;
const none = { issued: null, challenge: null, failure: null, orders: 0, isOrdered: false };
const wanted: CertificateRow = { source: "acme", tenant: null, routing: "shop", secret: "s", revision: 1, ...none };
const lasting = (days: number) => ({ ...wanted, issued: { issuer: "ca", notBefore: 0, notAfter: days * dayMs, revision: 1 } });

/** The times of all attempts until that day, if each fails. */
function attempts(row: CertificateRow, days: number): readonly number[] {
  const times: number[] = [];
  for (let at = renewalAt(row, "ca"); at < days * dayMs;)
    at = renewalAt({ ...row, failure: { issuer: "ca", message: "", count: times.push(at), at } }, "ca");
  return times;
}

it("a host that fails for a year is not paused by Let's Encrypt, which allows five an hour and forgives one a day", () => {
  const times = attempts(wanted, 365);
  expect(times.filter((at) => at < hourMs)).toHaveLength(5);
  expect(times.length - 365).toBeLessThan(10);
  expect((times.at(-1) ?? 0) - (times.at(-2) ?? 0)).toBe(dayMs);
});

it("the pauses shrink to an hour as a certificate nears its end", () => {
  expect(attempts(lasting(90), 90).at(-1)).toBeGreaterThanOrEqual(90 * dayMs - hourMs);
  expect(attempts(lasting(90), 90).length).toBeLessThan(60);
});

it("renewal is due in the last third, at half of a life under 10 days, or when the authority advises it sooner", () => {
  const due = [renewalAt(lasting(90), "ca"), renewalAt(lasting(6), "ca"), renewalAt(lasting(90), "ca", 5 * dayMs)];
  expect([...due, renewalAt(lasting(90), "ca", 99 * dayMs)].map((at) => at / dayMs)).toEqual([60, 3, 5, 60]);
});
