/** Shows what a change puts at stake, and gets a person's consent to it (docs/guides/storage/data-protection.md). */
import { consentTo, type Consent } from "@aether/core/internal/cluster/consent/commands";
import {
  nameOfStake,
  hasStakes,
  unconfirmedVolumes,
  type Stakes,
  type VolumeAtStake,
} from "@aether/core/internal/cluster/consent/shapes";
import { adviseOn, formatConfirmFlag, formatStakes } from "@aether/core/internal/storage/consent/text";
import type { Invocation } from "./command.ts";
import { exit, Failure } from "./failure.ts";
import { printable } from "./printable.ts";
import type { Shell } from "./shell.ts";

/** The values of `--confirm-volume`. The command must declare that flag. */
export const confirmedVolumes = (call: Pick<Invocation, "texts">): readonly string[] =>
  call.texts("confirm-volume").flatMap((value) => value.split(","));

/** For a plan or a dry run. Empty when nothing is at stake. */
export const stakesText = (stakes: Stakes | undefined): string =>
  stakes === undefined || !hasStakes(stakes)
    ? ""
    : ["At stake:", ...formatStakes(stakes).map((line) => `  ${printable(line)}`), ""].join("\n");

/**
 * Prints the stakes on stderr, and returns the fields that carry the consent in the request. For each volume that needs consent and is not
 * in `confirmed` it asks on the terminal, and fails without one. `--yes` has no say here, because it names no volume. `wayToKeep`
 * is a step that saves the data, and is offered before the consent.
 */
export async function confirmStakes(
  shell: Shell,
  stakes: Stakes | undefined,
  confirmed: readonly string[],
  wayToKeep?: string,
): Promise<Consent> {
  // That a workload's first volume starts empty is worth a line in a plan, and not at every first run.
  const isFirstVolume = ({ effect, insteadOf }: VolumeAtStake): boolean => effect === "empty" && insteadOf === undefined;
  const notable = stakes && { ...stakes, volumes: stakes.volumes.filter((stake) => !isFirstVolume(stake)) };
  if (notable !== undefined && hasStakes(notable)) shell.err(stakesText(notable));
  return askForConsent(shell, stakes, confirmed, adviseOn, wayToKeep);
}

/** The same for a command that has shown the stakes as a part of its plan. The default advice is for a change that comes from a file. */
export async function askForConsent(
  shell: Shell,
  stakes: Stakes | undefined,
  confirmed: readonly string[],
  advise = adviseOn,
  wayToKeep?: string,
): Promise<Consent> {
  // The list may be missing or outdated, and the member judges by its own. So the consent has all that the person has named.
  if (stakes === undefined) return consentTo(confirmed);
  const missing = unconfirmedVolumes(stakes, confirmed);
  const consent = consentTo([...confirmed, ...missing.map(({ volume }) => volume)]);
  const [first] = missing;
  if (first === undefined) return consent;

  const firstName = nameOfStake(first);
  const subject = missing.length === 1 ? `volume ${firstName}` : `${missing.length} volumes`;
  const advice = advise(missing);
  if (!shell.inIsTerminal) {
    const opening = wayToKeep === undefined ? "if that is what you want" : `${wayToKeep}; only to give the data up`;
    const hint = [`${opening}, add ${formatConfirmFlag(missing)}`, ...advice].join("; ");
    throw new Failure(exit.rejected, `this needs your consent for ${subject}, and there is no terminal to ask on`, hint);
  }
  if (wayToKeep !== undefined) shell.err(`note: ${wayToKeep}\n`);
  const word = missing.length === 1 ? firstName : subject;
  const typed = await shell.ask(`This needs your consent for ${subject}.\nType ${word} to go on: `);
  if (typed.trim() !== word) throw new Failure(exit.rejected, "not confirmed: nothing was changed", advice.join("; "));
  return consent;
}
