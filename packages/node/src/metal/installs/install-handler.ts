/** Answers the calls of installers, on any member. It knows no sockets, so the simulator runs it too (docs/internals/metal.md). */
import { createHmac, hash } from "node:crypto";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import type { AgentCredentials, CallAnswer } from "@aether/core/internal/metal/install-protocol/calls";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import * as commands from "@aether/core/internal/metal/machine/commands";
import { announceAgain, tokenRefusal } from "@aether/core/internal/metal/machine/announce";
import { userDataOf } from "@aether/core/internal/metal/machine/claims";
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { machines } from "@aether/core/internal/metal/machine/state";
import { deadlineMs, type SessionPorts } from "../../cluster/agent-sessions/ports.ts";
import { OrderPolls } from "./polls.ts";

export type InstallHandlerPorts = Pick<
  SessionPorts,
  "clusterId" | "store" | "gateway" | "node" | "authority" | "timers" | "clock" | "onRefused"
> & {
  /** 32 hex digits. */
  readonly drawNonce: () => string;
  /** Without it, a claimed machine that has user data is not installed. */
  readonly readSecret?: (path: string) => Promise<FetchedSecret | undefined>;
};

/** `key`: the secret that identifies one boot of an installer, sent as its bearer token. `isOpen`: whether the caller still waits. */
export interface Caller {
  readonly key: string;
  readonly address: string;
  readonly isOpen: () => boolean;
}

type Body = Readonly<Record<string, unknown>>;
type Parser = { parse(input: unknown): Command | Rejection; readonly type: string };

const sha256 = (text: unknown): string => hash("sha256", typeof text === "string" ? text : "");
/**
 * The token that allows one installation. It is derived from the boot's key and a nonce in the log, so every member can give the same one.
 */
const installToken = (key: string, nonce: string): string => createHmac("sha256", key).update(nonce).digest("hex");
const notReady = reject("not_ready", "the cluster is not ready for agents yet");
const oldImage = reject("conflict", "its image would drop the user data", "build a new image");

export class InstallHandler {
  readonly #ports: InstallHandlerPorts;
  readonly #polls: OrderPolls;

  constructor(ports: InstallHandlerPorts) {
    this.#ports = ports;
    this.#polls = new OrderPolls(ports);
  }

  stop(): void {
    this.#polls.stop();
  }

