import { qualified } from "@aether/core/internal/kernel/tenancy";
import { daysMax } from "@aether/core/internal/kernel/person";
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { makeKeyPair } from "@aether/node/internal/agent/link/keys";
import { clientOf, once } from "../../base/context/api.ts";
import { importHint, writeAccess } from "../../base/context/access-file.ts";
import { connect } from "../../base/context/connection.ts";
import { checkedQualifiedName } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { changeOperators } from "./record.ts";
import { readRights } from "./rights-flags.ts";
import { warnOfReach } from "./reach.ts";

/** `aether operator add NAME`. The private key is made here, and goes into the file only. */
export const run: Run = async (call, shell) => {
  const name = checkedQualifiedName(qualified(call.arg("name"), call.text("tenant")));
  const rights = readRights(call);
  const defaultRole = rights.proposes === true ? "viewer" : "operator";
  const role = (call.text("role") ?? defaultRole) as "operator" | "viewer";
  const isProgram = call.switched("program");
  const days = call.integer("days");
  if (days !== undefined && (days < 1 || days > daysMax))
    throw usage(`--days ${days} is not from 1 to ${daysMax}`, "leave it out for access that lasts until it is revoked");
  const connection = await connect(call, shell);
  const { context, api } = connection;
  const file = homePath(call.text("file") ?? `${name}-${context.cluster.name}.pem`);
  const { index, certificate, warnings } = await writeAccess(file, shell, async () => {
    const ofReach = await warnOfReach(api, shell, name, { role, ...rights });
    const { publicKey, privateKey: key } = makeKeyPair();
    const ca = await readCaCertificate(context.ca);
    const options = once({ body: { name, role, days, publicKey, ...rights, ...(isProgram && { program: true }) } });
    const issued = await changeOperators(connection, shell.home, () => clientOf(api).operators.add(options));
    return { ...issued, key, ca, endpoints: context.endpoints, warnings: ofReach };
  }).finally(() => connection.close());
  const until = new X509Certificate(certificate).validToDate.getTime();
  const forWhat = rights.scope === undefined ? "" : ` for ${rights.scope.applications.join(", ")}`;
  const words = `added ${role} ${name}${forWhat}${days === undefined ? "" : ` until ${momentText(until)}`}`;
  if (file === "-") shell.err(`${words}\n`);
  else
    printResult(
      call,
      shell,
      { name, role, ...rights, until, renews: days === undefined, file, index, ...(warnings.length > 0 && { warnings }) },
      `${words}; wrote ${file}\n${importHint(file)}`,
    );
  return exit.done;
};

/** The CA's certificate alone: a file that was put together by hand may hold this operator's key as well. */
async function readCaCertificate(path: string): Promise<string> {
  const blocks = (await readFile(path, "utf8")).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.filter((block) => new X509Certificate(block).ca).join("\n");
}
