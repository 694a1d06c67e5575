/** `aether secret set|remove|reseal`. */
import { randomUUID } from "node:crypto";
import { parseLogin } from "@aether/core/internal/workloads/secret/registry-login";
import type { SecretShown } from "@aether/core/internal/workloads/secret/routes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { prepareEnding } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { decodeOrFail } from "../../base/terminal/text-file.ts";
import { loginName, parseSecretPath } from "./show.ts";
import { readValue } from "./value.ts";

const namedMax = 10;
const resealMs = 300_000;

export const set: Run = async (call, shell) => {
  const name = parseSecretPath(call);
  const value = await readValue(call, shell);
  if (loginName.test(call.arg("name")) && parseLogin(value.toString()) === null)
    throw usage("a registry's login is USER:PASSWORD", "write the user's name, a colon, and the password or token");
  return runWithApi(call, shell, async (api) => {
    const body = { base64: value.toString("base64"), ...(call.switched("force") && { force: true }) };
    const awaitUsers = call.switched("detach") ? undefined : await prepareUsers(api, shell, name, call.duration("timeout"));
    const { index, changed } = await clientOf(api).secrets.set(name, once({ body }));
    const { revision, onChange, heldBy } = await clientOf(api).secrets.get(name);
    const lines = changed
      ? [`secret ${name} is set (revision ${revision})`, ...reactionLines(onChange)]
      : [`secret ${name} has this value already`];
    printResult(call, shell, { name, index, changed, revision, onChange: changed ? onChange : {} }, lines.join("\n"));
    if (changed && heldBy !== undefined)
      shell.err(
        `note: if the data in ${someOf(heldBy, namedMax)} holds the earlier value, as a database does, change it there too\n`,
      );
    if (changed) await awaitUsers?.("the secret is set");
  });
};

/** Undefined if nothing that runs takes a new value at once. */
async function prepareUsers(api: Api, shell: Shell, name: string, withinMs: number | undefined) {
  const { onChange = {} } = (await orNull(clientOf(api).secrets.get(name))) ?? {};
  const workloads = Object.keys(onChange).filter((workload) => onChange[workload] !== "none");
  return workloads.length === 0 ? undefined : prepareEnding(api, shell, { workloads }, withinMs);
}

export const remove: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseSecretPath(call);
    const force = call.switched("force") || (await confirmLossForData(api, shell, name, call.switched("yes")));
    const { index } = await clientOf(api).secrets.remove(name, {
      query: { force: `${force}` },
      idempotencyKey: randomUUID(),
    });
    printResult(call, shell, { name, index }, `secret ${name} is removed`);
  });

/** Whether a person has agreed that kept data loses its secret. Without that, the member refuses. No answer removes a secret that is in use. */
async function confirmLossForData(api: Api, shell: Shell, name: string, yes: boolean): Promise<boolean> {
  const secret = await orNull(clientOf(api).secrets.get(name));
  if (secret?.heldBy === undefined || secret.usedBy.length > 0 || !(shell.inIsTerminal || yes)) return false;
  await confirm(shell, `this removes the secret ${name}, which the data in ${someOf(secret.heldBy, namedMax)} may need`, yes);
  return true;
}

export const reseal: Run = async (call, shell) => {
  const clusterSecret = decodeOrFail(await readValue(call, shell), "-", { what: "the cluster secret in" }).replace(/\r?\n$/, "");
  return runWithApi(call, shell, async (api) => {
    const body = { clusterSecret, clusterName: call.text("cluster-name") };
    const answer = await clientOf(api).secrets.reseal({ body, timeoutMs: resealMs });
    printResult(call, shell, answer, `${counted(answer.resealed.length, "secret")} resealed`);
    if (answer.unreadable.length === 0) return;
    const hint = "try another cluster secret or --cluster-name, or give each its value again: aether secret set NAME -";
    throw new Failure(exit.failed, `still unreadable: ${someOf(answer.unreadable, namedMax)}`, hint);
  });
};

function reactionLines(onChange: SecretShown["onChange"]): readonly string[] {
  const groups = Map.groupBy(Object.keys(onChange), (workload) => onChange[workload] ?? "none");
  const what = (reaction: string): string =>
    ({ restart: "restarting", none: "from the next start on" })[reaction] ?? `new files and ${reaction}`;
  return [...groups].map(([reaction, workloads]) => `${what(reaction)}: ${someOf(workloads, namedMax)}`);
}
