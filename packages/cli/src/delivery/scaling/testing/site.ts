/** A local cluster with an entrance, and load for it. For the process test and the bench. */
import { copyFileSync, writeFileSync } from "node:fs";
import { Agent, get } from "node:http";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ScalingShown } from "@aether/core/internal/delivery/scaling/routes";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { Operator, type Ended } from "../../../testing/operator.ts";

const shop = join(import.meta.dirname, "../../../../../../fixtures/applications/shop/shop.mjs");

export class ScalingSite {
  readonly operator: Operator;
  readonly at = (name: string): string => join(this.operator.folder, name);
  #port = 0;

  constructor(members: number) {
    this.operator = new Operator(
      "scaling",
      `[cluster]\nname = "{name}"\nsize = ${members}\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n`,
    );
  }

  async form(): Promise<void> {
    await this.aether("cluster", "bootstrap", "--config", this.operator.file);
    copyFileSync(shop, this.at("shop.mjs"));
    const [http = 0, https = 0] = await freePorts(2);
    this.#port = http;
    await this.aether(
      "ingress",
      "open",
      "n1",
      "--address",
      "127.0.0.1",
      "--http-port",
      String(http),
      "--https-port",
      String(https),
    );
  }

  /** The service `web`, which takes four requests at a time. More of its keys may follow. */
  readonly web = `[[services]]\nname = "web"\nartifact = "./shop.mjs"\ncommand = [${JSON.stringify(process.execPath)}, "shop.mjs"]
cpu = 0.25\nmemory = "128MiB"\nconcurrency = 4\nroutes = [{ path = "/" }]\nhealth = { path = "/up", interval = "1s" }\n`;

  /** The service `worker`, which uses all CPU that it gets while the file `busy` exists. */
  get worker(): string {
    const script = `while :; do [ -e '${this.at("busy")}' ] || sleep 1; done`;
    return `[[services]]\nname = "worker"\ncommand = ${JSON.stringify(script)}\ncpu = 0.05\nmemory = "16MiB"\n`;
  }

  deploy(blueprint: string): Promise<Ended> {
    writeFileSync(this.at("blueprint.toml"), `name = "shop"\ndeployment.healthy_for = "0s"\n${blueprint}`);
    return this.operator.run("deploy", this.at("blueprint.toml"));
  }

  async aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.operator.run(...words);
    if (code !== 0) throw new Error(`aether ${words.join(" ")}: ${stderr}`);
    return stdout;
  }

  async until(service: string, what: string, holds: (shown: ScalingShown) => boolean): Promise<ScalingShown> {
    return eventually(what, 120_000, async () => {
      const shown = await this.operator.json<ScalingShown>("app", "autoscale", service);
      if (holds(shown)) return shown;
      await sleep(500);
      throw new Error(JSON.stringify({ ...shown, policy: undefined, live: { ...shown.live, history: undefined } }));
    });
  }

  /** So many clients ask `web` for answers that take 200 ms, for at most five minutes. Returns their end. */
  load(clients: number): () => Promise<void> {
    const agent = new Agent({ keepAlive: true });
    const end = { at: performance.now() + 300_000 };
    const ask = () =>
      new Promise<void>((resolve) => {
        const options = { agent, host: "127.0.0.1", port: this.#port, path: "/sleep/200", signal: AbortSignal.timeout(10_000) };
        get(options, (answer) => answer.resume().on("close", resolve)).on("error", () => resolve());
      });
    const all = Array.from({ length: clients }, async () => {
      while (performance.now() < end.at) await Promise.all([ask(), sleep(200)]);
    });
    return async () => {
      end.at = 0;
      await Promise.all(all);
      agent.destroy();
    };
  }

  stop = (): Promise<void> => this.operator.dispose();
}

async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  await Promise.all(servers.map((server) => new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve))));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => void server.close(resolve))));
  return ports;
}
