/** Reads a host's SSH key without logging in, so that a person can confirm the key before any secret is sent. */
import { hash } from "node:crypto";
import { hostKeyPattern, type HostKey } from "@aether/core/internal/bundles/provisioning/routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { startProgram } from "@aether/system/internal/start-program";

/** In the order in which ssh prefers them. */
const keyTypes = ["ssh-ed25519", "ecdsa-sha2-", "ssh-rsa"];
const scanMs = 20_000;

/** As `ssh-keygen -l` prints it. */
export const fingerprintOf = (key: string): string =>
  `SHA256:${hash("sha256", Buffer.from(key.split(" ")[1] ?? "", "base64"), "base64").replace(/=+$/, "")}`;

/** A refusal quotes nothing that answers at the address, which may be any service in the members' network. */
export async function scanHostKey(address: string, port: number, member: string): Promise<HostKey | Rejection> {
  const words = ["-T", "10", "-t", "ed25519,ecdsa,rsa", "-p", `${port}`, "--", address];
  const program = startProgram("ssh-keyscan", words, { PATH: process.env["PATH"] });
  program.child.stdin.end();
  const { out, startFault } = await program.within(scanMs, program.ended);
  if (startFault !== undefined)
    return reject(
      "conflict",
      `the member ${member} has no OpenSSH client`,
      "install openssh-client there, or use: aether node bootstrap HOST --role ROLE",
    );
  const keys = out.split("\n").map((line) => line.split(" ").slice(1, 3).join(" "));
  const key = keyTypes.flatMap((type) => keys.filter((one) => one.startsWith(type))).find((one) => hostKeyPattern.test(one));
  if (key !== undefined) return { key, fingerprint: fingerprintOf(key) };
  const hint =
    "check that sshd runs there, and that the members can reach it; or use your own ssh: aether node bootstrap HOST --role ROLE";
  return reject("not_found", `the member ${member} finds no SSH server at ${address}, port ${port}`, hint);
}
