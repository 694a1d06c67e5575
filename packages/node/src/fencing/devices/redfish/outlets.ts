/** The power of a server, by the switched outlets that feed it. */
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import { realPace, Session } from "../../bmc/session.ts";
import type { PowerReading, FenceDevice, ResolveSecret } from "../fence-device.ts";
import { PoweredResource, redfish } from "./service.ts";

const powerControl = { action: "Outlet.PowerControl", parameter: "PowerState" };
/** A reset waits for all outlets, and then for the power supplies to drain. */
const pollMs = 1_000;
const pollsMax = 20;
const drainMs = 5_000;

export async function openOutlets(
  level: Extract<PowerFenceLevel, { type: "outlet" }>,
  resolveSecret: ResolveSecret,
  signal: AbortSignal,
  pace = realPace,
): Promise<FenceDevice> {
  const outlets = await all(level.outlets, async (access) => {
    const session = new Session({ ...access, password: await resolveSecret(access.password) }, redfish, signal, pace);
    return new PoweredResource(session, access.url, powerControl);
  });
  const read = async () => combined(await all(outlets, (outlet) => outlet.read()));
  const order = async (goal: "on" | "off") => void (await all(outlets, (one) => one.order([goal === "on" ? "On" : "Off"], goal)));
  // Cycling each outlet by itself would leave the server running on the others.
  const interrupt = async () => {
    await order("off");
    for (let polls = 0; ; polls++) {
      const { power, evidence } = await read();
      if (power === "off") return pace.sleep(drainMs, signal);
      if (polls === pollsMax) throw new Error(`the outlets were not all off at once: ${evidence}`);
      await pace.sleep(pollMs, signal);
    }
  };
  return {
    read,
    async set(action) {
      if (action !== "reset") return order(action);
      try {
        await interrupt();
      } finally {
        await order("on");
      }
    },
    close: async () => void (await all(outlets, ({ session }) => session.close())),
  };
}

const combined = (readings: readonly PowerReading[]): PowerReading => ({
  power: (["on", "unknown", "changing"] as const).find((state) => readings.some(({ power }) => power === state)) ?? "off",
  evidence: readings.map(({ evidence }) => evidence).join("; "),
});

/** Fails only when all calls have ended, so that no login is under way at `close`. */
async function all<A, B>(items: readonly A[], call: (item: A) => Promise<B>): Promise<B[]> {
  const calls = items.map(call);
  await Promise.allSettled(calls);
  return Promise.all(calls);
}
