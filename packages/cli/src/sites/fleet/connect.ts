/** `aether site connect`, `disconnect` and `remove`. The person's two contexts meet only in this process: public keys alone change sides. */
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { casIn } from "@aether/node/internal/base/pki/ca-bundle";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const addressesMax = 16;

export const connect: Run = async (call, shell) => {
  const hub = call.args["hub"];
  const caFile = call.text("ca");
  const given = call.texts("address");
  if (hub === undefined ? caFile === undefined || given.length === 0 || call.switched("replace") : caFile !== undefined)
    throw usage("name the hub's context, or else give --address and --ca", "see: aether site connect --help");
  const wrong = given.find((address) => parseAddress(address) === null);
  if (wrong !== undefined)
    throw usage(`--address ${printable(wrong)} is not HOST:PORT`, "for example --address hub.example.com:8401");
  const use = async (site: Connection): Promise<void> => {
    const found = hub === undefined ? { addresses: [], ca: await readCa(caFile ?? "") } : await addAtHub(site, hub, call, shell);
    const addresses = (given.length > 0 ? given : found.addresses).slice(0, addressesMax);
    await clientOf(site.api).siteHub.connect(once({ body: { addresses, ca: found.ca } }));
    shell.err(`waiting for the first summary to reach ${addresses.join(", ")}\n`);
    const state = await awaitDelivery(site.api, call.duration("timeout") ?? 60_000);
    printResult(call, shell, state, `${site.context.cluster.name} reports to ${hub ?? addresses.join(", ")}`);
  };
  await withConnection(call, shell, use);
  return exit.done;
};

async function addAtHub(site: Connection, hub: string, call: Invocation, shell: Shell) {
  const { name } = site.context.cluster;
  const envelope = await clientOf(site.api).siteHub.export();
  // `--context` and `--endpoint` are the site's.
  const text = (flag: string): string | undefined => {
    if (flag === "context") return hub;
    return flag === "endpoint" ? undefined : call.text(flag);
  };
  const add = async ({ api, context }: Connection) => {
    if (context.cluster.id === site.context.cluster.id)
      throw usage(`${hub} is the site itself`, "name the site too: aether --context SITE site connect HUB");
    await clientOf(api).sites.add(name, once({ body: { envelope, replace: call.switched("replace") } }));
    // Read after the request, with which the context has followed a rotation.
    return { addresses: context.endpoints.map(agentAddressOf), ca: await readCa(context.ca) };
  };
  return withConnection({ ...call, text }, shell, add);
}

/** Only CAs are taken from the file, so an access file's key never leaves this computer. */
async function readCa(path: string): Promise<string> {
  const hint = "it is the file `ca` of a context of the hub, or any access file of the hub";
  const text = await readTextFile(path, { what: "the hub's CA", hint });
  const cas = await Promise.resolve(text)
    .then(casIn)
    .catch(() => []);
  if (cas.length === 0) throw usage(`${path} holds no certificate of a CA`, hint);
  return cas.slice(0, 2).join("");
}

const awaitDelivery = (api: Api, withinMs: number) =>
  waitFor({ what: "the hub has the first summary", withinMs, everyMs: 300 }, async () => {
    const hub = await clientOf(api).siteHub.get();
    if (hub.state === "connecting") return { waiting: "the site's leader is trying" };
    if (hub.state === "reporting") return { ready: hub };
    const hint = "the site keeps trying; check the address, the firewall and its members' HTTPS_PROXY, then: aether site show";
    throw new Failure(exit.notReady, `the hub gets no summary: ${printable(hub.fault)}`, hint);
  });

export const disconnect: Run = async (call, shell) => {
  const use = async ({ api, context }: Connection): Promise<void> => {
    const { index } = await clientOf(api).siteHub.disconnect(once());
    const { name } = context.cluster;
    printResult(
      call,
      shell,
      { index },
      `${name} reports to no hub; the hub lists it as silent until: aether site remove ${name}`,
    );
  };
  await withConnection(call, shell, use);
  return exit.done;
};

export const remove: Run = async (call, shell) => {
  const use = async ({ api }: Connection): Promise<void> => {
    const { name } = await clientOf(api).sites.get(call.arg("name"));
    await confirm(shell, `the hub forgets ${name}, and refuses its summaries`, call.switched("yes"));
    const { index } = await clientOf(api).sites.remove(name, once());
    printResult(call, shell, { index, name }, `removed site ${name}`);
  };
  await withConnection(call, shell, use);
  return exit.done;
};
