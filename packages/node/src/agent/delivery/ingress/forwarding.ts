/** What both proxies must agree on when they tell an instance about its visitor. */

/** How many entries of X-Forwarded-For are searched for the visitor, from the right. */
export const hopsMax = 8;

/** Other ways to claim https, which gunicorn and Rack believe. Only a trusted proxy's are passed on. */
export const schemeHeaders = ["x-forwarded-scheme", "x-forwarded-ssl", "x-forwarded-protocol"] as const;

/** For PCRE and JavaScript alike. What does not fit is not passed on: it could end a quoted value of Forwarded, or bend a URL. */
export const forwardedPatterns = {
  host: String.raw`^(?:[A-Za-z0-9._-]{1,254}|\[[0-9A-Fa-f:.]{2,45}\])(?::[0-9]{1,5})?$`,
  port: "^[0-9]{1,5}$",
  prefix: "^(?:/[A-Za-z0-9._~%-]{1,64}){1,8}$",
};

/** It keeps the method and the body (RFC 9110, 15.4.9). */
export const redirectStatus = 308;
