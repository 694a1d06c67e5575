import { describe, expect, it } from "vitest";
import { ClusterClock } from "./cluster-clock.ts";

const hour = 3_600_000;
const year = 365 * 24 * hour;

/** A clock of member 1, and what the others' clocks show beside it. */
function arrange(voters: readonly number[] = [1, 2, 3], offAtStart = 0) {
  const time = { real: 1_000_000, off: offAtStart, log: 990_000 };
  const clock = new ClusterClock({ wall: () => time.real + time.off, steady: () => time.real });
  const evaluate = (others: Readonly<Record<number, number>>): void =>
    clock.evaluate(
      1,
      voters,
      new Map(Object.entries(others).map(([id, off]) => [Number(id), off - time.off])),
      undefined,
      time.log,
    );
  return { time, clock, evaluate };
}

describe("the time that a leader gives to entries", () => {
  it("is its own clock's while that agrees with a majority", () => {
    const { time, clock, evaluate } = arrange();
    evaluate({ 2: 300, 3: -hour });
    time.real += 5_000;
    expect([clock.now(), clock.offMs]).toEqual([1_005_000, 0]);
    expect([...clock.sound]).toEqual([1, 2]);
  });

  it("is the others' when its own clock is wrong", () => {
    const { time, clock, evaluate } = arrange();
    time.off = hour;
    evaluate({ 2: 0, 3: 0 });
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, hour]);
    expect([...clock.sound]).toEqual([2, 3]);
    time.off = 0;
    evaluate({ 2: 0, 3: 0 });
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, 0]);
  });

  it("does not jump with a clock that is set, before the others have been heard", () => {
    const { time, clock, evaluate } = arrange();
    evaluate({ 2: 0, 3: 0 });
    time.real += 400;
    time.off = hour;
    expect(clock.now()).toBe(1_000_400);
    evaluate({ 2: 0, 3: 0 });
    expect(clock.now()).toBe(1_000_400);
    evaluate({ 2: hour, 3: hour });
    expect(clock.now()).toBe(1_000_400 + hour);
  });

  it.each([0, hour])("does not jump with a clock that is set while the others are asked, who are %i ms ahead", (ahead) => {
    const { time, clock } = arrange();
    const compared = { wall: time.real, steady: time.real };
    time.real += 400;
    time.off = hour;
    clock.evaluate(1, [1, 2, 3], new Map([2, 3].map((id) => [id, ahead])), compared);
    expect(clock.now()).toBe(1_000_400 + ahead);
  });

  it("stays what it was when no majority agrees or is heard", () => {
    const { time, clock, evaluate } = arrange();
    evaluate({ 2: 0, 3: 0 });
    time.off = hour;
    evaluate({ 2: 0 });
    expect([clock.now(), clock.offMs, [...clock.sound]]).toEqual([1_000_000, hour, [2]]);
    evaluate({ 2: 0, 3: -hour });
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, hour]);
    evaluate({});
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, null]);
  });

  it("is that of the one computer that a cluster of one has, set or not", () => {
    const { time, clock, evaluate } = arrange([1]);
    time.off = hour;
    evaluate({});
    expect([clock.now(), clock.offMs]).toEqual([1_000_000 + hour, 0]);
  });
});

describe("a member that starts while no majority of the clocks agrees", () => {
  it.each([year, -year])("follows its only peer when its own clock is %i ms from that and from the log", (off) => {
    const { clock, evaluate } = arrange([1, 2, 3], off);
    evaluate({ 2: 0 });
    expect([clock.now(), clock.offMs, [...clock.sound]]).toEqual([1_000_000, off, [2]]);
  });

  it.each([year, -year])("keeps its own clock when its only peer's is %i ms off", (off) => {
    const { clock, evaluate } = arrange();
    evaluate({ 2: off });
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, null]);
  });

  it("does not follow a clock that is a year ahead because its own is a little behind the log", () => {
    const { time, clock, evaluate } = arrange();
    time.log = time.real + hour;
    evaluate({ 2: year });
    expect(clock.now()).toBe(1_000_000);
  });

  it("takes the time of two that agree after a year without power", () => {
    const { time, clock, evaluate } = arrange();
    time.log = time.real - year;
    evaluate({ 2: 0 });
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, 0]);
  });

  it("chooses again until it has heard a quorum, and then keeps that time while the right member is silent", () => {
    const { clock, evaluate } = arrange([1, 2, 3, 4, 5], year);
    evaluate({ 2: year });
    evaluate({ 2: year, 3: 0 });
    expect(clock.now()).toBe(1_000_000);
    evaluate({ 2: year });
    expect(clock.now()).toBe(1_000_000);
  });

  it("does not go by itself because its rows name no voters yet", () => {
    const { clock, evaluate } = arrange([], year);
    evaluate({ 2: 0 });
    expect(clock.now()).toBe(1_000_000);
  });

  it("follows its own clock again once that is set", () => {
    const { time, clock, evaluate } = arrange([1, 2, 3], year);
    evaluate({ 2: 0 });
    time.off = 0;
    expect(clock.now()).toBe(1_000_000);
    evaluate({ 2: 0 });
    expect([clock.now(), clock.offMs]).toEqual([1_000_000, 0]);
  });
});
