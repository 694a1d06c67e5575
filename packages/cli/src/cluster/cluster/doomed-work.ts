/** The workloads and volumes that `aether cluster destroy` names in its question, if a member still answers. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { connectContext } from "../../base/context/connection.ts";
import { contextOfCluster, readContexts } from "../../base/context/contexts.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

type Listed = "workloads" | "volumes";
type Page = Record<Listed, readonly { readonly name?: string; readonly id?: string }[]>;

const askMs = 5_000;
const namedMax = 5;

/** " (workloads: db, web; volumes: db.0.data)", or nothing. */
export async function doomedWork(home: string, name: string): Promise<string> {
  try {
    const context = contextOfCluster(await readContexts(home), (cluster) => cluster.name === name);
    if (context === undefined || context.endpoints.length === 0) return "";
    const connection = await connectContext(context);
    const named = async (list: Listed, path: string): Promise<readonly string[]> => {
      const page = await connection.api.call<Page>("GET", `${path}?consistency=stale&limit=${namedMax + 1}`, {
        timeoutMs: askMs,
      });
      const names = page[list].map((item) => item.name ?? item.id);
      return names.length === 0
        ? []
        : [`${list}: ${names.slice(0, namedMax).join(", ")}${names.length > namedMax ? " and more" : ""}`];
    };
    const lists = [named("workloads", apiPaths.workloads.list), named("volumes", apiPaths.workloads.volumes)];
    const text = (await Promise.all(lists).finally(() => connection.close())).flat().join("; ");
    return text && ` (${printable(text)})`;
  } catch (error) {
    if (error instanceof Failure) return "";
    throw error;
  }
}
