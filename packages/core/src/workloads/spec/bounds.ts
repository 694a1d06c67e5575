/** Bounds that a spec's Schema shares with rules which load no Schema. */

export const rolesMax = 4;
/** Every agent is sent the checks of all roles. */
export const rolePathCharsMax = 200;

/** With the first, a machine has eight. */
export const furtherNicsMax = 7;
