/**
 * A cloud cluster's machines as hosts, with Aether's own ssh login. It takes the vendor's credentials and the cluster secret, and no member.
 * ssh gets a new key with a certificate of the cluster's CA. It reads and changes no configuration, agent or known_hosts of the person.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { value as reveal, type Redacted } from "effect/Redacted";
import { byRole, labelKeys } from "@aether/cloud/internal/contract/labels";
import { reachableAt } from "@aether/cloud/internal/contract/machine";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { Logins } from "@aether/cloud/internal/hosts/logins";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { deriveCaKey } from "@aether/node/internal/base/pki/cluster-ca";
import { certifySshKey, sshKeyFromSeed, type SshKey } from "@aether/node/internal/base/pki/ssh-keys";
import { deriveRenewedHostKey } from "@aether/node/internal/cluster/enrollment/join-token";
import { loginUser, readHostKey } from "@aether/node/internal/cluster/enrollment/machine-login";
import type { ClusterFolder } from "../home/home.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { findCloudSecret, type KnownCluster } from "./cloud-secrets.ts";
import { ownLabels, provider, providerFor } from "./provider-call.ts";

export interface CloudHost {
  /** Named after its node. {@link requireLogin} says why its `login` is null. */
  readonly host: Host;
  readonly instance: Instance;
}

export interface CloudHosts {
  readonly machines: readonly CloudHost[];
  readonly logins: Logins;
  /** The options with which `logins` runs ssh. */
  readonly sshArgs: readonly string[];
  /** Ends the connections and deletes the key. */
  readonly close: () => Promise<void>;
}

interface Given {
  readonly instances?: readonly Instance[];
  readonly secret?: Redacted;
  /** In place of the secret: gets the key's certificate from somebody who has it. */
  readonly certify?: (key: SshKey) => Promise<string>;
}

/** Longer than any command, and than the error of a clock that is set to local time. */
const certificateMs = 24 * 3_600_000;

/** Logs in nowhere yet. By default it takes all of the cluster's machines that the vendor lists. */
export async function openCloudHosts(
  journal: KnownCluster,
  folder: ClusterFolder,
  shell: Pick<Shell, "env" | "home">,
  given: Given = {},
): Promise<CloudHosts> {
  const { cloud } = journal;
  if (cloud === undefined) throw new Error(`${journal.name} is in no cloud`);
  const list = async () => provider((await providerFor(journal, folder, shell)).compute.list(ownLabels(journal)));
  const key = sshKeyFromSeed(randomBytes(32));
  let { secret } = given;
  let certificate = await given.certify?.(key);
  if (certificate === undefined) {
    secret ??= await findCloudSecret(journal, folder, shell);
    certificate = certifySshKey(deriveCaKey(reveal(secret), journal.name), key, loginUser, Date.now() + certificateMs);
  }
  const instances = given.instances ?? (await list());
  const machines = instances.map((instance) => ({ host: toHost(instance, cloud.nodePort), instance }));

  // ssh splits these paths at spaces, and expands % in them.
  const files = mkdtempSync(join(/^[\w/.-]+$/.test(tmpdir()) ? tmpdir() : "/tmp", "aether-login-"));
  const removeFiles = (): void => rmSync(files, { recursive: true, force: true });
  process.once("exit", removeFiles);
  writeFileSync(join(files, "key"), key.privateKey, { mode: 0o600 });
  writeFileSync(join(files, "key-cert.pub"), `${certificate}\n`);
  writeFileSync(join(files, "known_hosts"), machines.flatMap((machine) => knownHostLines(machine, secret)).join(""));

  const sshArgs = ["-F", "/dev/null", ...sshSettings(files).flatMap((setting) => ["-o", setting])];
  const logins = new Logins(shell.env, null, { args: sshArgs, env: {} });
  const close = async (): Promise<void> => {
    await logins.close();
    process.off("exit", removeFiles);
    removeFiles();
  };
  return { machines, logins, sshArgs, close };
}

/** The machine's destination for ssh. Throws a Failure if it has none. */
export function requireLogin({ host, instance }: CloudHost): string {
  if (host.login !== null) return host.login;
  if (readHostKey(instance.labels) !== null)
    throw new Failure(
      exit.notReady,
      `the machine of ${host.name} is ${instance.state}, and has no address`,
      "aether cluster start",
    );
  const isMember = byRole([instance]).members.length > 0;
  const cause = isMember ? "an older release made it" : "it was made without [cloud] agent_login = true";
  throw new Failure(
    exit.rejected,
    `the machine of ${host.name} has no login for Aether, because ${cause}`,
    `log in with a key of [cloud] ssh_keys, or give the node a new machine: aether node replace ${host.name}`,
  );
}

export function toHost(instance: Instance, nodePort: number): Host {
  const address = reachableAt(instance, nodePort) ?? "";
  const ip = parseAddress(address)?.host;
  return {
    name: instance.labels[labelKeys.node] ?? instance.name,
    address,
    peerAddress: instance.address,
    login: ip === undefined || readHostKey(instance.labels) === null ? null : `${loginUser}@${ip}`,
    zone: instance.zone ?? null,
    routes: {},
    bundle: null,
    powerCommand: null,
  };
}

/** The second key is for a machine whose renewal was interrupted before its label was changed. */
function knownHostLines({ host, instance }: CloudHost, secret: Redacted | undefined): readonly string[] {
  if (host.login === null) return [];
  const keys = [readHostKey(instance.labels)];
  if (secret !== undefined) keys.push(deriveRenewedHostKey(secret, instance.id).publicKey);
  return keys.map((key) => `${parseAddress(host.address)?.host} ${key}\n`);
}

const sshSettings = (files: string): readonly string[] => [
  `IdentityFile=${files}/key`,
  `CertificateFile=${files}/key-cert.pub`,
  "IdentitiesOnly=yes",
  "IdentityAgent=none",
  `UserKnownHostsFile=${files}/known_hosts`,
  "GlobalKnownHostsFile=/dev/null",
  "HostKeyAlgorithms=ssh-ed25519",
  "StrictHostKeyChecking=yes",
  "UpdateHostKeys=no",
  "BatchMode=yes",
];
