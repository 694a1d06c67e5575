/** What a person or a unit's environment gives for a join. No message repeats a text that could be the token. */
import { parseToken, type Token } from "@aether/core/internal/cluster/agent-protocol/token";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { nodeName } from "@aether/core/internal/kernel/grammar";
import { AgentFault } from "../host.ts";
import type { AgentIdentity } from "../ports.ts";

export interface JoinSettings {
  readonly addresses: readonly string[];
  readonly token: Token;
  /** Without it, the host's name. */
  readonly name: string | undefined;
  readonly observeOnly?: boolean;
}

const addressesMax = 16;

export function checkedAddresses(text: string): readonly string[] {
  const parts = text.split(/[,\s]+/).filter((part) => part !== "");
  const addresses = parts.map((part) => part.replace(/^https:\/\/([^/]*)\/?$/i, "$1"));
  const wrong = addresses.find((address) => (parseAddress(address)?.port ?? 0) === 0);
  if (wrong === undefined) return addedAddresses([], addresses);
  throw new AgentFault(
    "configuration",
    `${shown(wrong)} is not HOST:PORT`,
    "name a member, for example 10.0.0.1:8400 or [fd00::1]:8400",
  );
}

/** Puts the new addresses first. Beyond the limit, the oldest are dropped. */
export const addedAddresses = (known: readonly string[], more: readonly string[]): readonly string[] =>
  [...new Set([...more, ...known])].slice(0, addressesMax);

export function checkedToken(text: string): Token {
  const token = parseToken(text);
  if (token !== null) return token;
  const message = `the token is malformed: expected "aether1." and 98 more characters, got ${text.trim().length} in all`;
  throw new AgentFault("configuration", message, "copy the whole token that `aether agent token create` printed");
}

export function checkedName(name: string | undefined): string | undefined {
  if (name === undefined || nodeName.pattern.test(name)) return name;
  throw new AgentFault("configuration", `${shown(name)} is not a node's name`, `use ${nodeName.expected}`);
}

/** AETHER_OBSERVE_ONLY. A word that is not understood must not mean "no": the agent would then manage the host. */
export function checkedObserveOnly(text = ""): boolean {
  if (/^(?:1|true|yes|on)$/i.test(text.trim())) return true;
  if (/^(?:0|false|no|off|)$/i.test(text.trim())) return false;
  throw new AgentFault("configuration", `AETHER_OBSERVE_ONLY is ${shown(text)}`, "use yes or no");
}

/** Refuses to run an agent that has joined to manage its host, when a person expects it only to observe. */
export function requireObserver({ name, observeOnly }: AgentIdentity): void {
  if (observeOnly) return;
  const hint = "to make it observe only: aether agent leave; then join with a new token and --observe-only";
  throw new AgentFault("configuration", `this host has joined as ${name}, which may change it`, hint);
}

/** The first label of a host name, made to fit the grammar. It ends with `suffix`. */
export function nameOfHost(host: string, suffix = ""): string {
  const label = /^[\d.]+$/.test(host) ? host : (host.split(".")[0] ?? "");
  const plain = label.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();
  const words = (plain.match(/[a-z0-9]+/g) ?? []).join("-");
  return (/^[a-z]/.test(words) ? words : `node-${words}`).slice(0, 22 - suffix.length).replace(/-$/, "") + suffix;
}

const shown = (text: string): string => (/[0-9a-f]{32}/i.test(text) ? "a token" : JSON.stringify(text.slice(0, 80)));
