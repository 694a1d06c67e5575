import { duplexPair } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { EthernetSwitch, type Port } from "./switch.ts";

const everyone = "ffffffffffff";
const a = "52540000000a";
const b = "52540000000b";
const frame = (to: string, from: string, tag = ""): string => `${to}${from}${tag}0800${"ab".repeat(46)}`;
const framed = (hex: string): Buffer => Buffer.from((hex.length / 2).toString(16).padStart(8, "0") + hex, "hex");

function plugged(ethernet: EthernetSwitch, vlan: number | null) {
  const port: Port = { name: "box1/1", vlan, isUp: true, forwarded: 0, dropped: 0 };
  const [near, far] = duplexPair();
  ethernet.plug(port, near);
  const take = async (): Promise<string> => {
    await turn();
    return ((far.read() as Buffer | null) ?? Buffer.alloc(0)).toString("hex");
  };
  return { port, near, far, take, send: (hex: string) => far.write(framed(hex)) };
}

describe("the lab's switch", () => {
  it("floods a frame until it has learnt where its receiver is", async () => {
    const ethernet = new EthernetSwitch();
    const one = plugged(ethernet, null);
    const two = plugged(ethernet, null);
    const three = plugged(ethernet, null);
    one.send(frame(b, a));
    const flooded = framed(frame(b, a)).toString("hex");
    expect([await one.take(), await two.take(), await three.take()]).toEqual(["", flooded, flooded]);
    two.send(frame(a, b));
    expect([await one.take(), await three.take()]).toEqual([framed(frame(a, b)).toString("hex"), ""]);
  });

  it("passes only frames with the port's tag, and tags what it sends there", async () => {
    const ethernet = new EthernetSwitch();
    const box = plugged(ethernet, 100);
    const gateway = plugged(ethernet, null);
    for (const tag of ["", "81000065", "8100e064"]) box.send(frame(everyone, a, tag));
    expect(await gateway.take()).toBe(framed(frame(everyone, a)).toString("hex"));
    expect(box.port).toMatchObject({ forwarded: 1, dropped: 2 });
    gateway.send(frame(a, b));
    expect(await box.take()).toBe(framed(frame(a, b, "81000064")).toString("hex"));
  });

  it("carries nothing on a port that is down, and looks for its addresses elsewhere", async () => {
    const ethernet = new EthernetSwitch();
    const first = plugged(ethernet, null);
    const second = plugged(ethernet, null);
    const gateway = plugged(ethernet, null);
    first.send(frame(everyone, a));
    await Promise.all([second.take(), gateway.take()]);
    first.port.isUp = false;
    first.send(frame(b, a));
    gateway.send(frame(a, b));
    expect([await first.take(), await second.take(), await gateway.take()]).toEqual([
      "",
      framed(frame(a, b)).toString("hex"),
      "",
    ]);
  });

  it("keeps a machine's own LLDP from the others", async () => {
    const ethernet = new EthernetSwitch();
    const one = plugged(ethernet, null);
    const two = plugged(ethernet, null);
    one.send(frame("0180c200000e", a));
    expect(await two.take()).toBe("");
  });

  it("finds the frames wherever the stream is cut, and skips those that are too short", async () =>
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 99 }), fc.uint8Array({ maxLength: 17 }), async (size, runt) => {
        const ethernet = new EthernetSwitch();
        const one = plugged(ethernet, null);
        const two = plugged(ethernet, null);
        const whole = framed(frame(b, a));
        const bytes = Buffer.concat([whole, framed(Buffer.from(runt).toString("hex")), whole]);
        for (let at = 0; at < bytes.length; at += size) one.far.write(bytes.subarray(at, at + size));
        await turn();
        expect((await two.take()) + (await two.take())).toBe(whole.toString("hex").repeat(2));
      }),
      { seed: 1, numRuns: 50 },
    ));

  it("unplugs a cable that announces more than a frame can hold", async () => {
    const one = plugged(new EthernetSwitch(), null);
    one.far.write(Buffer.from("7fffffff", "hex"));
    await turn();
    expect(one.near.destroyed).toBe(true);
  });
});
