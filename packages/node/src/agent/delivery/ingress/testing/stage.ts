/** A rig with the instances and clients of one test. */
import { once } from "node:events";
import { Agent, type RequestOptions } from "node:http";
import { WebSocket } from "ws";
import { get, startInstance, type TestInstance } from "./instance.ts";
import type { Rig } from "./rig.ts";

export class Stage {
  rig!: Rig;
  readonly #instances: TestInstance[] = [];

  async start(id: string, kind?: "tcp"): Promise<TestInstance> {
    const instance = await startInstance(id, kind);
    this.#instances.push(instance);
    return instance;
  }

  get = (path: string, more: RequestOptions = {}, body?: string) =>
    get({ port: this.rig.settings.httpPort, path, ...more }, body);
  who = async (path: string, headers: Record<string, string> = {}) => (await this.get(path, { headers })).body;

  async socket(): Promise<WebSocket> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.rig.settings.httpPort}/socket`).on("error", () => undefined);
    await once(socket, "open");
    return socket;
  }

  /** Requests on kept-alive connections until `act` is done. Resolves with the answers that were not 200. */
  async underLoad(act: () => Promise<void>): Promise<readonly string[]> {
    const agent = new Agent({ keepAlive: true });
    const lost = new Array<string>();
    const load = { isOver: false };
    const clients = Array.from({ length: 6 }, async (_, at) => {
      while (!load.isOver) {
        const got = await this.get("/", { agent, method: at % 2 === 0 ? "GET" : "POST" }).catch(String);
        if (typeof got === "string" || got.status !== 200) lost.push(JSON.stringify(got));
      }
    });
    await act().finally(() => (load.isOver = true));
    await Promise.all(clients);
    agent.destroy();
    return lost;
  }

  clear(): void {
    for (const instance of this.#instances.splice(0)) instance.kill();
    this.rig.clearRoutings();
    this.rig.warnings.length = 0;
  }
}
