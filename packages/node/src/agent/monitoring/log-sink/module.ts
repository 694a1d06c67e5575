/** Adds log sinks to an agent. Their code is loaded only in a cluster that has one. */
import { logSinkCheckTopic, type LogSinkCheckQuestion } from "@aether/core/internal/monitoring/log-sink/protocol";
import { logSinksInView } from "@aether/core/internal/monitoring/log-sink/view-key";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { AgentModule } from "../../module-contract.ts";
import type { LogShipper, Sinks } from "./shipper.ts";

const pollMs = 1_000;

export const logSinkModule: AgentModule = ({ options, agent }, inner) => {
  let sinks: Sinks = new Map();
  let revisions = "";
  let shipper: LogShipper | undefined;
  let loading: Promise<void> | undefined;
  const tls = () => ({ certificate: agent().access.certificate, key: options.key });

  async function load(): Promise<void> {
    try {
      shipper = new (await import("./shipper.ts")).LogShipper({ ...options, tls, pollMs }, sinks);
    } catch (error) {
      options.log.warn("log-sink-failed", { why: errorText(error) });
      loading = undefined;
    }
  }

  async function check(question: LogSinkCheckQuestion) {
    await (loading ??= load());
    return shipper?.check(question);
  }

  return {
    work: {
      obey(orders) {
        inner.obey(orders);
        const entries = logSinksInView.entries(orders.view);
        const latest = entries.map(([name, { revision }]) => `${name}/${revision}`).join();
        sinks = new Map(entries);
        if (latest !== revisions) shipper?.follow(sinks);
        revisions = latest;
        if (sinks.size > 0) loading ??= load();
      },
      observe: () => ({ ...inner.observe(), logSinks: shipper?.reports ?? [] }),
    },
    topics: [[logSinkCheckTopic, (body) => check(body as LogSinkCheckQuestion)]],
    async close() {
      await loading;
      await shipper?.close();
    },
  };
};
