/** The server runs, but lets no known administrator in. Its accounts may as well be damaged, which no answer of the server tells apart. */
export class NoLogin extends Error {}
