/** A recovery file's passphrase comes from the environment or the terminal. On the command line other users would see it. */
import { usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readUnseen } from "../../workloads/secret/value.ts";

const variable = "AETHER_RECOVERY_PASSPHRASE";
const lengthMin = 12;

export async function readPassphrase(shell: Shell, prompt = "the recovery file's passphrase: "): Promise<string> {
  const given = shell.env[variable] ?? "";
  // A variable that was filled from a file may end with a line end, which nobody could type later.
  if (given !== "") return given.replace(/[\r\n]+$/, "");
  if (!shell.inIsTerminal) throw usage("there is no terminal to ask for the recovery file's passphrase", `set ${variable}`);
  return (await readUnseen(shell, prompt)).toString();
}

export async function choosePassphrase(shell: Shell): Promise<string> {
  const passphrase = await readPassphrase(shell, "choose a passphrase for the recovery file: ");
  if (passphrase.length < lengthMin)
    throw usage(`the passphrase has fewer than ${lengthMin} characters`, "it guards the whole cluster: take five random words");
  if ((await readPassphrase(shell, "type it again: ")) !== passphrase)
    throw usage("the two passphrases differ", "run this again");
  return passphrase;
}
