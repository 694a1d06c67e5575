/** The words in which a deployment asks about what it would share, and about a change of its stage. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import type { Move } from "./moved.ts";
import type { Question } from "./shapes.ts";
import type { Sharing } from "./sharing.ts";
import { someOf } from "../../kernel/text/some-of.ts";

const ownName = "${env:app.name}";

const wording: Readonly<Record<Sharing["kind"], { readonly noun: string; readonly remedy: string }>> = {
  service: { noun: "service", remedy: "name a service of the blueprint, without an application before it" },
  secret: { noun: "secret", remedy: `write \${secrets:${ownName}/NAME}` },
  host: { noun: "host", remedy: `write a host such as ${ownName}.example.com` },
  repository: { noun: "backup repository", remedy: `end its location with /${ownName}` },
  volume: { noun: "volume", remedy: "leave the key volume out" },
  folder: { noun: "node's folder", remedy: `use a volume, or end the folder with /${ownName}` },
  group: { noun: "peer group", remedy: `write peer_group = "${ownName}"` },
};

const othersNamedMax = 3;

function formatShared({ kind, name, others }: Sharing): string {
  return `the ${wording[kind].noun} ${name} with ${someOf(others, othersNamedMax)}`;
}

const adviseOn = ({ kind, key }: Sharing): string =>
  `for one of its own, ${wording[kind].remedy}; to share it, add ${JSON.stringify(key)} to shared in the blueprint`;

export const askAboutSharing = (application: string, sharing: Sharing): Question => ({
  key: sharing.key,
  text: `${application} would share ${formatShared(sharing)}`,
  hint: adviseOn(sharing),
});

export const warnOfSharing = (application: string, sharing: Sharing): string =>
  `${application} shares ${formatShared(sharing)}; ${adviseOn(sharing)}`;

export const askAboutMove = (application: string, { kind, from, to, dataName }: Move): Question => ({
  key: `moved:${to}`,
  text: `since its name has changed, ${application} would leave the ${wording[kind].noun} ${from} for ${to}`,
  hint: `to keep it, write data_name = "${dataName}" beside name = "${application}"`,
});

export function askAboutStage(application: string, from: string | null, to: string): Question {
  const present = from === null ? "without a stage" : `as the stage ${from}`;
  return {
    key: `stage:${from ?? "none"}:${to}`,
    text: `${application} runs ${present}, and the stage ${to} would replace it and get its data`,
    hint: `to run both, write name = "${`${application}-${to}`.slice(0, 40)}" below [stages.${to}]`,
  };
}

export const formatConfirmFlags = (questions: readonly Question[]): string =>
  questions.map(({ key }) => `--confirm-copy ${shellWord(key)}`).join(" ");

export function questionsRefusal(questions: readonly Question[]): Rejection | null {
  const [first] = questions;
  if (first === undefined) return null;
  const consent = `if that is what you want, add ${formatConfirmFlags(questions)} (in the API: confirm)`;
  return reject("conflict", questions.map(({ text }) => text).join("; "), `${consent}; ${first.hint}`);
}
