/** TXT records at Hetzner: docs.hetzner.cloud/reference/cloud#zones. The values of a name are one set, which actions change. */
import { setTimeout as sleep } from "node:timers/promises";
import * as Schema from "effect/Schema";
import { ActionShape } from "@aether/cloud/internal/hetzner/shapes";
import type { ChallengeRecord } from "@aether/core/internal/delivery/certificate/zone-events";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { hostedTtlSeconds, providerClient, ProviderFault, type ZoneEditor } from "./editor.ts";

const Zone = Schema.Struct({
  zone: Schema.Struct({ authoritative_nameservers: Schema.Struct({ assigned: Schema.Array(Schema.String) }) }),
});
const RecordSet = Schema.Struct({ rrset: Schema.Struct({ records: Schema.Array(Schema.Struct({ value: Schema.String })) }) });
const Started = Schema.Struct({ action: ActionShape });
const pollsMax = 25;

export function hetznerZone(zoneName: string, token: string, signal: AbortSignal): ZoneEditor {
  const call = providerClient("Hetzner", "https://api.hetzner.cloud/v1", token, signal);
  const pathOf = ({ name }: ChallengeRecord): string => `/zones/${zoneName}/rrsets/${name.slice(0, -zoneName.length - 1)}/TXT`;

  async function nameServers(): Promise<readonly string[]> {
    const found = await call(Zone, "GET", `/zones/${zoneName}`).catch(ignoreMissing);
    if (found === undefined) throw new Error(`Hetzner has no zone ${zoneName} in the token's project`);
    return found.zone.authoritative_nameservers.assigned;
  }

  async function readValues(record: ChallengeRecord): Promise<readonly string[]> {
    const found = await call(RecordSet, "GET", pathOf(record)).catch(ignoreMissing);
    // A missing zone has the same status as a missing set.
    if (found === undefined) await nameServers();
    return found?.rrset.records.map(({ value }) => value.replaceAll('"', "")) ?? [];
  }

  async function change(verb: string, record: ChallengeRecord, more: object): Promise<void> {
    const body = { records: [{ value: `"${record.value}"` }], ...more };
    let { action } = await call(Started, "POST", `${pathOf(record)}/actions/${verb}`, body);
    for (let polls = 0; action.status === "running" && polls < pollsMax; polls++) {
      await sleep(backoffMs(500, polls, 5_000), undefined, { signal });
      action = (await call(Started, "GET", `/actions/${action.id}`)).action;
    }
    if (action.status !== "success")
      throw new Error(`Hetzner has not changed ${record.name}: ${action.error?.message ?? "it takes too long"}`);
  }

  return {
    async add(record) {
      const values = await readValues(record);
      // Hetzner refuses a value that the set has, and a TTL other than the set's.
      if (!values.includes(record.value))
        await change("add_records", record, values.length === 0 ? { ttl: hostedTtlSeconds } : {});
    },
    async remove(record) {
      if ((await readValues(record)).includes(record.value)) await change("remove_records", record, {});
    },
    nameServers,
  };
}

function ignoreMissing(error: unknown): undefined {
  if (error instanceof ProviderFault && error.status === 404) return undefined;
  throw error;
}
