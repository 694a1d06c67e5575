/** `aether cluster claim HOST`. The private key is made here, and never leaves this computer. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { claimPort } from "@aether/core/internal/bundles/claim/management-host";
import { withPort } from "@aether/core/internal/config/hosts-section";
import { sendClaim, type ClaimFault } from "@aether/node/internal/bundles/claim/claimant";
import { parseCode } from "@aether/node/internal/bundles/claim/code";
import { makeKeyPair } from "@aether/node/internal/agent/link/keys";
import { writeDurably } from "@aether/system/internal/durable-file";
import { parseAccess, renderAccess } from "../../base/context/access-file.ts";
import { connectContext } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import { saveAccess } from "../../base/context/import.ts";
import { checkedName, ownName } from "../../base/pki/person.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage, type ExitCode } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { awaitCluster } from "./await-cluster.ts";

const newCode = "at the host's console: sudo aether cluster claim-code";
const byRoot = "root on the host can let you in: sudo aether operator add NAME";

const failures: Readonly<Record<ClaimFault, readonly [ExitCode, string, string]>> = {
  unreachable: [exit.notReady, "does not answer", "check the address on its console, and there: systemctl status aether-claim"],
  "not-waiting": [exit.rejected, "does not wait for a claim", `if it is claimed already, ${byRoot}`],
  "wrong-code": [
    exit.rejected,
    "refuses",
    "compare the code with the console; if it is right, a proxy or an attacker sits between",
  ],
  void: [exit.rejected, "refuses", `make a new code ${newCode}`],
  taken: [exit.rejected, "refuses", byRoot],
  "not-granted": [exit.failed, "could not add you", "the code is still valid; --operator NAME chooses another name"],
  impostor: [exit.rejected, "is not the host that shows this code", "check the address, and who else may answer there"],
  "no-answer": [exit.failed, "gave no answer", `try again; if it is claimed by then, ${byRoot}`],
};

export const run: Run = async (call, shell) => {
  const address = withPort(call.arg("host"), claimPort);
  if (address === null)
    throw usage(`${JSON.stringify(call.arg("host"))} is no address`, "give the one that the host's console shows");
  const name = checkedName(call.text("operator") ?? ownName(shell.env), "--operator");
  const code = await readCode(call, shell);
  const withinMs = Math.min(Math.ceil(call.duration("timeout") ?? 120_000), 3_600_000);
  const { publicKey, privateKey: key } = makeKeyPair();
  const outcome = await sendClaim(address, code, { name, publicKey }, AbortSignal.timeout(withinMs));
  if ("fault" in outcome) {
    const [exitCode, words, hint] = failures[outcome.fault];
    throw new Failure(exitCode, `${address} ${words}: ${printable(outcome.why)}`, hint);
  }
  const context = await keepAccess(renderAccess({ ...outcome, key, endpoints: [address] }), shell.home);
  const connection = await connectContext(context);
  const hint = "the claim holds; check that both clocks are right, and on the host: journalctl -u aether-claim -u aetherd";
  await awaitCluster(connection.api, withinMs, hint).finally(() => connection.close());
  const words = `claimed cluster ${context.cluster.name}: commands now go there, as admin ${name}`;
  const next = "next: aether bundle list · aether node bootstrap HOST --role ROLE";
  printResult(call, shell, { current: context.name, cluster: context.cluster, endpoints: [address], name }, `${words}\n${next}`);
  return exit.done;
};

async function readCodeText(call: Invocation, shell: Shell): Promise<string> {
  const given = call.text("code");
  if (given !== undefined && given !== "-") return given;
  if (shell.inIsTerminal) return shell.ask("code on the host's console: ");
  if (given === undefined) throw usage("the code is missing", "add --code CODE, or --code - for standard input");
  return readTextFile("-", { what: "the code", bytesMax: 256 });
}

async function readCode(call: Invocation, shell: Shell): Promise<string> {
  const code = parseCode(await readCodeText(call, shell));
  if (code === null)
    throw usage("that is no claim code", `it has four groups of five letters and digits; for a new one, ${newCode}`);
  return code;
}

/** The code is used up by now, so the access is on the disk before anything else can fail. */
async function keepAccess(text: string, home: string): Promise<Context> {
  const access = parseAccess(text, "the host's answer");
  const file = join(home, `claimed-${access.person.clusterId}.pem`);
  await writeDurably(file, text, 0o600);
  const context = await saveAccess(access, {}, home).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    throw new Failure(error.code, `the claim holds, but ${error.message}`, `aether context import ${file}; ${error.hint}`);
  });
  await rm(file);
  return context;
}
