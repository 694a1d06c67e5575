/** Sends batches of lines to one log sink. */
import type { LogSinkTarget } from "@aether/core/internal/monitoring/log-sink/events";
import { sendInTime } from "../../../host/sinks/attempts.ts";
import { postCompressed, StatusFault } from "../../../host/sinks/http.ts";
import { sendToSyslog, type ClientTls } from "../../../host/sinks/syslog.ts";
import { credentialAgeMs, type Credentials } from "./credentials.ts";
import { formatSyslog, type LabelledLines } from "./formats.ts";
import { countRejected, encodeOtlp } from "./otlp.ts";

export interface SenderParts {
  readonly node: string;
  readonly tls: () => ClientTls;
  readonly credentials: Credentials;
}

/** `refused`: the sink works, and will never take some of these lines. `too-large`: it may take them in smaller batches. */
export type Delivery = "taken" | "refused" | "too-large";

export class Sender {
  readonly #parts: SenderParts;
  readonly #target: LogSinkTarget;
  #credentialAgeMs = credentialAgeMs.usual;

  constructor(parts: SenderParts, target: LogSinkTarget) {
    this.#parts = parts;
    this.#target = target;
  }

  /** Rejects with a sentence for people if the batch is to be sent again. */
  async send(batch: readonly LabelledLines[], stopped: AbortSignal): Promise<Delivery> {
    try {
      return await this.#deliver(batch, this.#credentialAgeMs, stopped);
    } catch (error) {
      if (!(error instanceof StatusFault) || ![400, 413].includes(error.status)) throw error;
      if (error.status === 413 && batch.flatMap(({ lines }) => lines).length > 1) return "too-large";
      // OTLP forbids sending such a batch again, and it would hold up all later lines. But a server that is set up wrongly answers so to
      // everything, so the batch is given up only if the server takes another.
      await this.#deliver(
        this.#ownLine(`the sink has refused a batch with status ${error.status}`),
        this.#credentialAgeMs,
        stopped,
      );
      return "refused";
    }
  }

  /** It fetches the credentials again, since whoever checks may have just changed them. */
  async check(stopped: AbortSignal): Promise<void> {
    const delivery = await this.#deliver(this.#ownLine("checking the log sink"), 0, stopped);
    if (delivery === "refused") throw new Error("it has rejected the line");
  }

  #ownLine(text: string): readonly LabelledLines[] {
    const labels = { tenant: null, application: null, service: null, release: null, workload: "aether", instance: "agent" };
    return [{ labels, lines: [{ atMs: Date.now(), stream: "aether", text: `aether: ${text}` }] }];
  }

  #deliver(batch: readonly LabelledLines[], ageMsMax: number, stopped: AbortSignal): Promise<Delivery> {
    const { node, tls, credentials } = this.#parts;
    const target = this.#target;
    return sendInTime(stopped, async (signal) => {
      if (target.type !== "otlp") {
        await sendToSyslog(target, tls(), formatSyslog(node, batch), signal);
        return "taken";
      }
      const headers: Record<string, string> = {};
      for (const { name, value } of target.headers) headers[name] = await credentials.read(value, ageMsMax);
      headers["content-type"] = "application/x-protobuf";
      const answer = await postCompressed(target, headers, encodeOtlp(node, batch), signal).catch((error: unknown) => {
        if (error instanceof StatusFault && [401, 403].includes(error.status)) this.#credentialAgeMs = credentialAgeMs.refused;
        throw error;
      });
      this.#credentialAgeMs = credentialAgeMs.usual;
      return countRejected(answer) > 0 ? "refused" : "taken";
    });
  }
}
