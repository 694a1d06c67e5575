/**
 * Until 0.8.0, the values of a Compose project's `.env` went into its templates in clear, unless their names looked like passwords. No row
 * tells them from the file's own literals, so any clear text of such a template may be one. workloads/spec/sealed-values.ts seals them all.
 */

interface StoredSpec {
  readonly labels: object;
  readonly template: { readonly container?: { readonly peerGroup?: string }; readonly hasOwnLiterals?: true };
}

export const converterLabel = "compose-converter";

/** Every converter has put its containers into a peer group, which `x-aether` can undo. That of 0.8.0 has also labelled its services. */
export const mayBeOfEarlierCompose = ({ template, labels }: StoredSpec): boolean =>
  template.hasOwnLiterals !== true && (template.container?.peerGroup !== undefined || converterLabel in labels);
