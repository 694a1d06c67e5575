import { at, listAt, objectAt, textAt } from "../../bmc/json.ts";
import { ok, type Call, type Response } from "../../bmc/testing/fake-device.ts";
import { FakeManager } from "./fake-manager.ts";

const orders: Readonly<Record<string, string>> = { "Off PressAndHold": "off", "On MomentaryPress": "on", "On ColdBoot": "reset" };

export class FakeOneView extends FakeManager {
  constructor() {
    super("hpe", ["tenants-1", "Mezz 3:2-c"]);
  }

  loseTouch(server: number): void {
    Object.assign(this.resource(`/rest/server-hardware/${server}`), { powerState: "Off", refreshState: "RefreshFailed" });
  }

  vlansOf(slot: number, port: number): number[] {
    const set = this.resource(`/rest/network-sets/${slot}-${port}`);
    return listAt(set, "networkUris").flatMap((uri) =>
      uri === set["nativeNetworkUri"] ? [] : Number(this.resource(String(uri))["vlanId"]),
    );
  }

  setByHand(slot: number, port: number, vlans: readonly number[]): void {
    const networkUris = [1, ...vlans].map((vlan) => `/rest/ethernet-networks/net-${vlan}`);
    Object.assign(this.resource(`/rest/network-sets/${slot}-${port}`), { networkUris, eTag: crypto.randomUUID() });
  }

  protected answer(call: Call): Response {
    const { method, path, headers, body } = call;
    if (headers["x-api-version"] !== "1200") return { status: 400 };
    if (
      method === "POST" &&
      path === "/rest/login-sessions" &&
      at(body, "userName") === this.user &&
      at(body, "password") === this.password
    )
      return ok({ sessionID: this.openSession().token });
    const session = this.sessionOf(headers["auth"]);
    if (session === undefined) return { status: 401 };
    if (method === "DELETE" && path === "/rest/login-sessions" && this.sessions.delete(session)) return { status: 204 };
    if (method === "PUT") return path.endsWith("/powerState") ? this.#power(call) : this.#replace(call);
    if (!path.startsWith("/rest/tasks/")) return this.resourceOrPage(call, "members", "nextPageUri");
    const taskState = { running: "Running", done: "Completed", failed: "Error" }[this.pollTask(path)];
    return ok({ uri: path, taskState, taskErrors: taskState === "Error" ? [{ message: "Failed" }] : [] });
  }

  #power({ path, body }: Call): Response {
    const server = this.resource(path.replace("/powerState", ""));
    const powerState = textAt(body, "powerState");
    const order = orders[`${powerState} ${textAt(body, "powerControl")}`];
    if (order === undefined || (order === "reset") !== (server["powerState"] === powerState)) return { status: 400 };
    return this.#accept(() => {
      this.powerOrders.push(`${path.split("/")[3]} ${order}`);
      server["powerState"] = powerState;
    });
  }

  #replace({ path, headers, body }: Call): Response {
    const eTag = headers["if-match"] ?? at(body, "eTag");
    if (eTag !== "*" && eTag !== this.resource(path)["eTag"]) return { status: 412 };
    return this.#accept(() => void (this.resources[path] = { ...objectAt(body), eTag: crypto.randomUUID() }));
  }

  #accept(effect: () => void): Response {
    return { status: 202, headers: { Location: `/rest/tasks/${this.startTask(effect)}` } };
  }
}
