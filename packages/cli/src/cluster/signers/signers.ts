/** `aether cluster signer set`, `show` and `remove`. */
import { parsePublicKey } from "@aether/core/internal/identity/signature/public-key";
import { namespaces } from "@aether/core/internal/identity/signature/subject";
import { countKeys, signatureLimits } from "@aether/core/internal/identity/signature/trust";
import type { Signer } from "@aether/core/internal/identity/signature/signer-policy";
import { clientOf, once } from "../../base/context/api.ts";
import type { Answer } from "../../base/context/client-types.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { changeOperators } from "../../identity/operator/record.ts";
import { formatSigner } from "@aether/node/internal/host/allowed-signers";
import { readSigners } from "../../identity/signing/read-signers.ts";
import { withConnection } from "../../base/context/connection.ts";

type Shown = Answer<"signers", "get">;

export const set: Run = async (call, shell) => {
  const signers = await readSigners(call.arg("file"), "to do without signers: aether cluster signer remove");
  const asked = call.integer("threshold");
  if (asked !== undefined && (asked < 1 || asked > signatureLimits.threshold))
    throw usage(`--threshold is not from 1 to ${signatureLimits.threshold}`, "it counts the keys that must sign");
  return withConnection(call, shell, async (connection) => {
    const client = clientOf(connection.api);
    const before = (await client.signers.get()).policy;
    const body = { signers, threshold: asked ?? before?.threshold ?? 1 };
    // With bootstrap's certificates on record, nobody else can take their names.
    const { changed } = await changeOperators(connection, shell.home, () => client.signers.set(once({ body })));
    const shown = await client.signers.get();
    printResult(call, shell, { ...shown, changed }, render(shown, shell));
    warn(shown, shell);
    if (before === null)
      shell.err("note: until now any operator could read the cluster secret; to replace it: aether cluster rotate-secret\n");
    return exit.done;
  });
};

export const show: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const shown = await clientOf(api).signers.get();
    if (call.switched("raw")) shell.out((shown.policy?.signers ?? []).map((signer) => `${formatSigner(signer)}\n`).join(""));
    else printResult(call, shell, shown, render(shown, shell));
    warn(shown, shell);
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withConnection(call, shell, async ({ api, context: { cluster } }) => {
    await confirmByName(shell, `this lets every operator run anything on ${cluster.name}`, cluster.name, call.switched("yes"));
    const { index, changed } = await clientOf(api).signers.remove(once());
    printResult(call, shell, { index, changed }, changed ? "removed the signers" : "there were no signers");
    return exit.done;
  });

function render({ policy, admins }: Shown, shell: Shell): string {
  if (policy === null)
    return "there are no signers: releases and systems need no signature; see: aether cluster signer set --help";
  const needed = policy.threshold === 1 ? "a signature of one of these keys" : `signatures of ${policy.threshold} of these keys`;
  return (
    `releases and systems need ${needed}\n${renderTable(columnsFor(policy.signers), policy.signers, false, shell.columns)}` +
    `admins: ${admins.join(", ") || "none on record"}`
  );
}

function warn({ policy, openings }: Shown, shell: Shell): void {
  if (policy === null) return;
  for (const namespace of namespaces) {
    const keys = countKeys(policy, namespace, Date.now());
    if (keys < policy.threshold) shell.err(`warning: ${counted(keys, "key")} may sign for ${namespace} now, which is too few\n`);
  }
  for (const opening of openings) shell.err(`warning: every operator can reach the cluster secret: ${printable(opening)}\n`);
}

const fingerprintOf = ({ key }: Signer): string => {
  const parsed = parsePublicKey(key);
  return typeof parsed === "string" ? "?" : parsed.fingerprint;
};

/** Empty columns would take the room of the fingerprint, which is what a refused signature is compared with. */
const columnsFor = (signers: readonly Signer[]): readonly Column<Signer>[] =>
  columns.filter(({ cell }) => signers.some((signer) => cell(signer) !== "-"));

const columns: readonly Column<Signer>[] = [
  { title: "NAME", cell: ({ principals }) => printable(principals), long: "wrap" },
  { title: "KEY", cell: fingerprintOf, spare: 2 },
  { title: "FOR", cell: (signer) => printable(signer.namespaces ?? "all"), long: "wrap" },
  { title: "FROM", cell: ({ validAfter }) => (validAfter === undefined ? "-" : momentText(validAfter)), spare: 1 },
  { title: "UNTIL", cell: ({ validBefore }) => (validBefore === undefined ? "-" : momentText(validBefore)) },
];
