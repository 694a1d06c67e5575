/**
 * The leader's TXT records for ACME's DNS challenge. The log names a record before it is added and until it is removed, so a new leader
 * removes what the last one has left.
 */
import { hash } from "node:crypto";
import type { ChallengeChoice } from "@aether/core/internal/delivery/certificate/challenge-choice";
import { AnnounceAcmeRecord, ForgetAcmeRecord } from "@aether/core/internal/delivery/certificate/commands";
import { acmeZones } from "@aether/core/internal/delivery/certificate/state";
import type { AnyZone } from "@aether/core/internal/delivery/certificate/zone-events";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";

interface RecordPorts {
  readonly world: World;
  /** Rejects if the command is refused. */
  readonly submit: (command: Command) => Promise<void>;
  readonly readZoneKey: (reference: string) => Promise<string>;
}

export class ChallengeRecords {
  readonly #ports: RecordPorts;

  constructor(ports: RecordPorts) {
    this.#ports = ports;
  }

  /** The hosts that have a record in some zone. */
  hosts = (): ReadonlySet<string> =>
    new Set([...this.#ports.world.all(acmeZones)].flatMap(({ row }) => row.records.map(({ host }) => host)));

  /** Resolves when the zone's name servers have the record for this key authorization. */
  async publish(
    host: string,
    choice: ChallengeChoice & { readonly kind: "dns" },
    answer: string,
    signal: AbortSignal,
  ): Promise<void> {
    const record = { host, name: choice.recordName, value: hash("sha256", answer, "base64url") };
    const zone = await this.#open(choice.zoneName, choice.zone, signal);
    await this.#ports.submit(AnnounceAcmeRecord.of(choice.zoneName, { record }));
    await zone.add(record);
    await zone.awaitPropagation(record);
  }

  async removeAll(host: string, signal: AbortSignal): Promise<void> {
    for (const { id, row } of Array.from(this.#ports.world.all(acmeZones))) {
      for (const record of row.records.filter((one) => one.host === host)) {
        await (await this.#open(id, row.zone, signal)).remove(record);
        await this.#ports.submit(ForgetAcmeRecord.of(id, { record }));
      }
    }
  }

  async #open(name: string, zone: AnyZone, signal: AbortSignal) {
    const [{ ChallengeZone }, secret] = await Promise.all([import("./dns-challenge.ts"), this.#ports.readZoneKey(zone.secret)]);
    return new ChallengeZone(name, zone, secret, signal);
  }
}
