/**
 * The rules by which the API server refuses a value that the reader of workload files could never read. They check the form alone, and
 * accept all that the reader accepts; the operator checks the ranges. The server does not hold an unchanged value of a stored object to them.
 */
import * as Schema from "effect/Schema";
import { sizeRemedy } from "@aether/core/internal/kernel/text/parse-amount";
import { durationRemedy } from "@aether/core/internal/kernel/text/parse-duration";
import type { Key } from "@aether/core/internal/workloads/file/schema";
import { cores, name } from "@aether/core/internal/workloads/spec/keys/values";

export interface ValueForm {
  /** Without anchors, in the dialect that JavaScript and Go share. Case does not matter. */
  readonly pattern: string;
  /** Completes "must be …". */
  readonly expected: string;
}

/** Go's \s lacks the no-break space. */
const space = String.raw`[\s\p{Z}]*`;
const timeUnit = "ns|[uµμ]s|ms(ec)?|s(ec(ond)?s?)?|m(in(ute)?s?)?|h((ou)?rs?)?|d(ays?)?|w(eeks?)?";

export const forms = {
  size: { pattern: `${space}[0-9.]+${space}([kmgtp]i?b?|b|e[0-9]+)${space}`, expected: "a size with its unit, such as 512Mi" },
  time: { pattern: `${space}(0${space}|([0-9.]+${space}(${timeUnit})${space})+)`, expected: "a time with its unit, such as 90s" },
  cores: { pattern: `${space}[0-9.]+m?${space}`, expected: "a number of cores, such as 2 or 500m" },
  name: { pattern: "[a-z]([a-z0-9-]*[a-z0-9])?", expected: "a name of letters, digits and inner hyphens, a letter first" },
} as const satisfies Readonly<Record<string, ValueForm>>;

/** The server bounds the cost of a rule by the length of its text. */
const charsMax = 256;

/** The members of a text's schema that demand this form. `\z` is the end of the text: clusterctl would take a dollar sign for a variable. */
export const demand = ({ pattern, expected }: ValueForm) => ({
  maxLength: charsMax,
  "x-kubernetes-validations": [{ rule: String.raw`self.matches(r'(?i)^(${pattern})\z')`, message: `must be ${expected}` }],
});

/** The same for a key of a workload file. Empty for a key whose schema says enough, or that only the operator can check. */
export function demandsOfKey(key: Key): object {
  const form = findForm(key);
  // The server compiles a rule only for a field of one type.
  if (form === undefined || accepts(key, false)) return {};
  const takesNone = form !== forms.name && accepts(key, "none");
  // A text with a reference, such as one to a variable with a default, has its form only after the reader has filled that in.
  const pattern = [form.pattern, ...(takesNone ? ["none"] : []), String.raw`.*\x24\{.*`].join("|");
  const demands = demand({ pattern, expected: takesNone ? `${form.expected}, or none` : form.expected });
  if (form !== forms.cores) return demands;
  return {
    "x-kubernetes-validations": demands["x-kubernetes-validations"].map(({ rule, message }) => ({
      rule: `type(self) == string ? ${rule} : int(self) > 0`,
      message,
    })),
  };
}

const accepts = ({ schema }: Key, value: unknown): boolean => Schema.decodeUnknownOption(schema)(value)._tag === "Some";

function findForm({ remedy, rule }: Key): ValueForm | undefined {
  if (remedy === sizeRemedy) return forms.size;
  if (remedy === durationRemedy) return forms.time;
  if (rule.startsWith(cores.rule)) return forms.cores;
  return rule === name.rule ? forms.name : undefined;
}
