/**
 * HPE OneView. A port is a connection of the server's profile, and its trunk (its tagged VLANs) is the connection's network set. Sources:
 * fixtures/chassis.
 */
import type { SlotSeen } from "@aether/core/internal/fencing/chassis/events";
import type { Reply } from "../bmc/connection.ts";
import { at, listAt, objectAt, textAt } from "../bmc/json.ts";
import { isRefused } from "../bmc/refused.ts";
import type { Session } from "../bmc/session.ts";
import type { Blade, Trunk, Vendor } from "./driver.ts";
import { allPages, awaitTask, named, requiredList, requiredText } from "./resources.ts";

const powerStates = new Map<unknown, SlotSeen["power"]>([
  ["On", "on"],
  ["Off", "off"],
  ["PoweringOn", "changing"],
  ["PoweringOff", "changing"],
  ["Resetting", "changing"],
]);
const powerOrders = {
  on: { powerState: "On", powerControl: "MomentaryPress" },
  off: { powerState: "Off", powerControl: "PressAndHold" },
  reset: { powerState: "On", powerControl: "ColdBoot" },
};

export const hpe: Vendor = {
  dialect: {
    headers: { "X-API-Version": "1200" },
    explain: (body) => ["errorCode", "message"].flatMap((key) => textAt(body, key) ?? []).join(": "),
    async logIn({ user, password }, send) {
      const link = "/rest/login-sessions";
      const { body } = await send({ method: "POST", link, body: { userName: user, password, loginMsgAck: true } });
      return { headers: { Auth: requiredText(body, "sessionID") }, link };
    },
  },
  async blades(session, { enclosure, ports }) {
    const appliance = new Appliance(session, ports);
    const frame = named(session, "enclosure", enclosure, await appliance.list("enclosures"), "name", "serialNumber");
    return listAt(frame, "deviceBays").flatMap((bay) => {
      const link = textAt(bay, "deviceUri");
      return link?.startsWith("/rest/server-hardware/") ? appliance.blade(Number(at(bay, "bayNumber")), link) : [];
    });
  },
};

const connectionsOf = (profile: unknown) => listAt(profile, "connectionSettings", "connections");

class Appliance {
  readonly #session: Session;
  readonly #ports: readonly string[];
  readonly #lists = new Map<string, readonly unknown[]>();

  constructor(session: Session, ports: readonly string[]) {
    this.#session = session;
    this.#ports = ports;
  }

  /** Read once in a session. */
  async list(kind: string): Promise<readonly unknown[]> {
    const list = this.#lists.get(kind) ?? (await allPages(this.#session, `/rest/${kind}`, "members", "nextPageUri"));
    this.#lists.set(kind, list);
    return list;
  }

  blade(slot: number, link: string): Blade {
    const session = this.#session;
    return {
      slot,
      async read() {
        const server = await session.get(link);
        const name = textAt(server, "name");
        const power = textAt(server, "powerState");
        const state = textAt(server, "state");
        const refresh = textAt(server, "refreshState");
        // OneView repeats the last power state of a server with which it has lost touch.
        const isStale = refresh === "RefreshFailed" || ["Unmanaged", "Unknown", "Removed"].includes(state ?? "Unknown");
        return {
          power: isStale ? "unknown" : (powerStates.get(power) ?? "unknown"),
          evidence: `${session.origin}: ${session.quote(`${name} has powerState ${power} (${state}, ${refresh})`)}`,
        };
      },
      set: async (action) =>
        this.#awaitCompletion(await session.send({ method: "PUT", link: `${link}/powerState`, body: powerOrders[action] })),
      trunks: () => this.#trunks(link),
    };
  }

  async #trunks(server: string): Promise<readonly Trunk[]> {
    const profiles = await this.list("server-profiles");
    const profile = profiles.find((one) => at(one, "serverHardwareUri") === server);
    if (profile === undefined) throw new Error("the server has no profile; assign one in OneView");
    const declared = this.#ports.map((port) =>
      named(this.#session, "connection", port, connectionsOf(profile), "name", "portId"),
    );
    const trunks: Trunk[] = [];
    for (const link of new Set(declared.map((connection) => textAt(connection, "networkUri")))) {
      if (!link?.startsWith("/rest/network-sets/"))
        throw new Error("a declared connection has no network set; give it one in OneView");
      const sharer = profiles.find((one) =>
        connectionsOf(one).some((c) => at(c, "networkUri") === link && !declared.includes(c)),
      );
      trunks.push(await this.#trunk(link, sharer));
    }
    return trunks;
  }

  /**
   * `sharer` is a profile with an undeclared connection that uses the same network set, if there is one. A change would reach that too, so
   * none is made.
   */
  async #trunk(link: string, sharer: unknown): Promise<Trunk> {
    const networks = (await this.list("ethernet-networks"))
      .filter((network) => at(network, "ethernetNetworkType") === "Tagged")
      .map((network) => ({ uri: at(network, "uri"), vlan: Number(at(network, "vlanId")) }));
    const urisOf = (wanted: number) => networks.filter(({ vlan }) => vlan === wanted).map(({ uri }) => uri);
    const set = objectAt(await this.#session.get(link));
    const members = requiredList(set, "networkUris");
    const native = set["nativeNetworkUri"];
    const vlans = networks.filter(({ uri }) => members.includes(uri) && uri !== native).map(({ vlan }) => vlan);
    return {
      id: link,
      vlans,
      obstacle(vlan) {
        if (sharer !== undefined)
          return `another connection, of ${textAt(sharer, "name")}, shares the network set; give each slot its own`;
        if (urisOf(vlan).includes(native)) return "it is the port's untagged network";
        if (vlans.includes(vlan) || urisOf(vlan).length === 1) return null;
        return `OneView has ${urisOf(vlan).length} such networks, and needs exactly one, in an uplink set`;
      },
      write: async (add, remove) => {
        const removed = remove.flatMap(urisOf);
        const body = { ...set, networkUris: [...members.filter((uri) => !removed.includes(uri)), ...add.flatMap(urisOf)] };
        try {
          await this.#awaitCompletion(
            await this.#session.send({ method: "PUT", link, body, headers: { "If-Match": requiredText(set, "eTag") } }),
          );
          return "written";
        } catch (error) {
          if (isRefused(error, 412)) return "stale";
          throw error;
        }
      },
    };
  }

  /** Status 202 means that a task goes on with the order, so this waits for that task. */
  async #awaitCompletion({ status, header, body }: Reply): Promise<void> {
    if (status !== 202) return;
    await awaitTask(this.#session, header("location") ?? requiredText(body, "uri"), (task) => {
      // `awaitTask` takes a text as the reason of a failure, true as success, and false as "still running".
      const state = requiredText(task, "taskState");
      if (!["Error", "Terminated", "Killed", "Cancelled"].includes(state)) return state === "Completed" || state === "Warning";
      return textAt(listAt(task, "taskErrors")[0], "message") ?? state;
    });
  }
}
