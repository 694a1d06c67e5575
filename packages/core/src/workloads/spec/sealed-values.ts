/** Moves the values that an earlier release may have left in clear out of a template: into one secret, a JSON object with a field for each. */
import { mayBeOfEarlierCompose } from "../../old-data/compose-values.ts";
import { secretPathsOf } from "./secrets.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { listTexts, splitText, withTexts, type Piece } from "./wording.ts";

export function mayHoldClearValues(spec: WorkloadSpec): boolean {
  const { template } = spec;
  if (!mayBeOfEarlierCompose(spec)) return false;
  return listSealableTexts(template).some((text) => splitText(template, text).some((piece) => isValue(template, piece)));
}

/** For a spec that is deployed at level 9, where a file can keep every value secret. What it leaves in clear stays readable. */
export const withOwnLiterals = (spec: WorkloadSpec): WorkloadSpec =>
  mayHoldClearValues(spec) ? { ...spec, template: { ...spec.template, hasOwnLiterals: true } } : spec;

const listSealableTexts = (template: Template) => listTexts(template).filter(({ kind }) => kind !== "file");

/** The path of one of the template's files stands in clear anyway, and tells which secret a variable such as POSTGRES_PASSWORD_FILE means. */
const isValue = ({ files }: Template, { kind, text }: Piece): boolean =>
  kind === "literal" && !files.some(({ path }) => path === text && !path.includes("$"));

/** `name` is the secret's, without a tenant's prefix. `values` is what it must hold. */
export function sealTemplate(template: Template, name: string): { readonly template: Template; readonly values: string } {
  const fields = new Map<string, string>();
  const write = (piece: Piece): string => {
    if (piece.kind === "secret") return `\${secrets:${piece.text}}`;
    if (!isValue(template, piece)) return piece.text;
    const field = fields.get(piece.text) ?? `v${fields.size + 1}`;
    fields.set(piece.text, field);
    return `\${secrets:${name}#${field}}`;
  };
  const texts = listSealableTexts(template).map((each) => ({ ...each, text: splitText(template, each).map(write).join("") }));
  const hasCommandSecrets = texts.some(({ kind, text }) => kind === "word" && text.includes("${secrets:"));
  return {
    template: { ...withTexts(template, texts), ...(hasCommandSecrets && { commandSecrets: true }) },
    values: JSON.stringify(Object.fromEntries(Array.from(fields, ([value, field]) => [field, value]))),
  };
}

/** `suffix` is eight random hex digits. So no name ever stands for two sets of values, whatever backups are restored. */
export const nameSealedSecret = (folder: string, owner: string, suffix: string): string => `${folder}/sealed/${owner}-${suffix}`;

export const isSealedSecret = (path: string): boolean => /\/sealed\/[a-z0-9-]+-[0-9a-f]{8}$/.test(path);

export const namesSealedSecret = (template: Template): boolean => secretPathsOf(template, null).some(isSealedSecret);
