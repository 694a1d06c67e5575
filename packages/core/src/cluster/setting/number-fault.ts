/** What is refused of a request about a setting before the store sees it. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { alteredNumber, printedBack } from "../../kernel/json-numbers.ts";

const shownChars = 40;

/** `body` is the request's JSON as it came: parsing has altered such numbers already. */
export function numberFault(body: string): Rejection | null {
  const number = alteredNumber(body);
  if (number === null) return null;
  const shown = number.length > shownChars ? `${number.slice(0, shownChars)}…` : number;
  const back = printedBack(number);
  const hint = `send it as a string, "${shown}"${back === "null" ? "" : `, or write ${back}`}`;
  return reject("invalid", `the number ${shown} would be stored as ${back}`, hint);
}
