/** The POSIX scripts that change a host. Each runs as root and can be repeated. */
import { nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { mallocDropIn } from "@aether/core/internal/kernel/malloc-variables";
import { needrestartException } from "@aether/core/internal/kernel/needrestart";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Installation } from "./installations.ts";

const stopMemberAgentSource = embed(import.meta.url, "./scripts/stop-member-agent.sh");
const claimSource = embed(import.meta.url, "./scripts/claim.sh");
const unpackSource = embed(import.meta.url, "./scripts/unpack.sh");
const removeWorkloadsSource = embed(import.meta.url, "./scripts/remove-workloads.sh");

/** The host's claim: a copy of the installation's record, which says whose instance the host is. */
export const claimFile = "/etc/aether/instance.json";
export const uninstaller = "/etc/aether/uninstall.sh";
const unitFile = "/etc/systemd/system/aetherd.service";
/** The unit of the agent that runs beside a member, if that member also runs workloads. */
const agentUnitFile = "/etc/systemd/system/aetherd-agent.service";
export const agentFolder = "/var/lib/aetherd-agent";

export const preamble = embed(import.meta.url, "./scripts/preamble.sh");

export const lock = embed(import.meta.url, "./scripts/lock.sh");

export const isClaimedBy = (id: string): string => `grep -qsF ${quoted(`"id":${JSON.stringify(id)}`)} ${claimFile}`;

/** Replaces a file atomically. Others cannot read it before it has its mode. */
export const writeFile = (path: string, mode: string, text: string): string =>
  `(umask 077; printf %s ${quoted(text)} >${path}.new); chmod ${mode} ${path}.new; sync ${path}.new; mv ${path}.new ${path}\n`;

/** Names the path of each {@link writeFile} once instead of five times. `writeFile` itself cannot: digests of user data cover its text. */
export const shortenWrites = (script: string): string =>
  script.replaceAll(
    /\(umask 077; printf %s .*? >(\S+)\.new\); chmod \d+ \1\.new; sync \1\.new; mv \1\.new \1\n/gs,
    (write, path: string) => {
      const textEnd = write.lastIndexOf(" >");
      return `file=${path}; ${write.slice(0, textEnd)}${write.slice(textEnd).replaceAll(path, "$file")}`;
    },
  );

const runAgentFunction = embed(import.meta.url, "./scripts/run-agent.sh");

/** One command that runs the agent's program with this option, if `folder` is an agent's. */
export const agentScript = (folder: string, option: string): string =>
  `{ ${runAgentFunction}run_agent ${quoted(folder)} ${option}; }`;

/** Stops an agent's workloads, which keep running when its unit stops. */
export const stopWorkloads = agentScript("/var/lib/aether", "--stop-workloads");

/** Stops a member's agent and its workloads. Like `startMemberAgent`, it does nothing if the member has no agent. */
export const stopMemberAgent = `{ ${runAgentFunction}${stopMemberAgentSource}}`;
export const startMemberAgent = `[ ! -e ${agentUnitFile} ] || systemctl start aetherd-agent.service`;

export const uninstallScript = embed(import.meta.url, "./scripts/uninstall.sh");

const recordText = (record: Installation): string => `${JSON.stringify(record)}\n`;

export const claimScript = (record: Installation): string =>
  fillScript(claimSource, {
    exception: needrestartException.path,
    test_claim: isClaimedBy(record.id),
    write_uninstaller: writeFile("/etc/aether.new/uninstall.sh", "0755", uninstallScript),
    write_claim: writeFile("/etc/aether.new/instance.json", "0644", recordText(record)),
    write_exception: writeFile(needrestartException.path, "0644", needrestartException.text),
  });

/** Takes the lock, and fails unless the host is this instance's. */
export const asOwner = (id: string): string => `${preamble}${lock}${isClaimedBy(id)} || fail "the installation is gone"\n`;

/** Installs what Node needs. Then prints the processor for which the host needs a bundle, and nothing if it has one. */
export const prepareHostScript = `${preamble}${nodeLibraryScript}has_bundle || uname -m`;

export const unpackScript = (sha256: string | null): string =>
  fillScript(unpackSource, {
    check_digest: sha256 === null ? "" : `[ "$sha" = ${quoted(sha256)} ] || fail "the bundle did not arrive whole"`,
  });

/** Makes the daemon listen on "::", which takes IPv4 too, if the kernel has IPv6. */
export const listenScript = `mkdir -p ${unitFile}.d
if [ -e /proc/net/if_inet6 ]; then ${writeFile(`${unitFile}.d/listen.conf`, "0644", "[Service]\nEnvironment=AETHER_BIND=::\n")}fi
`;

/** Writes the unit's drop-ins. They are no part of the user data, whose digest identifies an installation. */
export const dropInsScript = listenScript + writeFile(mallocDropIn.path, "0644", mallocDropIn.text);

export const relabelScript = (record: Installation): string =>
  asOwner(record.id) + writeFile(claimFile, "0644", recordText(record));

/**
 * Leaves a host alone that is another instance's by now. The stored uninstaller is as old as the installation, so the workloads and their
 * network are removed before it runs.
 */
export const removeScript = (id: string): string =>
  `${preamble}${lock}${isClaimedBy(id)} || exit 0\n${removeWorkloadsSource}sh ${uninstaller} --delete-volumes\n`;

/** Prints the unit's ActiveState or "gone", then the list of what is installed. */
export const stateScript = (id: string): string =>
  `if ${isClaimedBy(id)}; then systemctl is-active aetherd.service; cat /etc/aether/installed; else echo gone; fi\n`;
