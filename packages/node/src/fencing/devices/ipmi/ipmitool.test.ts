import { spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { fenceWith, proof } from "../../fence/testing/fence-with.ts";
import { openIpmi } from "./ipmitool.ts";
import { startIpmiSim } from "./testing/ipmi-sim.ts";

const password = "-pw$rd;'";

async function start() {
  const sim = await startIpmiSim("fence", password);
  const level = { type: "ipmi", host: sim.host, port: sim.port, user: "fence", password: "${secrets:bmc}", cipher: 3 } as const;
  const abort = new AbortController();
  return { ...sim, abort, open: (secret = password, path?: string) => openIpmi(level, async () => secret, abort.signal, path) };
}

describe.skipIf(spawnSync("sh", ["-c", "command -v ipmitool && command -v ipmi_sim"]).status !== 0)("IPMI", () => {
  it("proves a fence, starts a server that is reset while off, and resets one that is on", async () => {
    const { open, orders } = await start();
    expect(await fenceWith(await open())).toEqual({ steps: proof, evidence: expect.stringContaining("Chassis Power is off") });
    const power = await open();
    await power.set("reset");
    await power.set("reset");
    // A datagram whose answer is late is sent again.
    expect([...new Set(orders())]).toEqual(["power 0", "power 1", "reset"]);
  });

  it("says what to check for a wrong password, and sends no order after an abort", async () => {
    const { open, orders, abort } = await start();
    await expect((await open("wrong")).set("off")).rejects.toThrow("check address, user, password and cipher");
    await expect(open("ä".repeat(11))).rejects.toThrow("${secrets:bmc} must have at most 20 bytes");
    const power = await open();
    abort.abort();
    await expect(power.set("off")).rejects.toThrow("aborted");
    expect(orders()).toEqual([]);
  });

  it("says when ipmitool is missing, and keeps the password out of its arguments", async () => {
    const { open, folder } = await start();
    const power = await open(password, folder);
    await expect(power.read()).rejects.toThrow("ipmitool is not installed");
    symlinkSync("/bin/echo", join(folder, "ipmitool"));
    const reading = await power.read();
    expect(reading).toEqual({ power: "unknown", evidence: expect.stringMatching(/-E .* chassis power status$/) });
    expect(reading.evidence).not.toMatch(/\*\*\*|w\$rd/);
  });
});
