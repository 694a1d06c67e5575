/** Reads the cluster secret and the members' addresses on a member's machine. */
import type { Logins } from "@aether/cloud/internal/hosts/logins";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseNodeFile } from "@aether/core/internal/config/node-file";
import { addressText, parseAddress } from "@aether/core/internal/kernel/address";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

const readMemberScript = embed(import.meta.url, "./read-member.sh");

export interface Offered {
  readonly secret: string;
  readonly endpoints: readonly string[];
}

export async function readMember(logins: Logins, host: Host): Promise<Offered> {
  const address = parseAddress(host.address)?.host ?? host.name;
  const printed = await onHosts(() => logins.run(host, "read the cluster secret", readMemberScript));
  const [secret = "", text = ""] = printed.split("\n").map((line) => Buffer.from(line, "base64").toString().trim());
  if (secret === "")
    throw new Failure(
      exit.notFound,
      `${address} has no member of a cluster`,
      "name a member's machine; an agent has no cluster secret",
    );
  const parsed = parseNodeFile(text);
  if ("errors" in parsed)
    throw new Failure(
      exit.failed,
      `this release cannot read /var/lib/aether/node.json on ${address}`,
      "install the cluster's release here, or name another member",
    );
  const { listen, advertise, seeds } = parsed.ok;
  // The login may be an alias of ssh, and the member's own daemon may be down.
  const endpoints = [addressText({ host: address, port: listen.port }), advertise, ...seeds.map((seed) => seed.address)];
  return { secret, endpoints: [...new Set(endpoints)] };
}
