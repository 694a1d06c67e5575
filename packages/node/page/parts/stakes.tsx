/** What a change puts at stake, in the dialog that makes the change, and the person's consent to it. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Consent } from "@aether/core/internal/cluster/consent/commands";
import { joinStakes, noStakes, unconfirmedVolumes, type Stakes } from "@aether/core/internal/cluster/consent/shapes";
import { formatStakes } from "@aether/core/internal/storage/consent/text";
import { useEffect, useState } from "preact/hooks";
import { call, failure } from "../data/api.ts";
import { counted } from "../text/words.ts";
import type { Answers } from "./form.tsx";

const linesMax = 20;

/** Besides those that the member asks about, a dialog asks about new instances that start empty beside one with data. */
const listAsked = ({ volumes }: Stakes) =>
  volumes.filter(({ needsConsent, insteadOf }) => needsConsent || insteadOf !== undefined);

const askedVolumes = (stakes: Stakes): readonly string[] => listAsked(stakes).map(({ volume }) => volume);

const namesOf = (volumes: Stakes["volumes"]): readonly string[] => volumes.map(({ volume, fullName = volume }) => fullName);

/** For `--confirm-volume` in the command beside a form with a {@link StakesList}, once its box is ticked. */
export const agreedNames = ({ agreed, askedNames }: Answers): string | undefined => agreed && askedNames;

/** The same for a command beside {@link consentToAll}. */
export const namesToConfirm = (stakes: Stakes = noStakes): readonly string[] => namesOf(unconfirmedVolumes(stakes));

/** The list, with a box that must be ticked if a volume is asked about. It belongs in a form. */
export function StakesList({ stakes = noStakes }: { readonly stakes: Stakes | undefined }) {
  const lines = formatStakes(stakes);
  const asked = askedVolumes(stakes).join(",");
  if (lines.length === 0) return null;
  return (
    <>
      <ul aria-label="At stake">
        {lines.slice(0, linesMax).map((line) => (
          <li>{line}</li>
        ))}
        {lines.length > linesMax && <li>and {counted(lines.length - linesMax, "more line")}</li>}
      </ul>
      {asked !== "" && (
        // With the key, another list gets a box that is not ticked.
        <label class="check" key={asked}>
          <input type="checkbox" name="agreed" value={asked} required /> I agree to what happens to these volumes
          <input type="hidden" name="askedNames" value={namesOf(listAsked(stakes)).join(",")} />
        </label>
      )}
    </>
  );
}

/** For a form that cannot be sent before its {@link StakesList} is agreed to. */
export function consentToAll(stakes: Stakes = noStakes): Consent {
  const confirmVolumes = unconfirmedVolumes(stakes).map(({ volume }) => volume);
  return confirmVolumes.length === 0 ? {} : { confirmVolumes };
}

/** A command that would be refused has no stakes. The dialog shows the refusal when the command is sent. */
async function readStakes(commands: readonly Command[]): Promise<Stakes> {
  const read = (command: Command) => call<Stakes>(apiPaths.stakes.preview, { method: "POST", body: { command } });
  return joinStakes(await Promise.all(commands.map((command) => read(command).catch(() => noStakes))));
}

/** The list for the commands that the dialog's present answers would send. */
export function StakesOf({ commands }: { readonly commands: readonly Command[] }) {
  const [stakes, setStakes] = useState(noStakes);
  useEffect(() => {
    let isCurrent = true;
    void readStakes(commands).then((found) => isCurrent && setStakes(found));
    return () => void (isCurrent = false);
  }, [JSON.stringify(commands)]);
  return <StakesList stakes={stakes} />;
}

/** Throws unless the person has agreed to what is at stake now. They may have sent the form before {@link StakesOf} had its answer. */
export async function requireConsent(commands: readonly Command[], { agreed = "" }: Answers): Promise<Consent> {
  const stakes = await readStakes(commands);
  const asked = askedVolumes(stakes);
  if (asked.length > 0 && asked.join(",") !== agreed)
    throw failure(`this concerns ${counted(asked.length, "volume")}`, "read the list, and agree to it");
  return consentToAll(stakes);
}
