const charsMax = 200;

/** A device's words for the log: one short line without the secrets, which some devices echo. */
export const quote = (text: string, secrets: readonly string[] = []): string =>
  secrets
    .reduce((rest, secret) => (secret === "" ? rest : rest.replaceAll(secret, "***")), text)
    .replaceAll(/[\p{Cc}\s]+/gu, " ")
    .trim()
    .slice(0, charsMax)
    .toWellFormed();
