/** `aether node replace NODE`: finds out who makes the cluster's machines. */
import { isCloud, type Provider } from "@aether/core/internal/kernel/grammar";
import { clientOf } from "../../base/context/api.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import type { Run } from "../../base/terminal/command.ts";
import { syncJournal } from "../journal/sync.ts";

export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  try {
    await syncJournal(shell, connection.context.cluster.name);
    if (await isInCloud(connection, shell.home))
      return await (await import("./in-cloud.ts")).replaceInCloud(call, shell, connection);
    return await (await import("../hosts/replace.ts")).replaceOnHosts(call, shell, connection);
  } finally {
    connection.close();
  }
};

async function isInCloud({ api, context }: Connection, home: string): Promise<boolean> {
  const journal = await readJournal(clusterFolder(home, context.cluster.name).journal);
  const { provider } = journal ?? (await clientOf(api).cluster.get());
  return isCloud(provider as Provider);
}
