/** Writes many settings at once, as the operator of the current context; for process tests. */
import { openStreamClient } from "@aether/node/internal/cluster/client/stream-client";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { readFileSync } from "node:fs";
import { readContexts } from "../base/context/contexts.ts";

/** Where the cluster of the current context is, and its operator's certificate. */
export async function currentClient(home: string) {
  const { contexts, current } = await readContexts(home);
  const context = contexts.find(({ name }) => name === current);
  if (context === undefined) throw new Error("there is no current context");
  const ca = readFileSync(context.ca, "utf8");
  const certificate = readFileSync(context.certificate, "utf8");
  const key = readFileSync(context.key, "utf8");
  const tls = clientTls({ ca, certificate, key }, { clusterId: context.cluster.id });
  return { endpoints: context.endpoints, tls };
}

/** `many.0` to `many.<count - 1>`, each with two kilobytes as value that begin with `salt`. Rejects when one is refused. */
export async function writeMany(
  home: string,
  count: number,
  salt: string,
  { keyOf = (at: number): string => `many.${at}`, bytes = 2_000 } = {},
): Promise<void> {
  const client = openStreamClient({ ...(await currentClient(home)), deadlineMs: 60_000 });
  const one = (at: number): Promise<void> =>
    new Promise((resolve, reject) => {
      const command = { type: "SetSetting", id: keyOf(at), value: `${salt} ${at} `.padEnd(bytes, ".") };
      client.submit(command, `${salt}-${at}`, (answer) => {
        if (answer.ok) resolve();
        else reject(new Error(`${keyOf(at)}: ${answer.rejection.message}`));
      });
    });
  try {
    for (let from = 0; from < count; from += 250) {
      await Promise.all(Array.from({ length: Math.min(250, count - from) }, (_, at) => one(from + at)));
    }
  } finally {
    client.close();
  }
}
