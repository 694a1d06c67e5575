/** How artifacts are named and sent. Without Schemas, so that agents and commands load it quickly. */

export { digestPattern } from "../../kernel/grammar.ts";
export const tagWord = {
  pattern: /^[A-Za-z0-9][\w.+~-]{0,127}$/,
  expected: "1 to 128 letters, digits and . _ + ~ -, a letter or digit first",
};
/** NAME@TENANT belongs to that tenant. */
export const tagNamePattern = /^[A-Za-z0-9][\w.+~-]{0,127}(?:@[a-z][a-z0-9-]{0,39})?$/;
export const artifactBytesMax = 2 ** 40;
/** Bytes are sent, written and synced in parts of this size. */
export const partBytes = 2 ** 20;
/** On the agent port; the digest follows. */
export const agentArtifactsPath = "/v1/agent/artifacts/";

export const hexOf = (digest: string): string => digest.slice("sha256:".length);
export const shortDigest = (digest: string): string => hexOf(digest).slice(0, 12);
export const tagText = ({ name, version }: { readonly name: string; readonly version: string }): string => `${name}:${version}`;

/** The tag of a role bundle's blob. The depot's catalogue keeps and removes it, so people are not shown it. */
export const blobTag = (digest: string) => ({ name: "role-bundle.blob", version: shortDigest(digest), file: ".blob" });
export const isBlobTag = ({ name, file }: { readonly name: string; readonly file: string }): boolean =>
  name === "role-bundle.blob" && file === ".blob";

/** "my-service-1.2.0.jar" gives my-service and 1.2.0. A version has a dot, or is a final number. */
export function tagOfFile(file: string): { readonly name: string; readonly version: string | undefined } {
  const stem = file.replace(
    /(?<=.)(?:\.(?:tar|img|raw|qcow2|cpio|oci|folder(?=\.tar$)))*\.(?!rc\d)(?:[a-z][a-z0-9]{0,7}|7z)$/i,
    "",
  );
  const [, name = stem, version] = /^(.+?)(?<!x86)[-_ ]v?(\d+\.\d.*|\d[\d-]*)$/i.exec(stem) ?? [];
  return { name: wordOf(name) || "file", version: version === undefined ? undefined : wordOf(version) };
}

const wordOf = (text: string): string =>
  text
    .normalize("NFKD")
    .replaceAll(/\p{M}/gu, "")
    .replaceAll(/[^\w.+~-]+/g, "-")
    .replaceAll(/^[\W_]+|-+$/g, "")
    .slice(0, 128);
