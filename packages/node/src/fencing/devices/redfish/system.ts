/** The power of a server, by its BMC. */
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import { at, listAt } from "../../bmc/json.ts";
import { realPace, Session } from "../../bmc/session.ts";
import { hardwareObeyMs, type FenceDevice, type ResolveSecret } from "../fence-device.ts";
import { RedfishBoot } from "./boot.ts";
import { linkAt, PoweredResource, redfish, rootLink } from "./service.ts";

const reset = { action: "ComputerSystem.Reset", parameter: "ResetType" };

export async function openRedfish(
  level: Extract<PowerFenceLevel, { type: "redfish" }>,
  resolveSecret: ResolveSecret,
  signal: AbortSignal,
  pace = realPace,
): Promise<FenceDevice> {
  const session = new Session({ ...level, password: await resolveSecret(level.password) }, redfish, signal, pace);
  let found: string | undefined;
  const link = async () => (found ??= await systemLink(session, level.url));
  const find = async () => new PoweredResource(session, await link(), reset);
  return {
    read: async () => (await find()).read(),
    async set(action) {
      const system = await find();
      if (action === "off") return system.order(["ForceOff"], "off");
      if (action === "on" || (await system.read()).power === "off") return system.order(["On", "ForceOn"], "on");
      return system.order(["ForceRestart", "PowerCycle"]);
    },
    obeyMs: hardwareObeyMs,
    boot: new RedfishBoot(session, link),
    close: () => session.close(),
  };
}

async function systemLink(session: Session, url: string): Promise<string> {
  if (!/^(?:\/redfish(?:\/v1(?:\/Systems)?)?)?\/?$/.test(new URL(url).pathname)) return url;
  const link = linkAt(await session.get(rootLink), "Systems");
  const collection = link === undefined ? undefined : await session.get(link);
  const systems = listAt(collection, "Members").flatMap((member) => linkAt(member) ?? []);
  if (systems[0] === undefined) throw new Error(`${session.origin} has no system; for a PDU use the level outlet`);
  if (systems.length === 1 && !at(collection, "Members@odata.nextLink")) return systems[0];
  throw new Error(`${session.origin} has several systems; add the node's to the url: ${session.quote(systems.join(", "))}`);
}
