/**
 * `aether machine chassis set|remove|vlan`. A chassis is an enclosure of servers in slots, whose manager switches
 * their power and VLANs. A change is only an order in the log, which the leader carries out at the manager.
 */
import { randomUUID } from "node:crypto";
import * as Schema from "effect/Schema";
import { GroupName } from "@aether/core/internal/kernel/labels";
import { Manager, Slot, Vlan, Vlans } from "@aether/core/internal/fencing/chassis/events";
import { parseRanges, rangesText } from "@aether/core/internal/fencing/chassis/ranges";
import type { ChassisShown } from "@aether/core/internal/fencing/chassis/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { plainFingerprint, readCertificates } from "../../base/pki/device-trust.ts";
import { refuseMovedCredential } from "../../workloads/secret/moved-credential.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { checked, parseName, orNew, parseList, withFlags, type FieldFlags } from "../../workloads/tenancy/change.ts";
import { formatFaults, readChassis, slotTable } from "./show.ts";
import { withConnection } from "../../base/context/connection.ts";

const managerFlags: FieldFlags<Partial<Manager>> = {
  vendor: ["vendor", String],
  url: ["url", parseUrl],
  user: ["user", String],
  password: ["password", parseReference],
  fingerprint: ["fingerprint", (text) => (text === "none" ? undefined : plainFingerprint(text))],
  ca: ["ca", readAuthority],
  enclosure: ["enclosure", String],
  ports: ["ports", parseList],
};

export const set: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const name = parseName(call, GroupName);
    const before = (await readChassis(api, name).catch(orNew))?.manager;
    const defaults = { password: "${secrets:chassis/password}", enclosure: name, ports: [] };
    const body = withFlags<Partial<Manager>>(call, before ?? defaults, Manager.fields, managerFlags);
    const missing = (["vendor", "url", "user"] as const).filter((key) => body[key] === undefined);
    if (missing.length > 0)
      throw usage(`chassis ${name} is new, and needs --${missing.join(", --")}`, "see: aether machine chassis set --help");
    if (before !== undefined) refuseMovedCredential(call, "password", before.url, body.url ?? "");
    await clientOf(api).chassis.set(name, { body: body as Manager, idempotencyKey: randomUUID() });
    return report(call, shell, await awaitCheck(api, call, shell));
  });

export const remove: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const name = parseName(call, GroupName);
    const { index } = await clientOf(api).chassis.remove(name, {
      query: { force: `${call.switched("force")}` },
      idempotencyKey: randomUUID(),
    });
    printResult(call, shell, { name, index }, `chassis ${name} is removed`);
    return exit.done;
  });

export const changeVlans =
  (verb: "add" | "remove"): Run =>
  (call, shell) =>
    withConnection(call, shell, async ({ api }) => {
      const name = parseName(call, GroupName);
      const slots = parseNumbers(call, "--slots", Slot, call.text("slots") ?? "");
      const lists = await Promise.all(call.texts("vlans").map((word) => resolveVlans(api, call, word)));
      const vlans = checked(call, "the VLANs", Vlans, lists.flat());
      const body = { slots, add: [], remove: [], [verb]: vlans };
      await clientOf(api).chassis.changeVlans(name, once({ body }));
      const whole = await awaitCheck(api, call, shell);
      const chassis = { ...whole, slots: whole.slots.filter(({ slot }) => slots.includes(slot)) };
      for (const { slot, others } of verb === "remove" ? chassis.slots : []) {
        const kept = rangesText(parseRanges(others)?.filter((vlan) => vlans.includes(vlan)) ?? []);
        if (kept !== "") shell.err(`note: slot ${slot} keeps VLAN ${kept}, which Aether did not add\n`);
      }
      return report(call, shell, chassis);
    });

function awaitCheck(api: Api, call: Invocation, shell: Shell): Promise<ChassisShown> {
  const name = call.arg("name");
  if (call.switched("detach")) return readChassis(api, name);
  if (call.output !== "json") shell.err(`the leader is checking chassis ${name}\n`);
  const waiting = {
    what: `chassis ${name} is checked`,
    withinMs: call.duration("timeout") ?? 600_000,
    everyMs: 200,
    hint: `the order stands; see: aether machine chassis show ${name}`,
  };
  return waitFor(waiting, async () => {
    const chassis = await readChassis(api, name);
    return chassis.state === "pending" ? { waiting: "the check has not ended" } : { ready: chassis };
  });
}

function report(call: Invocation, shell: Shell, chassis: ChassisShown): number {
  const { name } = chassis;
  const faults = formatFaults(chassis);
  const isDetached = call.switched("detach");
  if (faults.length > 0 && !isDetached) {
    // For a certificate that it does not trust, the leader ends its fault with the fingerprint that would pin it.
    const pin = /pin (sha256:[0-9a-f]{64})$/.exec(chassis.fault ?? "")?.[1];
    const hint =
      pin === undefined
        ? `the order stands, and is tried again; to try now: aether machine chassis set ${name}`
        : `compare it, then: aether machine chassis set ${name} --fingerprint ${pin}`;
    throw new Failure(exit.failed, faults.join("\n"), hint);
  }
  const words = isDetached
    ? `it is ordered; see: aether machine chassis show ${name}`
    : slotTable(chassis, shell) || "there is no server";
  printResult(call, shell, chassis, words);
  return exit.done;
}

function parseNumbers(call: Invocation, what: string, schema: Schema.Codec<number>, text: string): readonly number[] {
  const numbers = parseRanges(text);
  if (numbers === null) throw usage(`${what} ${JSON.stringify(text)} is no list of numbers`, "write it as 3 or 1-4,7");
  return numbers.map((number) => checked(call, `${what} ${text}`, schema, number));
}

/** A word with a letter names a tenant, and stands for its VLAN. Any other is a list of numbers, such as 1-4,7. */
async function resolveVlans(api: Api, call: Invocation, word: string): Promise<readonly number[]> {
  if (!/^[a-z0-9-]*[a-z][a-z0-9-]*$/i.test(word)) return parseNumbers(call, "VLAN", Vlan, word);
  const { vlan } = await clientOf(api).tenants.get(word);
  if (vlan === null)
    throw new Failure(exit.rejected, `tenant ${word} has no VLAN`, `give it one: aether tenant set ${word} --vlan 20`);
  return [vlan];
}

/** The errors of this function and `parseUrl` do not quote the input, which may hold a password. */
function parseReference(text: string): string {
  if (Schema.is(Manager.fields.password)(text)) return text;
  throw usage("--password takes a reference, never the password", "write it in single quotes: '${secrets:chassis/password}'");
}

function parseUrl(text: string): string {
  const url = URL.parse(text.includes("://") ? text : `https://${text}`);
  if (url?.protocol === "https:" && !text.includes("@")) return url.origin;
  throw usage("--url takes https://HOST[:PORT], without user or password", "see: aether machine chassis set --help");
}

function readAuthority(path: string): string | undefined {
  const read = path === "none" ? undefined : readCertificates(path, ".");
  if (typeof read === "object") throw usage(`--ca: ${read.fault}`, "name a certificate in PEM or DER");
  return read;
}
