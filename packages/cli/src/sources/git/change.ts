/** `aether git add|set`. */
import { joinAddressesOf } from "@aether/core/internal/cluster/agent-protocol/join-addresses";
import { movedTokenRefusal } from "@aether/core/internal/sources/git-source/spec-rules";
import { webhookPath } from "@aether/core/internal/sources/git-source/state";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { withConnection } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, refused, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withSource } from "./connection.ts";
import { followSource } from "./follow.ts";
import { normaliseUrl, readSettings, withoutFlags, type Settings } from "./settings.ts";

export const add: Run = async (call, shell) => {
  const url = normaliseUrl(call.arg("url"));
  const tenant = call.text("tenant");
  const last = url.replace(/(?:\/?\.git)?\/*$/, "").replace(/^.*[/:]/, "");
  const name = call.text("name") ?? last.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-");
  const settings = await readSettings(call, isName(name) ? name : "source", { url, ...(tenant !== undefined && { tenant }) });
  if (!isName(name)) throw usage(`a source's name must be ${nameValue.rule}`, "give one with --name");
  return withConnection(call, shell, async ({ api }) => {
    // Its credentials have the same paths, and must not be overwritten.
    if ((await clientOf(api).git.list()).sources.some((each) => each.name === name))
      throw new Failure(
        exit.rejected,
        `there is a git source ${name} already`,
        `give another --name; to change it: aether git set ${name}`,
      );
    await store(api, name, settings, 0, call, shell);
    return followSource(api, name, `added git source ${name}`, call, shell);
  });
};

export const set: Run = (call, shell) =>
  withSource(call, shell, async (api, { name, spec }) => {
    const url = call.text("url");
    const before = { ...withoutFlags(spec, call.texts("unset")), ...(url !== undefined && { url: normaliseUrl(url) }) };
    const settings = await readSettings(call, name, before);
    // The cluster refuses it too, but only after the credentials are stored.
    const refusal = movedTokenRefusal(spec, settings.spec);
    if (refusal !== null) throw refused(refusal);
    const isChanged = await store(api, name, settings, undefined, call, shell);
    return followSource(api, name, isChanged ? `changed git source ${name}` : `git source ${name} is so already`, call, shell);
  });

/** Resolves with whether anything has changed. */
async function store(
  api: Api,
  name: string,
  { spec, secrets }: Settings,
  ifVersion: number | undefined,
  call: Invocation,
  shell: Shell,
) {
  let isChanged = false;
  for (const [path, value] of secrets) {
    const { changed } = await clientOf(api).secrets.set(path, once({ body: { base64: Buffer.from(value).toString("base64") } }));
    isChanged ||= changed;
  }
  const { changed } = await clientOf(api).git.set(name, once({ body: spec, ...(ifVersion !== undefined && { ifVersion }) }));
  if (call.text("webhook-secret") !== undefined) {
    const { nodes } = await clientOf(api).nodes.list();
    // A forge needs the public address, which comes last.
    const [address = "HOST:PORT"] = nodes.flatMap((node) => joinAddressesOf(node).slice(-1));
    shell.err(`note: any member takes the webhook, such as https://${address}${webhookPath}${name}\n`);
  }
  return isChanged || changed;
}
