/** Agents that get no session, as without a leader, and wait here to be asked for streams (docs/internals/cluster.md). */
import { on } from "node:events";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { WebSocket } from "ws";
import { keepAlive } from "../../agent/workloads/streams/hop.ts";
import { rowRefusal } from "./admission.ts";
import type { AgentCertificate, SessionPorts } from "./ports.ts";
import type { Question, Reply } from "./questions.ts";

type StandbyPorts = Pick<SessionPorts, "clusterId"> & { readonly store: Pick<SessionPorts["store"], "world"> };

export class Standbys {
  readonly #ports: StandbyPorts;
  readonly #waiting = new Map<string, WebSocket>();

  constructor(ports: StandbyPorts) {
    this.#ports = ports;
  }

  /**
   * The certificate's dates do not count, since nobody renews it without a leader. The agent is told nothing but tickets, and each
   * stream checks its key against the rows again.
   */
  accept(certificate: AgentCertificate, ws: WebSocket): void {
    const { name, clusterId } = certificate;
    const refusal = rowRefusal(this.#ports.store.world.get(agents, name)?.row, certificate);
    if (refusal !== null || clusterId !== this.#ports.clusterId) return ws.on("error", () => undefined).terminate();
    this.#waiting.get(name)?.terminate();
    this.#waiting.set(name, keepAlive(ws).setMaxListeners(0));
    ws.once("close", () => this.#waiting.get(name) === ws && this.#waiting.delete(name));
  }

  /** Sends one agent the ticket for a stream (tickets.ts). The agent echoes the frame once it has dialled. */
  async ask({ names: [name = ""], body, withinMs }: Question): Promise<readonly Reply[]> {
    const ws = this.#waiting.get(name);
    const text = JSON.stringify(body);
    if (ws === undefined) return [];
    const frames = on(ws, "message", { signal: AbortSignal.timeout(withinMs), close: ["close"] });
    ws.send(text);
    try {
      for await (const [frame] of frames) if (String(frame) === text) return [{ name }];
    } catch {
      // It is late.
    }
    return [];
  }
}
