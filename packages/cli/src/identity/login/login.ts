/** `aether login`. Each login has a new private key, which never leaves this computer. */
import { createPublicKey } from "node:crypto";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { clusterName } from "@aether/core/internal/kernel/grammar";
import type { Issued, RequestedGrant } from "@aether/core/internal/identity/login/protocol";
import { isPersonRole } from "@aether/core/internal/kernel/person";
import { makeKey } from "@aether/node/internal/agent/link/keys";
import { writeDurably } from "@aether/system/internal/durable-file";
import { givenEndpoint } from "../../base/context/connection.ts";
import { readContexts, saveContext, type Context } from "../../base/context/contexts.ts";
import { importedFiles } from "../../base/home/home.ts";
import { parsePerson } from "../../base/pki/person.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { hasBrowser, logInByBrowser } from "./browser-flow.ts";
import { logInByDevice } from "./device-flow.ts";
import { endLogin } from "./logout.ts";
import { askMembers } from "./members.ts";
import { pinsOf } from "./pins.ts";
import { logInAsJob } from "./pipeline-flow.ts";
import { checkName, chosenContext, contextName, isLoginContext } from "./place.ts";

/** Kept beside the key, for `aether login` without arguments. */
interface Choices extends RequestedGrant {
  readonly port?: number | undefined;
}

export const run: Run = async (call, shell) => {
  const given = parseChoices(call);
  const rule = parseTrustRule(call, given);
  const { endpoints, pins, again } = await resolveTarget(call, shell);
  const wanted = call.text("name") ?? again?.name;
  if (wanted !== undefined) await checkName(shell.home, wanted);
  const kept = again === undefined ? {} : await keptChoices(again);
  const { role, tenant, application } = (given.role ?? given.tenant ?? given.application) === undefined ? kept : given;
  const port = given.port ?? kept.port;
  const key = makeKey();
  const publicKey = createPublicKey(key).export({ type: "spki", format: "pem" });
  const ask = askMembers([givenEndpoint(call) ?? endpoints].flat(), pins);
  const attempt = {
    ask,
    request: { publicKey, role, tenant, application },
    shell,
    withinMs: call.duration("timeout") ?? (rule === undefined ? 600_000 : 60_000),
  };
  const byBrowser = !call.switched("device") && (call.switched("browser") || given.port !== undefined || hasBrowser(shell.env));
  const flow = (): Promise<Issued> => {
    if (rule !== undefined) return logInAsJob(attempt, rule);
    return byBrowser ? logInByBrowser(attempt, port ?? 0) : logInByDevice(attempt);
  };
  const issued = await untilInterrupted(shell, flow, "nothing was changed");
  const person = parsePerson(issued.certificate);
  if (person === null || !clusterName.pattern.test(issued.cluster))
    throw new Failure(exit.failed, "the member's answer cannot be read", "use the same release as the cluster");
  const cluster = { id: person.clusterId, name: issued.cluster };
  const current = await contextName(shell.home, cluster, wanted);
  const earlier = (await readContexts(shell.home)).contexts.find((context) => context.name === current);
  // End the earlier login, whose key is overwritten below. If no member can be told, its certificate expires by itself.
  if (earlier !== undefined) await endLogin(earlier);
  const context = { name: current, cluster, endpoints, ...importedFiles(shell.home, current) };
  await writeDurably(context.ca, issued.ca);
  await writeDurably(context.key, key, 0o600);
  await writeDurably(context.certificate, issued.certificate);
  await writeDurably(choicesFile(context), `${JSON.stringify({ role, tenant, application, port })}\n`);
  await saveContext(shell.home, context, true);
  const { name, until } = person;
  const words = `${printable(issued.account)} is logged in to ${current}, as ${person.role} ${name} (until ${momentText(until)} UTC)`;
  printResult(call, shell, { current, cluster, endpoints, account: issued.account, name, role: person.role, until }, words);
  return exit.done;
};

function parseChoices(call: Invocation): Choices {
  const role = call.text("role");
  const port = call.integer("port");
  if (role !== undefined && !isPersonRole(role))
    throw usage(`--role ${JSON.stringify(role)} is no role`, "use operator or viewer");
  if (port !== undefined && (port < 1 || port > 65_535)) throw usage(`--port ${port} is not from 1 to 65535`, "");
  if (call.switched("device") && (call.switched("browser") || port !== undefined))
    throw usage("--device excludes --browser and --port", "leave one out");
  return { role, port, tenant: call.text("tenant"), application: call.text("app") };
}

/** Undefined for the login of a person. */
function parseTrustRule(call: Invocation, choices: Choices): string | undefined {
  const rule = call.text("rule");
  const hint = "use the line that an operator gets from: aether operator trust list";
  if (call.switched("ci") !== (rule !== undefined)) throw usage("--ci and --rule need each other", hint);
  const hasChoices = Object.values(choices).some((choice) => choice !== undefined);
  if (rule !== undefined && (hasChoices || call.switched("device") || call.switched("browser")))
    throw usage("--ci excludes --device, --browser, --port, --role, --app and --tenant", hint);
  return rule;
}

const choicesFile = ({ key }: Context): string => join(dirname(key), "login.json");

const keptChoices = (context: Context): Promise<Choices> =>
  readFile(choicesFile(context), "utf8")
    .then((text) => ({ ...(JSON.parse(text) as Choices) }))
    .catch(() => ({}));

/** The members and their CA: from the command line, or else from the context. `again`: the context, if it is that of a login. */
async function resolveTarget(
  call: Invocation,
  shell: Shell,
): Promise<{ endpoints: readonly string[]; pins: readonly string[]; again?: Context }> {
  const addresses = call.texts("address");
  const pins = call.texts("pin").map((pin) => pin.trim().toLowerCase());
  const line = call.switched("ci")
    ? "use the whole line that aether operator trust list prints"
    : "use the whole line that aether operator oidc show prints";
  const wrong = addresses.find((address) => parseAddress(address) === null);
  if (wrong !== undefined) throw usage(`${JSON.stringify(wrong)} is not the HOST:PORT of a member`, line);
  if (pins.some((pin) => !/^[0-9a-f]{32}$/.test(pin))) throw usage("--pin is not 32 hex digits", line);
  if (addresses.length > 0) {
    if (pins.length === 0) throw usage("--pin is missing: without it the cluster cannot be told from an impostor", line);
    return { endpoints: addresses, pins };
  }
  const context = await chosenContext(call, shell);
  const known = await readFile(context.ca, "utf8")
    .then(pinsOf)
    .catch(() => []);
  if (pins.length + known.length === 0) throw new Failure(exit.failed, `${context.ca} is missing or damaged`, line);
  const again = (await isLoginContext(shell.home, context)) ? { again: context } : {};
  return { endpoints: context.endpoints, pins: pins.length > 0 ? pins : known, ...again };
}
