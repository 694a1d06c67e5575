/** The simulated network from a computer to the members: an installer's calls to the install handler, and an agent's session with a hub. */
import type { Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import { pollMs } from "@aether/core/internal/metal/install-protocol/calls";
import type { DialEvents } from "@aether/node/internal/agent/ports";
import type { Call } from "@aether/node/internal/installer/client";
import { InstallHandler } from "@aether/node/internal/metal/installs/install-handler";
import type { Accepted } from "@aether/node/internal/cluster/agent-sessions/hub";
import type { AgentCertificate } from "@aether/node/internal/cluster/agent-sessions/ports";
import { Hubs, type Serving } from "../cluster/agents/hubs.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { clusterId, nameAt } from "../../world/names.ts";
import type { Stream } from "../../world/stream.ts";
import type { Process } from "../../world/world.ts";

const silenceMs = 5_000;
const unreachable = { rejected: true, reason: "unreachable", message: "no answer", hint: "" } as const;

export class Wires {
  readonly #scene: Scene;
  readonly #hubs: Hubs;
  readonly #handlers = new WeakMap<Serving, InstallHandler>();
  readonly #draw: Stream;
  readonly #faults: number;

  /** Before the first member starts. */
  constructor(scene: Scene, callFaults: number, hubs = new Hubs(scene)) {
    this.#scene = scene;
    this.#hubs = hubs;
    this.#faults = callFaults;
    this.#draw = scene.cluster.stream("machines/wires");
  }

  /** Each call goes to any member. */
  callFor(caller: Process, key: string): Call {
    const { world, nodes } = this.#scene.cluster;
    return (name, body) =>
      new Promise((resolve) => {
        let isOpen = true;
        const finish = (answer: object): void => {
          isOpen = false;
          cancel();
          resolve(answer as never);
        };
        const cancel = world.after(silenceMs + (name === "order" ? pollMs : 0), caller, "no answer", () => finish(unreachable));
        const send = (delayMs: number, hear: (answer: object) => void): void => {
          const member = this.#hubs.at(this.#draw.pick(nodes).name);
          if (member === undefined) return hear(unreachable);
          // A computer that loses power closes nothing.
          const who = { key, address: "192.0.2.1", isOpen: () => isOpen };
          world.after(delayMs, member.process, "call", () => {
            this.#handlerFor(member)
              .answer(name, who, body)
              .then(hear, (error: unknown) => this.#scene.cluster.failed(error));
          });
        };
        if (this.#fails("lateCopies")) send(this.#draw.between(0, 4_000), () => undefined);
        if (this.#fails(`lostCalls.${name}`)) return;
        send(this.#draw.around(10), (answer) => {
          if (!this.#fails(`lostAnswers.${name}`)) world.after(this.#draw.around(10), caller, "answer", () => finish(answer));
        });
      });
  }

  /** Frames keep their order. */
  dial(caller: Process, address: string, certificate: string, events: DialEvents): Link {
    const { world } = this.#scene.cluster;
    const member = this.#hubs.at(nameAt(address));
    let accepted: Accepted | undefined;
    let isClosed = false;
    const back = (deliver: () => void): void => void world.after(5, caller, "frame", () => isClosed || deliver());
    const out = (deliver: () => void): void => void (member && world.after(5, member.process, "frame", deliver));
    const hangUp = (): void =>
      back(() => {
        isClosed = true;
        events.onClose("closed");
      });
    if (member === undefined) hangUp();
    member?.process.onDeath(hangUp);
    out(() => {
      const link: Link = { send: (text) => member?.process.alive === true && back(() => events.onFrame(text)), close: hangUp };
      accepted = member?.hub.accept(link, JSON.parse(certificate) as AgentCertificate, "192.0.2.1");
      back(() => events.onOpen(clusterId));
    });
    return {
      send: (text) => isClosed || out(() => accepted?.onFrame(text)),
      close: () => {
        if (!isClosed) out(() => accepted?.onClose());
        isClosed = true;
      },
    };
  }

  #fails(how: string): boolean {
    return this.#scene.hasFaults && this.#draw.chance(this.#faults) && this.#scene.count(how) > 0;
  }

  #handlerFor(member: Serving): InstallHandler {
    const drawNonce = (): string => String(this.#scene.count("nonces")).padStart(32, "0");
    const handler = this.#handlers.get(member) ?? new InstallHandler({ ...member.ports, drawNonce });
    this.#handlers.set(member, handler);
    return handler;
  }
}
