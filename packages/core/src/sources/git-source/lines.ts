/** Texts, cut to what the events of a source hold. */
import { faultsMax, lineCharsMax } from "./events.ts";

export const cutLine = (text: string): string => text.slice(0, lineCharsMax).toWellFormed();
export const cutLines = (texts: readonly string[]): readonly string[] => texts.slice(0, faultsMax).map(cutLine);
