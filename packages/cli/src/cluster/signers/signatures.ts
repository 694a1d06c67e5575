/**
 * `aether cluster signature add`, `statement`, `exempt`, `list` and `remove`. A subject is what gets signed: a release of Aether or a system.
 * Its statement is the text that the signers sign with their SSH keys. An exempted subject may run without signatures.
 */
import { parseSignature } from "@aether/core/internal/identity/signature/sshsig";
import { statementOf, subjectId, subjectText, type Subject } from "@aether/core/internal/identity/signature/subject";
import { clientOf, once } from "../../base/context/api.ts";
import type { Answer } from "../../base/context/client-types.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readLines } from "../../base/terminal/text-file.ts";
import { signWithKey } from "../../identity/signing/ssh-keygen.ts";
import { clusterSubject, localSubject } from "./subjects.ts";

type Listed = Answer<"signatures", "list">["subjects"][number];

const shortIdChars = 12;

export const add: Run = async (call, shell) => {
  const keys = call.texts("key");
  const readyMade = await Promise.all(call.texts("signature").map(readSignature));
  if (keys.length + readyMade.length === 0) throw usage("--key or --signature is missing", "for example --key ~/.ssh/id_ed25519");
  return changeSubject(call, shell, async ({ api }, subject) => {
    const send = (signature: string) => clientOf(api).signatures.add(once({ body: { subject, signature } }));
    for (const signature of readyMade) await send(signature);
    if (keys.length > 0) shell.err(`signing ${subjectText(subject)}, ${subject.digest}\n`);
    for (const key of keys) await send(await signWithKey(key, subject.namespace, statementOf(subject), shell));
  });
};

export const exempt: Run = (call, shell) =>
  changeSubject(call, shell, ({ api }, subject) =>
    clientOf(api).signatures.exempt(once({ body: { subject, reason: call.text("reason") ?? "" } })),
  );

export const statement: Run = async (call, shell) => {
  const what = call.args["what"];
  const subject =
    (await localSubject(what)) ??
    (await withConnection(call, shell, (connection) => clusterSubject(connection, what ?? "", (text) => shell.err(text))));
  printResult(call, shell, { id: subjectId(subject), subject, statement: statementOf(subject) }, statementOf(subject).trimEnd());
  shell.err(`next, with this text in a file: ssh-keygen -Y sign -n ${subject.namespace} -f KEY FILE\n`);
  return exit.done;
};

export const list: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const listed = await clientOf(api).signatures.list();
    const table = renderTable(columns(listed.policy?.threshold), listed.subjects, call.output === "wide", shell.columns);
    printResult(call, shell, listed, listed.subjects.length === 0 ? "nothing is signed" : table.trimEnd());
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const given = call.arg("id").toLowerCase();
    const { subjects } = await clientOf(api).signatures.list();
    // Messages call a system by its digest, so that is what people type.
    const isNamed = ({ id, subject }: Listed) => id.startsWith(given) || subject.digest.startsWith(`sha256:${given}`);
    const found = given.length < shortIdChars ? undefined : subjects.find(isNamed);
    if (found === undefined)
      throw new Failure(exit.notFound, `there is no signature ${printable(given)}`, "see: aether cluster signature list");
    await confirm(shell, `nodes will no longer take ${subjectText(found.subject)}`, call.switched("yes"));
    const { index } = await clientOf(api).signatures.remove(found.id, once());
    printResult(call, shell, { index, id: found.id }, `removed the signatures of ${subjectText(found.subject)}`);
    return exit.done;
  });

/** Makes the change, and says how the subject stands after it. */
async function changeSubject(
  call: Invocation,
  shell: Shell,
  make: (connection: Connection, subject: Subject) => Promise<unknown>,
) {
  const what = call.args["what"];
  const local = await localSubject(what);
  return withConnection(call, shell, async (connection) => {
    const subject = local ?? (await clusterSubject(connection, what ?? "", (text) => shell.err(text)));
    await make(connection, subject);
    const { index, subjects } = await clientOf(connection.api).signatures.list();
    const now = subjects.find(({ id }) => id === subjectId(subject));
    const by = now?.exemptedBy === undefined ? `signed by ${now?.signedBy.join(", ")}` : `exempted by ${now.exemptedBy}`;
    printResult(call, shell, { index, ...now }, printable(now?.fault ?? `${subjectText(subject)} may run: ${by}`));
    return exit.done;
  });
}

async function readSignature(path: string): Promise<string> {
  const hint = "ssh-keygen -Y sign writes it beside the statement, with .sig at the end of the name";
  const signature = parseSignature(await readLines(path, { what: "the signature", hint }));
  if (typeof signature === "string") throw usage(`${path} is no SSH signature that can be used: ${signature}`, hint);
  return signature.compact;
}

/** `threshold`: how many signatures a subject needs; undefined if the cluster demands none. */
function stateOf({ exemptedBy, fault, signedBy }: Listed, threshold: number | undefined): string {
  if (threshold === undefined) return "not needed";
  if (exemptedBy !== undefined) return `exempted by ${exemptedBy}`;
  return fault === null ? "signed" : `${signedBy.length} of ${threshold}`;
}

const columns = (threshold: number | undefined): readonly Column<Listed>[] => [
  { title: "ID", cell: ({ id }) => id.slice(0, shortIdChars) },
  { title: "WHAT", cell: ({ subject }) => subjectText(subject) },
  { title: "STATE", cell: (one) => stateOf(one, threshold) },
  { title: "SIGNED BY", cell: ({ signedBy }) => printable(signedBy.join(", ")) || "-", long: "wrap" },
  { title: "CHANGED", cell: ({ changed }) => momentText(changed), spare: 1 },
  { title: "DIGEST", cell: ({ subject }) => subject.digest, wide: true },
  { title: "FAULT", cell: ({ fault }) => printable(fault ?? "-"), wide: true },
];
