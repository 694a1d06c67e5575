/** Other members' repositories, over their HTTPS: what a mirror reads. Bounded in time and size; whatever goes wrong rejects. */
import { request } from "node:https";
import type { IncomingMessage } from "node:http";
import * as Schema from "effect/Schema";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { readAtMost } from "@aether/system/internal/read-at-most";
import { tlsAgent, type ClientTlsOptions } from "../../base/pki/tls.ts";
import { filesMax, type MirrorSource } from "./mirror.ts";
import { repositoryPath } from "./repository-routes.ts";

const Listing = Schema.Struct({
  head: Schema.NullOr(Schema.String),
  shallow: Schema.String,
  files: Schema.Array(Schema.Struct({ name: Schema.String, bytes: Schema.Number })).check(Schema.isMaxLength(filesMax)),
  writes: Schema.Boolean,
});
const decode = Schema.decodeUnknownSync(Listing);

const listingMs = 2_000;
/** Silence in the middle of a file. */
const idleMs = 10_000;
const listingBytesMax = 1024 * 1024;
const connectionsMax = 2;

export interface PeerRepositories {
  /** `address` as the member advertises it. */
  at(address: string): MirrorSource;
  close(): void;
}

/** `dialAt` says where an address is dialled. */
export function makePeerRepositories(tls: ClientTlsOptions, dialAt: (address: string) => string): PeerRepositories {
  const agent = tlsAgent(tls, connectionsMax);
  const get = (address: string, path: string, timeoutMs: number): Promise<IncomingMessage> =>
    new Promise((resolve, fail) => {
      const place = parseAddress(dialAt(address));
      if (place === null) return fail(new Error(`not an address: ${address.slice(0, 80)}`));
      const req = request({ agent, ...place, method: "GET", path, timeout: timeoutMs }, (res) => {
        if (res.statusCode === 200) return resolve(res);
        res.resume();
        fail(new Error(`${address} answered ${path} with ${res.statusCode}`));
      });
      req.on("timeout", () => req.destroy(new Error(`${address} has been silent for ${timeoutMs} ms`)));
      req.on("error", fail);
      req.end();
    });
  return {
    at: (address) => ({
      listing: async () => {
        const listing = await readAtMost(await get(address, repositoryPath, listingMs), listingBytesMax);
        if (listing === null) throw new Error(`the listing of ${address} is longer than ${listingBytesMax} bytes`);
        return decode(JSON.parse(listing.toString()));
      },
      read: async function* (name) {
        yield* (await get(address, `${repositoryPath}/${name}`, idleMs)) as AsyncIterable<Buffer>;
      },
    }),
    close: () => agent.destroy(),
  };
}
