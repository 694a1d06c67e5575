import { textAt } from "../../bmc/json.ts";
import { ok, type Call, type Response } from "../../bmc/testing/fake-device.ts";
import { FakeManager } from "./fake-manager.ts";

const orders: Readonly<Record<string, string>> = { powerOn: "on", powerOff: "off", powerCycleSoft: "reset" };

export class FakeXClarity extends FakeManager {
  constructor() {
    super("lenovo", []);
  }

  loseTouch(server: number): void {
    Object.assign(this.resource(`/nodes/A${server}`), { powerStatus: 5, accessState: "Offline" });
  }

  protected answer(call: Call): Response {
    if (!this.hasPassword(call)) return { status: 401 };
    if (call.method === "GET") return ok(this.resource(call.path));
    const order = orders[textAt(call.body, "powerState") ?? ""];
    if (call.method !== "PUT" || order === undefined) return { status: 400 };
    this.powerOrders.push(`${call.path.at(-1)} ${order}`);
    if (this.tasksEnd === "well") this.resource(call.path)["powerStatus"] = order === "off" ? 5 : 8;
    return { status: 200 };
  }
}
