/** The login of a container registry is the secret `registries/HOST`, with the value USER:PASSWORD. Agents load this file. */
import { inTenant } from "../spec/secrets.ts";
import type { Template } from "../spec/spec.ts";

export interface RegistryLogin {
  readonly username: string;
  readonly password: string;
}

export const canonicalHost = (host: string): string => host.toLowerCase().replace(/^(?:index|registry-1)\.(?=docker\.io$)/, "");

/** A secret's name has no colons or brackets, and a host's no underscores. */
export const loginPath = (host: string, tenant: string | null | undefined): string =>
  inTenant(`registries/${canonicalHost(host).replaceAll(/[:[\]]/g, "_")}`, tenant);

/** Undefined for an archive. A pinned reference always begins with its host. */
export const registryOf = (image: Template["image"]): string | undefined =>
  image !== undefined && "reference" in image ? image.reference.split("/")[0] : undefined;

/** "host/repository". Undefined for an archive. */
export const repositoryOf = (image: Template["image"]): string | undefined =>
  image !== undefined && "reference" in image ? image.reference.replace(/@.*/s, "") : undefined;

/** The login with which nodes pull the image, as a list of at most one. A tenant never gets the cluster's. */
export function loginPathsOf(image: Template["image"], tenant: string | null | undefined): readonly string[] {
  const host = registryOf(image);
  return host === undefined ? [] : [loginPath(host, tenant)];
}

/** Null if the text has another form. The password may have colons and line breaks, as Google's JSON keys do. */
export function parseLogin(text: string): RegistryLogin | null {
  const [, username, password] = /^\uFEFF?([^\s:"{]+):(.*?)\r?\n?$/s.exec(text) ?? [];
  return username === undefined || !password ? null : { username, password };
}

export const malformedLoginText = (path: string): string => `the secret ${path} is not of the form USER:PASSWORD`;
