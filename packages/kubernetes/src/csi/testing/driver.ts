/** The built driver as a process, and a client that knows only the specification's csi.proto. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { Client, credentials, status, type ServiceDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { builtProgram } from "../../testing/kube-cluster.ts";

const definition = loadSync(join(import.meta.dirname, "../../../../../fixtures/csi/csi.proto"), { longs: Number, enums: String });
const methods = Object.assign(
  {},
  ...["Identity", "Controller", "Node"].map((name) => definition[`csi.v1.${name}`]),
) as ServiceDefinition;

export const MiB = 2 ** 20;
export const mounted = (mode = "SINGLE_NODE_WRITER", mount = {}) => ({ mount, accessMode: { mode } });
export const rawBlock = { block: {}, accessMode: { mode: "SINGLE_NODE_WRITER" } };

export class Driver {
  log = "";
  readonly #socket: string;
  readonly #command: readonly string[];
  #child: ChildProcess | undefined;
  #client: Client | undefined;

  /** `wrapper`: the words before the program. */
  constructor(socket: string, flags: readonly string[], wrapper: readonly string[] = []) {
    this.#socket = socket;
    this.#command = [...wrapper, process.execPath, builtProgram, "csi", `--socket=unix://${socket}`, ...flags];
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  async start(): Promise<void> {
    const [program = "", ...words] = this.#command;
    const child = (this.#child = spawn(program, words, { stdio: ["ignore", "ignore", "pipe"] }));
    await new Promise<void>((resolve, reject) => {
      child.once("close", () => reject(new Error(`the driver has ended:\n${this.log}`)));
      child.stderr
        .setEncoding("utf8")
        .on("data", (text: string) => [(this.log += text), text.includes('"serving"') && resolve()]);
    });
    this.#client = new Client(`unix://${this.#socket}`, credentials.createInsecure(), { "grpc.use_local_subchannel_pool": 1 });
  }

  async kill(): Promise<void> {
    this.#client?.close();
    if (this.#child?.kill("SIGKILL") === true) await once(this.#child, "exit");
  }

  /** Rejects with "CODE: message". */
  call<Answer = object>(name: string, request: object = {}, withinMs = 280_000): Promise<Answer> {
    const { path, requestSerialize, responseDeserialize } = methods[name]!;
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + withinMs };
      this.#client?.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, (error, answer) =>
        error === null ? resolve(answer as Answer) : reject(new Error(`${status[error.code]}: ${error.details}`)),
      );
    });
  }

  /** "OK", or "CODE: message". */
  outcome = (name: string, request: object, withinMs?: number): Promise<string> =>
    this.call(name, request, withinMs).then(
      () => "OK",
      (error: Error) => error.message,
    );

  code = async (name: string, request: object, withinMs?: number): Promise<string> =>
    (await this.outcome(name, request, withinMs)).split(":", 1).join();
}
