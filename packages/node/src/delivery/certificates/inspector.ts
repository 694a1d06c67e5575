/**
 * The leader reads each certificate that a user supplies, and records its dates and whether it names its host. Lists and alerts can so
 * speak of it without its key.
 */
import { RecordInspection } from "@aether/core/internal/delivery/certificate/commands";
import { certificates, inspectionOf, secretRevisionOf } from "@aether/core/internal/delivery/certificate/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { inspectPem } from "../../agent/delivery/ingress/pem.ts";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { readSecretText, type ReadSecrets } from "../../workloads/secrets/read-text.ts";

export interface InspectorPorts {
  readonly readSecrets: ReadSecrets;
}

/** After a secret could not be read. Its store may be down, or only the entrances may have it, in their own folders. */
const retryMs = 300_000;

export const certificateInspector = (ports: InspectorPorts): NodeController => ({
  name: "inspect-certificates",
  start: (context) => new Inspector(ports, context),
});

class Inspector implements Reconciler {
  readonly #ports: InspectorPorts;
  readonly #context: ControllerContext;
  /** By host, secret and revision: when a secret that could not be read is tried again. */
  #retryAt = new Map<string, number>();

  constructor(ports: InspectorPorts, context: ControllerContext) {
    this.#ports = ports;
    this.#context = context;
  }

  async reconcile(_wakeup: unknown, now: number): Promise<readonly Command[]> {
    const { world, wakeIn } = this.#context;
    const uninspected = [...world.all(certificates)].filter(({ row }) => row.source === "secret" && inspectionOf(row) === null);
    const commands: Command[] = [];
    const retryAt = new Map<string, number>();
    for (const { id: host, row } of uninspected) {
      const revision = secretRevisionOf(row);
      const key = `${host} ${row.secret} ${revision}`;
      const dueAt = this.#retryAt.get(key) ?? now;
      // A secret that cannot be read raises no alert here: an entrance that cannot read it either says so itself.
      const pem = dueAt <= now ? await readSecretText(this.#ports.readSecrets, row.secret) : null;
      if (pem !== null) {
        commands.push(RecordInspection.of(host, { secret: row.secret, revision, inspection: inspectPem(pem, host) }));
        continue;
      }
      const nextAt = dueAt <= now ? now + retryMs : dueAt;
      retryAt.set(key, nextAt);
      wakeIn(nextAt - now);
    }
    this.#retryAt = retryAt;
    return commands;
  }
}
