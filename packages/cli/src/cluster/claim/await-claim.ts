/** aether-claim.service: shows a code, waits for the claim, and opens the member to the network. After a cut it goes on where it was. */
import { constants, existsSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import {
  claimPort,
  claimUnit,
  clusterFileOf,
  managementPaths as paths,
  type ManagementHost,
} from "@aether/core/internal/bundles/claim/management-host";
import { drawCode, type Claimant, type Grant } from "@aether/node/internal/bundles/claim/code";
import { listenForClaim } from "@aether/node/internal/bundles/claim/listener";
import { memberAgentUnit, paths as nodePaths } from "@aether/node/internal/cluster/enrollment/start-script";
import { writeAtomically, writeDurably } from "@aether/system/internal/durable-file";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { clientOf, once } from "../../base/context/api.ts";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { checkedName } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { changeOperators } from "../../identity/operator/record.ts";
import { systemctl } from "../agent/systemd.ts";
import { awaitCluster } from "./await-cluster.ts";
import { bannerText, readManagementHost } from "./host.ts";

const memberMs = 300_000;
const memberHint = "journalctl -u aetherd";

export const run: Run = async (_call, shell) => {
  const host = await readManagementHost();
  const connection = await connectContext(chooseContext(await readContexts(shell.home), host.cluster, undefined));
  try {
    if (!existsSync(paths.claimed)) await awaitClaim(host, connection, shell);
    await openToNetwork(host, connection);
    return exit.done;
  } finally {
    connection.close();
  }
};

/** What goes to `shell.err` ends in the journal, which others may read: never the code. */
async function awaitClaim(host: ManagementHost, connection: Connection, shell: Shell): Promise<void> {
  await awaitCluster(connection.api, memberMs, memberHint);
  const code = drawCode();
  const listener = await listenForClaim({
    host: host.address,
    port: claimPort,
    code,
    grant: (claimant) => addFirstOperator(connection, shell.home, claimant),
    onWrongCode: (from) => shell.err(`a wrong code came from ${from}\n`),
    onVoid: (why) => {
      shell.err(`${why}\n`);
      void rm(paths.code, { force: true }).then(() =>
        show(`\nAether: ${why}. For a new code: sudo aether cluster claim-code\n\n`),
      );
    },
  });
  await show(bannerText(host, code));
  await writeAtomically(paths.code, `${code}\n`, { mode: 0o600 });
  shell.err(`waiting for a claim at ${host.address}; the code is on the console, and in ${paths.code}\n`);
  const operator = await listener.claimed;
  await listener.close();
  await rm(paths.code, { force: true });
  shell.err(`claimed by ${operator}\n`);
  await show(`\nAether: cluster ${host.cluster} is claimed by ${operator}.\n\n`);
}

async function addFirstOperator(connection: Connection, home: string, { name, publicKey }: Claimant): Promise<Grant> {
  const { operators } = clientOf(connection.api);
  const body = { name: checkedName(name), role: "operator", publicKey } as const;
  // On a slow host a new connection may miss its deadline. The claimant's own lasts for 30 s.
  await awaitCluster(connection.api, 15_000, memberHint);
  const { certificate } = await changeOperators(connection, home, () => operators.add(once({ body })));
  await operators.setAdmin(name, once({ body: { admin: true } }));
  const ca = await readFile(connection.context.ca, "utf8");
  // Before the answer: after a power cut nobody else may get a code for a cluster that has its operator.
  await writeDurably(paths.claimed, `${name}\n`);
  return { certificate, ca };
}

/** At once on the console, and above each login prompt. A host may have neither, and a serial line that is stopped must not block. */
async function show(text: string): Promise<void> {
  await writeAtomically(paths.banner, text, { mode: 0o600 });
  await writeFile("/dev/console", text, { flag: constants.O_WRONLY | constants.O_NOCTTY | constants.O_NONBLOCK }).catch(() => {});
  await runToEnd("agetty", ["--reload"], { timeout: 10_000 });
}

async function openToNetwork(host: ManagementHost, { api }: Connection): Promise<void> {
  await rm(paths.loopbackOnly, { force: true });
  await writeDurably(nodePaths.memberAgentUnit, memberAgentUnit);
  systemctl("daemon-reload");
  systemctl("restart", "aetherd.service");
  await awaitCluster(api, memberMs, memberHint);
  // The member gets its agent, and the access files that root writes get an address that others can reach.
  await writeDurably(paths.clusterFile, clusterFileOf(host, true));
  const words = [process.argv[1] ?? "", "cluster", "apply", paths.clusterFile, "--yes"];
  const { error, stderr } = await runToEnd(process.execPath, words, { timeout: memberMs });
  if (error !== null) throw new Failure(exit.failed, `the cluster file was not applied: ${stderr.trim()}`, memberHint);
  systemctl("enable", "--now", basename(nodePaths.memberAgentUnit));
  await rm(paths.bannerLink, { force: true });
  systemctl("disable", claimUnit);
}
