/** How the fault of a job begins when it cannot open its repository. The rules of secrets read these words, so they must not change. */
export const wrongPasswordFault = "the password does not open the repository";
export const unreadableSecretFault = (reference: string): string => `cannot get ${reference}`;
