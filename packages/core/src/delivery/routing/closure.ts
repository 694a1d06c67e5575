/** How an entrance's report says that it lacks a route's passwords. */

/** The leader finds a closure by these words, so they must not change. */
export const formatClosure = (path: string, fault: string): string =>
  `the routes with the passwords ${path} are closed: ${fault}`;

/** The fault of this secret. It ends at the next semicolon, because what follows may be about another tenant. */
export const findClosure = (message: string, path: string): string | undefined =>
  message.split(formatClosure(path, ""))[1]?.split("; ", 1)[0];
