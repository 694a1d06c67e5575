/** What feeds and ACME's DNS challenge both know of a zone that takes dynamic updates. */
import { matching } from "../../kernel/fields.ts";

/** Whoever names a server chooses where its secret is sent, and so may name only secrets in this folder. */
export const secretUnder = (folder: string) =>
  matching(new RegExp(String.raw`^\$\{secrets:${folder}/[^\s{}]{1,250}\}$`), `a reference such as \${secrets:${folder}/NAME}`);

/** 120 characters leave room for the longest name of an instance. */
export const DomainName = matching(
  /^(?=.{1,120}$)[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63})*$/,
  "a domain name of at most 120 characters, such as example.org",
);

export const tsigAlgorithms = ["hmac-sha256", "hmac-sha384", "hmac-sha512"] as const;
