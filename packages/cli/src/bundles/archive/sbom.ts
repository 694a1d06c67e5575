/** The SBOM, in CycloneDX 1.5 (https://cyclonedx.org/docs/1.5/json/). It has no serial number and no time, so that two builds are equal. */
import { isRecord } from "@aether/core/internal/kernel/json";
import type { SbomEntry } from "../gather/gatherer.ts";

export const sbomName = "sbom.cdx.json";

export function formatSbom(role: string, version: string, entries: readonly SbomEntry[]): string {
  const components = [...new Set(entries.map((entry) => JSON.stringify(sbomComponent(entry))))].toSorted();
  return encodeSbom(
    role,
    version,
    components.map((one): unknown => JSON.parse(one)),
  );
}

export function encodeSbom(role: string, version: string, components: readonly unknown[]): string {
  const metadata = { component: { type: "application", name: role, version } };
  return `${JSON.stringify({ bomFormat: "CycloneDX", specVersion: "1.5", version: 1, metadata, components }, null, 1)}\n`;
}

export const sbomComponent = ({ type, name, version, purl, digest }: SbomEntry): object => ({
  type,
  name,
  version,
  purl,
  hashes: digest && [{ alg: "SHA-256", content: digest.slice("sha256:".length) }],
});

/** Of a parsed SBOM. */
export const sbomComponents = (sbom: unknown): readonly Readonly<Record<string, unknown>>[] =>
  isRecord(sbom) && Array.isArray(sbom["components"]) ? sbom["components"].filter(isRecord) : [];
