/** The host's end of the link to its router. The rules of lasting addresses and of private ports name it too. */
export const hostInterface = "aether0";
