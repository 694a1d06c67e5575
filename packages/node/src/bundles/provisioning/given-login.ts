/**
 * An ssh login with what an operator has typed into the dashboard. No secret is written to a file or a command line:
 *
 * | secret       | reaches                                                                               |
 * | password     | the ssh that logs in, by its environment and its askpass program; sudo, by its input |
 * | private key  | an ssh-agent of this login alone, by its input                                        |
 * | passphrase   | ssh-add, as the password reaches ssh                                                  |
 *
 * ssh accepts only the confirmed host key, and checks it before it authenticates. It uses no configuration, key or agent of the member's
 * own, so an operator gets into no host for which they have no login themselves.
 */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Logins, type Terminal } from "@aether/cloud/internal/hosts/logins";
import type { ProvisioningRequest } from "@aether/core/internal/bundles/provisioning/routes";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { startProgram, type Environment, type Program } from "@aether/system/internal/start-program";
import { PushFault } from "../push/fault.ts";

export type Credentials = Pick<ProvisioningRequest, "port" | "hostKey" | "password" | "privateKey" | "passphrase">;

export interface OpenLogins {
  readonly logins: Logins;
  /** Ends its programs. It can be repeated. */
  readonly close: () => Promise<void>;
}

const askpassScript = embed(import.meta.url, "./askpass.sh");
const agentCommand = 'echo ready; cat >/dev/null; kill "$SSH_AGENT_PID"';
const hostAlias = "confirmed-host";
const agentMs = 30_000;
/** The key is needed for one login. The agent forgets it by itself, also if this member is killed. */
const keySeconds = 120;

/** `programFolder` allows programs, which /tmp may not. A socket's path must be short, so the other files are in /tmp. */
export async function openLogins(credentials: Credentials, programFolder: string): Promise<OpenLogins> {
  const { port, hostKey, password, privateKey, passphrase } = credentials;
  const folder = await mkdtemp(join(/^[\w/.-]{1,50}$/.test(tmpdir()) ? tmpdir() : "/tmp", "aether-login-"));
  const askpass = join(programFolder, `askpass-${folder.slice(-6)}`);
  const socket = join(folder, "agent");
  const env = { PATH: process.env["PATH"], LC_ALL: "C" };
  const answering = (answer = ""): Environment => ({ SSH_ASKPASS: askpass, SSH_ASKPASS_REQUIRE: "force", AETHER_ANSWER: answer });
  const settings = [
    "StrictHostKeyChecking=yes",
    `HostKeyAlias=${hostAlias}`,
    `UserKnownHostsFile=${folder}/known_hosts`,
    "GlobalKnownHostsFile=none",
    "UpdateHostKeys=no",
    "CheckHostIP=no",
    "IdentityFile=none",
    `IdentityAgent=${privateKey === undefined ? "none" : socket}`,
    `PreferredAuthentications=${privateKey === undefined ? "password,keyboard-interactive" : "publickey"}`,
    "NumberOfPasswordPrompts=1",
  ];
  const args = ["-F", "none", "-p", `${port}`, ...settings.flatMap((setting) => ["-o", setting])];
  const logins = new Logins(env, sudoAnswers(password), { args, env: privateKey === undefined ? answering(password) : {} });
  let agent: Program | undefined;
  const close = async (): Promise<void> => {
    agent?.child.stdin.end();
    await logins.close();
    for (const path of [folder, askpass]) await rm(path, { recursive: true, force: true });
  };
  try {
    await mkdir(programFolder, { recursive: true, mode: 0o700 });
    await writeFile(askpass, askpassScript, { mode: 0o700 });
    await writeFile(join(folder, "known_hosts"), `${hostAlias} ${hostKey}\n`);
    if (privateKey !== undefined) {
      // The command ends the agent when its input closes, so the agent does not outlive this member.
      agent = startProgram("ssh-agent", ["-a", socket, "-t", `${keySeconds}`, "sh", "-c", agentCommand], env);
      await agent.within(agentMs, agent.prints(/ready/));
      await addKey(privateKey, { ...env, ...answering(passphrase), SSH_AUTH_SOCK: socket });
    }
    return { logins, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function addKey(privateKey: string, env: Environment): Promise<void> {
  const program = startProgram("ssh-add", ["-q", "-"], env);
  // OpenSSH refuses a key without its last line break, or with a browser's line ends.
  program.child.stdin.end(`${privateKey.trim().replaceAll("\r", "")}\n`);
  if ((await program.within(agentMs, program.ended)).code === 0) return;
  const hint = "paste the whole file of the private key, and give its passphrase if it has one";
  throw new PushFault("rejected", "OpenSSH cannot read the private key", hint);
}

/** A wrong password is tried once, so that the host does not lock the account. */
function sudoAnswers(password: string | undefined): Terminal {
  let hasAnswered = false;
  return {
    announce: () => undefined,
    askHidden() {
      const why = password === undefined ? "sudo asks for a password" : "sudo refuses the password, or the user";
      const hint = "give the user's password, or log in as root or as a user who may run any command with sudo";
      if (password === undefined || hasAnswered) return Promise.reject(new PushFault("rejected", why, hint));
      hasAnswered = true;
      return Promise.resolve(password);
    },
  };
}
