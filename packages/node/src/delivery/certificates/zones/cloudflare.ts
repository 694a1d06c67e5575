/** TXT records at Cloudflare: developers.cloudflare.com/api/resources/dns. Each value is a record with an id of its own. */
import * as Schema from "effect/Schema";
import type { ChallengeRecord } from "@aether/core/internal/delivery/certificate/zone-events";
import { hostedTtlSeconds, providerClient, type ZoneEditor } from "./editor.ts";

const Zone = Schema.Struct({
  id: Schema.String,
  status: Schema.String,
  name_servers: Schema.optionalKey(Schema.Array(Schema.String)),
});
const Zones = Schema.Struct({ result: Schema.Array(Zone) });
const Records = Schema.Struct({ result: Schema.Array(Schema.Struct({ id: Schema.String, content: Schema.String })) });
const Changed = Schema.Struct({ result: Schema.Struct({ id: Schema.String }) });

export function cloudflareZone(zoneName: string, token: string, signal: AbortSignal): ZoneEditor {
  const call = providerClient("Cloudflare", "https://api.cloudflare.com/client/v4", token, signal);

  async function readZone() {
    const { result } = await call(Zones, "GET", `/zones?name=${zoneName}`);
    // A domain that has moved between two accounts is listed for both.
    const zone = result.find(({ status }) => status === "active") ?? result[0];
    if (zone === undefined) throw new Error(`Cloudflare has no zone ${zoneName} that the token may read`);
    return zone;
  }

  async function findRecords({ name, value }: ChallengeRecord) {
    const path = `/zones/${(await readZone()).id}/dns_records`;
    const { result } = await call(Records, "GET", `${path}?type=TXT&name.exact=${name}&per_page=1000`);
    return { path, found: result.filter(({ content }) => content.replaceAll('"', "") === value) };
  }

  return {
    async add(record) {
      const { path, found } = await findRecords(record);
      if (found.length > 0) return;
      await call(Changed, "POST", path, { type: "TXT", name: record.name, content: `"${record.value}"`, ttl: hostedTtlSeconds });
    },
    async remove(record) {
      const { path, found } = await findRecords(record);
      for (const { id } of found) await call(Changed, "DELETE", `${path}/${id}`);
    },
    nameServers: async () => (await readZone()).name_servers ?? [],
  };
}
