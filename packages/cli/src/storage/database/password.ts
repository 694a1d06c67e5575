/** `aether database password SERVICE`. The members carry the change through, so this only begins and follows it. */
import { randomBytes } from "node:crypto";
import type { PasswordChangeShown } from "@aether/core/internal/storage/password-change/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import { prepareEnding } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import { nameFor, type Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { decodeOrFail } from "../../base/terminal/text-file.ts";
import { readValue } from "../../workloads/secret/value.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const defaultWaitMs = 120_000;
/** In hexadecimal digits, which every URL, shell and file of settings takes as they are. */
const generatedBytes = 20;

export const run: Run = async (call, shell) => {
  const bytes = call.texts("source").length === 0 ? undefined : await readValue(call, shell);
  const given = bytes && decodeOrFail(bytes, "-", { what: "the password in" }).replace(/\r?\n$/, "");
  return withWorkloads(call, shell, async ({ api }) => {
    await requireFeature(api, "databases", "aether database");
    const service = call.arg("service");
    const withinMs = call.duration("timeout") ?? defaultWaitMs;
    const changes = clientOf(api).passwordChanges;
    const awaitEnding = await prepareEnding(api, shell, { workloads: [service] }, call.duration("timeout"));
    const isResumed = (await orNull(changes.get(service)))?.state === "changing";
    if (isResumed) shell.err("note: an earlier change of this password is under way\n");
    const earlier = isResumed ? await awaitEnd(api, service, withinMs) : undefined;
    // An earlier change does not serve a command that asks for a certain password, or for another login.
    const isServed = earlier !== undefined && given === undefined && !call.switched("root");
    const body = { password: given ?? randomBytes(generatedBytes).toString("hex"), root: call.switched("root") };
    if (!isServed) await changes.begin(service, once({ body }));
    const change = isServed ? earlier : await awaitEnd(api, service, withinMs);
    if (change.fault !== null)
      throw new Failure(
        exit.failed,
        `the password is not changed: ${printable(change.fault)}`,
        `see: aether logs ${nameFor(call, service)}`,
      );
    printResult(call, shell, { service, ...change }, describe(change).join("\n"));
    await awaitEnding("the password is changed");
    return exit.done;
  });
};

function awaitEnd(api: Api, service: string, withinMs: number): Promise<PasswordChangeShown> {
  const hint = `the change goes on when the database answers; see: aether why ${service}`;
  return waitFor({ what: "the password is changed", withinMs, everyMs: 200, hint }, async () => {
    const change = await clientOf(api).passwordChanges.get(service);
    return change.state === "changing" ? { waiting: `the database on ${change.node} has not answered` } : { ready: change };
  });
}

function describe({ secret, changedSecrets, restarted }: PasswordChangeShown): readonly string[] {
  if (changedSecrets.length === 0) return [`the database has the password that the secret ${secret} has`];
  return [
    `the password is changed in the database, and in ${changedSecrets.join(", ")}`,
    ...(restarted.length === 0 ? [] : [`restarted: ${restarted.join(", ")}`]),
    `to read it: aether secret get ${secret}`,
  ];
}
