import { deepStrictEqual, partialDeepStrictEqual } from "node:assert";
import { at, listAt, objectAt, textAt } from "../../bmc/json.ts";
import { ok, type Call, type Response } from "../../bmc/testing/fake-device.ts";
import { FakeManager, type Resource } from "./fake-manager.ts";

const sessions = "/api/SessionService/Sessions";
/** dell/OpenManage-Enterprise, Python/set_power_state.py. */
const orders: Readonly<Record<string, string>> = { 2: "on", 5: "reset", 8: "off", 12: "shutdown" };
const statuses = {
  running: { Id: 2050, Name: "Running" },
  done: { Id: 2060, Name: "Completed" },
  failed: { Id: 2070, Name: "Failed" },
};

export class FakeOme extends FakeManager {
  constructor() {
    super("dell", ["NIC.Mezzanine.1A-1-1", "NIC.Mezzanine.1A-2-1"]);
  }

  loseTouch(server: number): void {
    Object.assign(this.#device(100 + server), { PowerState: 18, ConnectionState: false });
  }

  vlansOf(slot: number, port: number): number[] {
    return listAt(this.#nic(slot, port), "Networks").map((network) => Number(at(network, "VlanMinimum")));
  }

  setByHand(slot: number, port: number, vlans: readonly number[]): void {
    this.#nic(slot, port)["Networks"] = vlans.map((vlan) => this.#network(9_000 + vlan));
  }

  protected answer(call: Call): Response {
    const { method, path, headers, body } = call;
    if (path === sessions && at(body, "Password") === this.password) {
      deepStrictEqual(body, { UserName: this.user, Password: this.password, SessionType: "API" });
      const { id, token } = this.openSession();
      return { status: 201, headers: { "X-Auth-Token": token }, body: { Id: id } };
    }
    const session = this.sessionOf(headers["x-auth-token"]);
    if (session === undefined) return { status: 401 };
    if (method === "DELETE" && path === `${sessions}('${session}')` && this.sessions.delete(session)) return { status: 204 };
    if (path === "/api/JobService/Jobs") return this.#power(body);
    if (path === "/api/NetworkService/Actions/NetworkService.ApplyServersInterfaceProfiles") return this.#apply(listAt(body)[0]);
    if (path.startsWith("/api/JobService/Jobs(")) return ok({ LastRunStatus: statuses[this.pollTask(path)] });
    return this.resourceOrPage(call, "value", "@odata.nextLink");
  }

  #power(job: unknown): Response {
    partialDeepStrictEqual(job, {
      Schedule: "startnow",
      State: "Enabled",
      JobType: { Id: 3, Name: "DeviceAction_Task" },
      Params: [{ Key: "operationName", Value: "POWER_CONTROL" }, { Key: "powerState" }],
      Targets: [{ TargetType: { Id: 1000, Name: "DEVICE" } }],
    });
    const id = Number(at(listAt(job, "Targets")[0], "Id"));
    const order = orders[textAt(listAt(job, "Params")[1], "Value") ?? ""];
    const Id = this.startTask(() => {
      this.powerOrders.push(`${id - 100} ${order}`);
      // The sleds hang, so none follows the request to shut down.
      if (order !== "shutdown") this.#device(id)["PowerState"] = order === "off" ? 18 : 17;
    });
    return { status: 201, body: { Id } };
  }

  /** What the request leaves out is lost. */
  #apply(sent: unknown): Response {
    const { ServerInterfaceProfiles, ...profile } = objectAt(sent);
    const path = `/api/NetworkService/ServerProfiles('${textAt(sent, "Id")}')`;
    if (JSON.stringify(sent).includes("@odata.")) return { status: 400 };
    const JobId = this.startTask(() => {
      this.resources[path] = { "@odata.id": path, ...profile };
      for (const nic of this.membersOf(`${path}/`)) {
        const { NativeVLAN, NicBonded, Networks } = objectAt(
          listAt(ServerInterfaceProfiles).find((one) => at(one, "Id") === nic["Id"]),
        );
        Object.assign(nic, {
          NativeVLAN,
          NicBonded,
          Networks: listAt(Networks).map((one) => this.#network(Number(at(one, "Id")))),
        });
      }
    });
    return ok({ JobId });
  }

  #device(id: number): Resource {
    return this.resource(`/api/DeviceService/Devices(${id})`);
  }

  #network(id: number): Resource {
    return this.resource(`/api/NetworkConfigurationService/Networks(${id})`);
  }

  #nic(slot: number, port: number): Resource {
    return this.resource(
      `/api/NetworkService/ServerProfiles('SLED${slot}')/ServerInterfaceProfiles('NIC.Mezzanine.1A-${port}-1')`,
    );
  }
}