  /** Fields of `body` that the call does not have are ignored. */
  async answer(call: string, caller: Caller, body: Body): Promise<object | Rejection> {
    if (call === "announce") return this.#announce(caller, body);
    const key = sha256(caller.key);
    const { plan, disk } = body;
    const id = await this.machineOf(caller.key, call === "order");
    if (typeof id !== "string") return id;
    const submit = (command: Parser, fields: object) => this.#submit(command, id, { key, ...fields });
    switch (call) {
      case "facts":
        return submit(commands.RecordMachineFacts, { facts: body["facts"] });
      case "test-progress":
        return submit(commands.ReportTestProgress, { suite: body["suite"], part: body["part"], percent: body["percent"] });
      case "test-results":
        return submit(commands.ReportTestResults, { suite: body["suite"], results: body["results"] });
      case "echo":
        return { text: body["text"] };
      case "order": {
        const order = await this.#polls.next({ id, key, after: body["after"], isOpen: caller.isOpen }, async (digest) => {
          const nonce = this.#ports.drawNonce();
          const issued = await submit(commands.IssueInstallToken, {
            plan: digest,
            nonce,
            hash: sha256(installToken(caller.key, nonce)),
          });
          // A repeated call is answered with the nonce that is already in the log, and not with the one just drawn.
          return "nonce" in issued ? installToken(caller.key, String(issued.nonce)) : (issued as Rejection);
        });
        return this.#withUserData(id, order);
      }
      case "begin": {
        if (this.#userDataOf(id) === undefined || body["userData"] === true)
          return submit(commands.BeginInstall, { plan, disk, hash: sha256(body["token"]) });
        await submit(commands.FailInstallStep, { plan, step: "check", final: true, error: oldImage.message });
        return oldImage;
      }
      case "step": {
        const { step, error, final = false } = body;
        if (error === undefined) return submit(commands.StartInstallStep, { plan, step });
        return submit(commands.FailInstallStep, {
          plan,
          step,
          final,
          error: typeof error === "string" ? error.slice(0, 500).toWellFormed() : error,
        });
      }
      case "certify": {
        const fields = { plan, hostKey: body["hostKey"] };
        return this.#certify(body["request"], (agentKey) => submit(commands.CertifyMachineAgent, { ...fields, agentKey }));
      }
      case "receipt":
        return submit(commands.CompleteInstall, { plan, disk, system: body["system"] });
      default:
        return reject("not_found", "there is no such call", "the image may be newer than the cluster");
    }
  }

  /** The machine that this boot speaks for. A miss is believed only after a read barrier, and with `isFresh` so is a hit. */
  async machineOf(bootKey: string, isFresh = false): Promise<string | Rejection> {
    const find = () => this.#ports.store.world.by(machines, "boot", sha256(bootKey))[0]?.id;
    const known = isFresh ? undefined : find();
    if (known !== undefined) return known;
    const barrier = await this.#ports.gateway.barrier(deadlineMs);
    return typeof barrier === "number" ? (find() ?? announceAgain) : barrier;
  }

  #userDataOf(id: string): string | undefined {
    return userDataOf(this.#ports.store.world.get(machines, id)?.row);
  }

  async #withUserData(id: string, order: CallAnswer<"order"> | Rejection): Promise<CallAnswer<"order"> | Rejection> {
    const path = this.#userDataOf(id);
    if (path === undefined || "rejected" in order || order.order !== "install") return order;
    const secret = (await this.#ports.readSecret?.(path)) ?? { fault: "this member has no secrets" };
    if ("fault" in secret) return reject("not_ready", `the machine's user data cannot be read: ${secret.fault}`);
    return { ...order, secrets: { ...order.secrets, userData: secret.value } };
  }

  async #announce({ key, address }: Caller, { token, identity, boot, canTest }: Body): Promise<object | Rejection> {
    const { store, gateway, onRefused } = this.#ports;
    const tokenHash = sha256(token);
    // This member's rows may lag, so a token is refused only after a read barrier. One that the rows accept needs none.
    const barrier = tokenRefusal(store.world, tokenHash) === null ? 0 : await gateway.barrier(deadlineMs);
    if (typeof barrier !== "number") return barrier;
    const fields = {
      hash: tokenHash,
      key: sha256(key),
      identity,
      boot,
      address: address.slice(0, 64),
      canTest,
    };
    const answer =
      tokenRefusal(store.world, tokenHash) ?? (await this.#submit(commands.AnnounceMachine, tokenIdOf(tokenHash), fields));
    if ("reason" in answer && answer.reason === "forbidden") onRefused("machine enrollment: token", "", address);
    return answer;
  }

  async #certify(
    request: unknown,
    record: (agentKey: string) => Promise<object | Rejection>,
  ): Promise<AgentCredentials | Rejection> {
    const { clusterId, store } = this.#ports;
    const authority = await this.#ports.authority();
    const key = typeof request === "string" ? await authority.readRequest(request) : null;
    if (key === null) return reject("invalid", "the certificate request is not one of a P-256 key, signed by it");
    const current = currentGeneration(store.world);
    if (current === undefined) return notReady;
    const recorded = await record(key.digest);
    if (!("node" in recorded)) return recorded as Rejection;
    const name = String(recorded.node);
    const certificate = await authority.certify(name, key.publicKey);
    return {
      name,
      clusterId,
      origin: current.origins[0] ?? clusterId,
      generation: current.generation,
      ca: authority.ca,
      certificate,
    };
  }

  async #submit(parser: Parser, id: string, fields: object): Promise<object | Rejection> {
    const command = parser.parse({ type: parser.type, id, ...fields });
    if (!("type" in command)) return command;
    const result = await this.#ports.gateway.settle(
      { command, actor: { name: this.#ports.node, role: "member" }, request: null },
      deadlineMs,
    );
    if (!result.ok) return result.rejection;
    const answer = (result.answer ?? {}) as { readonly refused?: Rejection };
    // A rule may commit an event, such as a bad attempt, and still refuse the caller.
    return answer.refused ?? answer;
  }
}
