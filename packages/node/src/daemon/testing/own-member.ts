/** A real member of a cluster of one, which runs in the test's process. */
import { readFileSync } from "node:fs";
import { parseNodeFile } from "@aether/core/internal/config/node-file";
import { exitCodes } from "../../base/process/exit-codes.ts";
import { LogTail } from "../../base/process/log-tail.ts";
import { makeLog } from "../../base/process/log.ts";
import { eventually, makeClusterHarness } from "../../testing/cluster-harness.ts";
import { prepareAetherd } from "../aetherd-process.ts";
import { serveRoutes } from "../listen.ts";

/** Adds what ends it to `cleanups`, which the caller runs from the last to the first. */
export async function startOwnMember(cleanups: (() => unknown)[]) {
  const cluster = await makeClusterHarness({ size: 1, signs: true });
  cleanups.push(() => cluster.dispose());
  const { address, configFile } = cluster.node("n1");
  const parsed = parseNodeFile(readFileSync(configFile, "utf8"));
  if ("errors" in parsed) throw new Error(parsed.errors.join());
  const daemon = await prepareAetherd({
    configuration: parsed.ok,
    tls: await cluster.material("member", "n1"),
    remoteToken: null,
    path: configFile,
    log: makeLog(
      () => undefined,
      () => new Date(),
    ),
    logTail: new LogTail(() => 0),
    exit: (code) => {
      throw new Error(`the member has ended with ${code}`);
    },
  });
  const server = await serveRoutes(daemon);
  cleanups.push(
    () => daemon.end(exitCodes.done, "the test is over"),
    () => server.close(),
  );
  void daemon.live();
  const admin = await cluster.client("operator");
  async function must<Body>(method: string, path: string, body?: unknown): Promise<Body> {
    const answer = await admin.any(method, path, body);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    return answer.body as Body;
  }
  const { clusterId, name } = cluster;
  const members = [{ name: "n1", member: 1, address }];
  await eventually("bootstrap", 60_000, () => must("POST", "/v1/bootstrap", { cluster: { id: clusterId, name }, members }));
  const initialise = { type: "InitialiseCluster", id: name, clusterId, size: 1, provider: "local", configuration: {}, members };
  await eventually("the first entry", 60_000, () => must("POST", "/v1/commands", initialise));
  return { cluster, admin, address, must };
}
