/** The rules of a source's settings that need no cluster. The `aether` command imports them without the rules of commits. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { transportOf, type SourceSpec } from "./spec.ts";

/** A repository or a forge, with the reference to the secret that holds its token. */
type Server = Pick<SourceSpec, "url" | "token">;

/** Matches an address with at least //HOST/OWNER/REPOSITORY. */
const repositoryAddress = /\/\/[^/]+\/[^/]+\/[^/]+/;

/** Why these settings do not fit each other, or null. The `aether` command asks too, before it stores any credential. */
export function validateSpec({ url, token, user, sshKey, knownHosts, tenant, registries, forge }: SourceSpec): Rejection | null {
  const transport = transportOf(url);
  if (transport === "ssh" && (sshKey === undefined || knownHosts === undefined))
    return reject("invalid", "ssh needs a private key, and the server's public keys", "give --ssh-key and --known-hosts");
  if (transport !== "ssh" && (sshKey !== undefined || knownHosts !== undefined))
    return reject(
      "invalid",
      "--ssh-key and --known-hosts are for an ssh address",
      "write it as git@HOST:PATH, or leave them out",
    );
  if (transport !== "http" && (token !== undefined || user !== undefined))
    return reject("invalid", "--token and --user are for an https address", "for commit statuses, give --forge-token");
  if (registries !== undefined && tenant === undefined)
    return reject("invalid", "--registry is for a tenant's source", "leave it out: other sources may ask any registry");
  if (forge !== undefined && !repositoryAddress.test(forge.url))
    return reject("invalid", "the forge's address names no repository", "write --forge-url https://HOST/OWNER/REPOSITORY");
  return null;
}

/**
 * Refuses settings that name another server, but keep the reference to the old token: the new server would get that token.
 * A new value under the same reference is no way out. A secret is set apart from the settings, so that value would reach the old server first.
 */
export function movedTokenRefusal(before: SourceSpec, after: SourceSpec): Rejection | null {
  const refuse = (urlFlag: string, tokenFlag: string, keyToUnset: string) =>
    reject(
      "invalid",
      `--${urlFlag} names another server, which would get the old token`,
      `give --${tokenFlag} @FILE, or a reference to another secret; to keep the reference, first: --unset ${keyToUnset}`,
    );
  if (movesToken(before, after)) return refuse("url", "token", "token");
  if (movesToken(before.forge, after.forge)) return refuse("forge-url", "forge-token", "forge");
  return null;
}

/** Servers differ by scheme, host or port. Another path is the same server. */
function movesToken(before: Server | undefined, after: Server | undefined): boolean {
  if (before?.token === undefined || before.token !== after?.token) return false;
  return URL.parse(before.url)?.origin !== URL.parse(after.url)?.origin;
}
