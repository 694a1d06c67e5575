/** Lenovo XClarity Administrator, for the power of Flex System nodes. Basic authentication needs no session. Sources: fixtures/chassis. */
import type { SlotSeen } from "@aether/core/internal/fencing/chassis/events";
import { at, listAt, textAt } from "../bmc/json.ts";
import { basicLogin, type Session } from "../bmc/session.ts";
import type { Blade, Vendor } from "./driver.ts";
import { named, requiredList, requiredText } from "./resources.ts";

const powerStates = new Map<unknown, SlotSeen["power"]>([
  [5, "off"],
  [8, "on"],
]);
const powerOrders = { on: "powerOn", off: "powerOff", reset: "powerCycleSoft" };

export const lenovo: Vendor = {
  dialect: {
    explain: (body) => textAt(listAt(body, "messages")[0], "text") ?? "",
    logIn: (credentials) => Promise.resolve(basicLogin(credentials)),
  },
  async blades(session, { enclosure }) {
    const all = requiredList(await session.get("/chassis"), "chassisList");
    return listAt(named(session, "enclosure", enclosure, all, "name", "serialNumber"), "nodes").map((node) =>
      toBlade(session, node),
    );
  },
};

/** A node that spans several bays has the lowest of them as its slot. */
function toBlade(session: Session, listed: unknown): Blade {
  const link = `/nodes/${encodeURIComponent(requiredText(listed, "uuid"))}`;
  return {
    slot: Math.min(...listAt(listed, "slots").map(Number)),
    async read() {
      const node = await session.get(link);
      const name = textAt(node, "name");
      const status = textAt(node, "powerStatus");
      const access = textAt(node, "accessState");
      const power = (access === "Online" ? powerStates.get(at(node, "powerStatus")) : undefined) ?? "unknown";
      return {
        power,
        evidence: `${session.origin}: ${session.quote(`${name} is ${access} with powerStatus ${status}`)} (${power})`,
      };
    },
    async set(action) {
      await session.send({ method: "PUT", link, body: { powerState: powerOrders[action] } });
    },
    trunks: () => Promise.reject(new Error("there is no driver for the Flex System switches (ENOS)")),
  };
}
