/** What a person can do about a finding. It is data, so that a terminal prints it and the dashboard makes a button of it. */

/** A request that does what the command does. `asks` names a field of the body that the person must fill with a reason. */
export interface ApiAction {
  readonly label: string;
  readonly method: "POST";
  readonly path: string;
  readonly body: Readonly<Record<string, string | number | boolean>> | null;
  readonly asks: string | null;
}

/** What a remedy gives up, the cheapest first. */
export const costKinds = ["interruption", "recent-writes", "data"] as const;

export interface Cost {
  readonly kind: (typeof costKinds)[number];
  /** Completes "it costs …". Give a time and not an age, because each new text is an event. */
  readonly text: string;
}

export interface Remedy {
  /** When this is the right thing to do: "if its host is dead". */
  readonly when: string;
  /** One command. Write a user's text with `shellWord`, and what the person must fill in in capitals. */
  readonly command: string;
  /** Absent if it costs nothing. */
  readonly cost?: Cost;
  readonly action?: ApiAction;
}

/** The words of a remedy's command, the program first. This undoes `shellWord`. */
export const argumentsOf = (command: string): readonly string[] =>
  Array.from(command.matchAll(/(?:'[^']*'|\\.|[^\s'\\])+/g), ([word]) => word.replaceAll(/'([^']*)'|\\(.)/g, "$1$2"));
